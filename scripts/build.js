/**
 * `npm run build` updates what is out of date in `dist`: the compiled modules, which tests import,
 * and the bundled program, which users run. The argument `modules` or `program` selects one of
 * them. Nothing here checks types; `npm run lint` does.
 */
import { createHash } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { expectRecentNode } from '../deploy/bin/node-version.js';
import { compile } from './compile.js';
import { installMissingDependencies } from './dependencies.js';

const TOOLS = ['scripts', 'package.json', 'package-lock.json', 'tsconfig.json'];
const PROGRAM_SOURCES = [...TOOLS, 'node', 'firmware-host', 'docs/examples/browser'];
const OTHER_SOURCES = ['deploy/debian', 'deploy/release', 'test'];
/** Holds the hash of the sources from which the parts and the program were each bundled. */
const STAMP = 'dist/sources.json';

expectRecentNode();
const [only] = process.argv.slice(2);
const changedAt = changeTimes();
const sources = read(PROGRAM_SOURCES);
const hash = hashOf(sources);
const built = lastBuild();
const isStale = built.parts !== hash || (only !== 'modules' && built.program !== hash);
// The bundled program runs without the dependencies, but the tests import them.
if (isStale || only !== 'program') installMissingDependencies({ isForProgram: only === 'program' });
if (!(await build())) process.exitCode = 1;

async function build() {
  if (only !== 'program') {
    if (!fs.existsSync('dist/test')) announce('Compiling the modules and the tests');
    const all = new Map([...sources, ...read(OTHER_SOURCES)]);
    if (!(await compile(all, hashOf(read(TOOLS))))) return false;
  }
  if (!isStale) return true;
  // After an edit that was undone, only the parts are out of date.
  if (only === 'modules' || built.program === hash) return await replaceBundles(false);
  announce(`Building the program (${built.program ? 'sources changed' : 'not built yet'})`);
  return await replaceBundles(true);
}

/**
 * Bundles in a temporary directory, so the previous build survives an error. The whole program
 * takes too long for a unit test, which gets only the parts that modules load.
 */
async function replaceBundles(isWhole) {
  const next = `.dist-${process.pid}`;
  process.once('exit', () => fs.rmSync(next, { recursive: true, force: true }));
  process.once('SIGINT', () => process.exit(130));
  // Imported late, because its dependencies may have just been installed.
  const { bundle, bundleParts } = await import('./bundle.js');
  try {
    await (isWhole ? bundle : bundleParts)(`${next}/node`);
  } catch (error) {
    // esbuild has printed its errors already.
    if (error.errors === undefined) throw error;
    return false;
  }
  // Another run may have finished first, and be using its program.
  if (isWhole && lastBuild().program === hash) return true;
  // esbuild reads the files itself, and may have seen an edit that has been undone since.
  const current = changeTimes() === changedAt ? hash : 'mixed';
  const program = isWhole ? current : lastBuild().program;
  fs.rmSync(STAMP, { force: true });
  for (const name of isWhole ? ['cli', 'exports', 'shared', 'lab'] : [])
    fs.rmSync(`dist/node/${name}`, { recursive: true, force: true });
  moveInto('dist', next);
  fs.writeFileSync(STAMP, JSON.stringify({ parts: current, program }));
  return true;
}

function moveInto(target, source) {
  fs.mkdirSync(target, { recursive: true });
  for (const entry of fs.readdirSync(source, { withFileTypes: true })) {
    const [from, to] = [path.join(source, entry.name), path.join(target, entry.name)];
    if (entry.isDirectory() && fs.existsSync(to)) moveInto(to, from);
    else fs.renameSync(from, to);
  }
}

/** On stderr, because `npm pack --json` and the benchmarks print their results on stdout. */
function announce(step) {
  process.stderr.write(`${step}...\n`);
}

/** The source files below `roots`, as pairs of path and change time. */
function list(roots) {
  return roots.flatMap((file) => {
    const stat = fs.statSync(file, { throwIfNoEntry: false });
    if (stat === undefined || file === 'test/fixtures') return [];
    if (stat.isDirectory())
      return list(
        fs
          .readdirSync(file)
          .sort()
          .map((it) => `${file}/${it}`),
      );
    return /\.(tsx?|c?js|json|css|html|svg|sh)$/.test(file) ? [[file, stat.ctimeMs]] : [];
  });
}

function changeTimes() {
  return list(PROGRAM_SOURCES).join();
}

/** The contents of the source files, by path. */
function read(roots) {
  return new Map(list(roots).map(([file]) => [file, fs.readFileSync(file)]));
}

/** Hashes contents, because modification times change with every checkout. */
function hashOf(files) {
  const sha1 = createHash('sha1');
  for (const [file, contents] of files) sha1.update(`${file}\0`).update(contents);
  return sha1.digest('hex');
}

function lastBuild() {
  try {
    const { parts, program } = JSON.parse(fs.readFileSync(STAMP));
    return fs.existsSync('dist/node/cli/main.js') ? { parts, program } : { parts };
  } catch {
    return {};
  }
}
