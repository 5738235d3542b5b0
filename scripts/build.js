/**
 * `npm run build`: compiles and type-checks every module, then bundles the program. With the
 * argument `program`, it only bundles, which is all that `npm start` needs. It does nothing if the
 * sources are unchanged. It builds in a temporary directory and replaces `dist` at the end, so the
 * previous build stays usable in the meantime.
 */
import { spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import fs from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { expectRecentNode } from '../deploy/bin/node-version.js';
import { installMissingDependencies } from './dependencies.js';

const PROGRAM_SOURCES = [
  'node',
  'firmware-host',
  'scripts',
  'docs/examples/browser',
  'package.json',
  'package-lock.json',
  'tsconfig.json',
];
const OTHER_SOURCES = ['deploy/debian', 'deploy/release', 'test'];
const STAMP = 'sources.json';

expectRecentNode();
const isProgramOnly = process.argv[2] === 'program';
const program = hashOf(PROGRAM_SOURCES);
const all = isProgramOnly ? undefined : program + hashOf(OTHER_SOURCES);
const built = lastBuild();
const isStale = built.program !== program || (!isProgramOnly && built.all !== all);
// The bundled program runs without the dependencies, but the tests import them.
if (isStale || !isProgramOnly) installMissingDependencies();
if (isStale) {
  const reason = built.program === undefined ? 'not built yet' : 'sources changed';
  const what = isProgramOnly ? 'the program' : 'the program and the tests';
  // On stderr, because `npm pack --json` and the benchmarks print their results on stdout.
  process.stderr.write(`Building ${what} (${reason})...\n`);
  process.exitCode = await build();
}

async function build() {
  const next = `.dist-${process.pid}`;
  process.once('exit', () => fs.rmSync(next, { recursive: true, force: true }));
  // Imported late, because its dependencies may have just been installed.
  const { bundle } = await import('./bundle.js');
  if (!isProgramOnly) {
    const codes = await Promise.all([
      tsc('tsconfig.json', '--outDir', next),
      tsc('node/server/admin/web-ui/browser'),
    ]);
    if (codes.some((code) => code !== 0)) return 1;
  }
  try {
    await bundle(`${next}/node`);
  } catch (error) {
    // esbuild has printed its errors already.
    if (error.errors === undefined) throw error;
    return 1;
  }
  fs.writeFileSync(`${next}/${STAMP}`, JSON.stringify({ program, all }));
  fs.rmSync('dist', { recursive: true, force: true });
  fs.renameSync(next, 'dist');
  return 0;
}

async function tsc(project, ...more) {
  const args = ['node_modules/typescript/lib/tsc.js', '-p', project, ...more];
  const [code] = await once(spawn(process.execPath, args, { stdio: 'inherit' }), 'exit');
  return code ?? 1;
}

/** Hashes contents, because modification times change with every checkout. */
function hashOf(roots) {
  const hash = createHash('sha1');
  const add = (file) => {
    const stat = fs.statSync(file, { throwIfNoEntry: false });
    if (stat?.isDirectory()) {
      for (const name of fs.readdirSync(file).sort()) add(path.join(file, name));
    } else if (stat !== undefined && /\.(tsx?|c?js|json|css|html|svg|sh)$/.test(file)) {
      hash.update(`${file}\0`).update(fs.readFileSync(file));
    }
  };
  roots.forEach(add);
  return hash.digest('hex');
}

function lastBuild() {
  try {
    return fs.existsSync('dist/node/cli/main.js')
      ? JSON.parse(fs.readFileSync(`dist/${STAMP}`))
      : {};
  } catch {
    return {};
  }
}
