/** Installs the packages that a clone needs to build and test Picket. */
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import process from 'node:process';

/** The flags override the `-g` or `NODE_ENV=production` of the npm that runs this script. */
const INSTALL = 'npm ci --no-global --include=dev --ignore-scripts --no-audit --no-fund';
/** The program is built without these, which are two fifths of the download. */
const CHECKERS = ['@biomejs/biome', 'playwright-core'];

export function hasDependencies({ isForProgram = false } = {}) {
  const names = Object.keys(readManifest(isForProgram).devDependencies);
  return names.every((name) => fs.existsSync(`node_modules/${name}/package.json`));
}

/** Exits if the installation fails. Prints only to stderr, because stdout may carry a result. */
export function installMissingDependencies({ isForProgram = false } = {}) {
  if (hasDependencies({ isForProgram })) return;
  process.stderr.write('Installing missing dependencies with npm ci...\n');
  const isFirstStart = isForProgram && !fs.existsSync('node_modules');
  if (isFirstStart ? installForProgram() : install('.')) return;
  process.stderr.write("Could not install the dependencies. Fix npm's error, and try again.\n");
  process.exit(1);
}

/** npm cannot omit single packages, so it gets a copy of the manifest without them. */
function installForProgram() {
  const folder = fs.mkdtempSync('.dist-');
  fs.writeFileSync(`${folder}/package.json`, JSON.stringify(readManifest(true)));
  fs.copyFileSync('package-lock.json', `${folder}/package-lock.json`);
  const isInstalled = install(folder);
  if (isInstalled) fs.renameSync(`${folder}/node_modules`, 'node_modules');
  fs.rmSync(folder, { recursive: true });
  return isInstalled;
}

function install(cwd) {
  // The shell finds npm.cmd on Windows. The log level keeps errors visible under `npm --silent`.
  const options = { cwd, shell: true, stdio: ['ignore', 2, 2] };
  return spawnSync(`${INSTALL} --loglevel=error`, options).status === 0;
}

function readManifest(isForProgram) {
  const manifest = JSON.parse(fs.readFileSync('package.json'));
  if (isForProgram) for (const name of CHECKERS) delete manifest.devDependencies[name];
  return manifest;
}
