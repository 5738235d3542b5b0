/**
 * npm's `prepare` step: builds Picket when a clone is installed or packed, and when it is installed
 * from a git URL. Where the build tools were left out on purpose, as by `npm ci --omit=dev`, it
 * does nothing, and the command itself says how to build it.
 */
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import process from 'node:process';

const { env } = process;
const isGlobal = env.npm_config_global === 'true';
const isPacked = ['pack', 'publish'].includes(env.npm_command);
const isWithoutTools = env.npm_config_omit?.includes('dev') || env.NODE_ENV === 'production';

function hasTools() {
  return ['tsc', 'esbuild'].every((name) => fs.existsSync(`node_modules/.bin/${name}`));
}

/** With the npm that runs this step; ends it where that fails. */
function npm(...args) {
  const { status } = spawnSync(process.execPath, [env.npm_execpath, ...args], { stdio: 'inherit' });
  if (status !== 0) process.exit(status ?? 1);
}

/**
 * `npm install -g URL` makes the global package a link to its temporary clone, and then installs
 * through that link: nothing would be left once the clone is gone.
 */
function replaceLinkToClone() {
  const { npm_config_global_prefix: prefix = '', npm_package_name: name = '' } = env;
  const installed = path.join(prefix, 'lib/node_modules', name);
  const isLink = fs.lstatSync(installed, { throwIfNoEntry: false })?.isSymbolicLink() === true;
  if (!isLink || fs.realpathSync(installed) !== fs.realpathSync('.')) return;
  fs.unlinkSync(installed);
  fs.mkdirSync(installed);
}

function prepare() {
  // For a git URL npm asks twice: while it installs the build tools, and then to have it built.
  if (env._PACOTE_NO_PREPARE_ !== undefined) return;
  // `npx picket` in a clone asks, too, perhaps while peers run from these very files.
  if (env.npm_command === 'exec' && fs.existsSync('dist/node/cli/main.js')) return;
  // npm takes the -g of `npm install -g URL` for the build tools as well, and does not put them
  // here.
  if (!hasTools() && (isPacked || !isWithoutTools)) {
    npm('ci', '--no-global', '--include=dev', '--ignore-scripts', '--no-audit', '--no-fund');
  }
  if (isGlobal && path.basename(process.cwd()).startsWith('git-clone')) replaceLinkToClone();
  if (hasTools()) npm('run', '--silent', 'build');
}

prepare();
