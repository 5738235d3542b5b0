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
const MAIN = 'dist/node/cli/main.js';
/** Where the program is entered, below `dist/node`. */
const ENTRANCES = ['cli', 'exports', 'LICENSES.txt'];

expectRecentNode();
const [only] = process.argv.slice(2);
const sources = read(PROGRAM_SOURCES);
const hash = hashOf(sources);
const built = lastBuild();
const isProgramStale = built.program !== hash || !fs.existsSync(MAIN);
// The bundled program runs without the dependencies, but the tests import them.
if (isProgramStale || only !== 'program') installMissingDependencies();
if (!(await build())) process.exitCode = 1;

async function build() {
  if (only !== 'program') {
    if (!fs.existsSync('dist/test')) announce('Compiling the modules and the tests');
    const all = new Map([...sources, ...read(OTHER_SOURCES)]);
    if (!(await compile(all, hashOf(read(TOOLS))))) return false;
  }
  if (!isProgramStale) return true;
  if (only === 'modules') return built.parts === hash || (await replaceBundles(false));
  announce(`Building the program (${fs.existsSync(STAMP) ? 'sources changed' : 'not built yet'})`);
  return await replaceBundles(true);
}

/**
 * Bundles in a temporary directory, so the previous build survives an error. The whole program
 * takes too long for a unit test, which gets only the parts that modules load. The outdated
 * program is then removed, so that nothing can run it by mistake.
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
  if (lastBuild().program === hash && fs.existsSync(MAIN)) return true;
  const isUnchanged = hashOf(read(PROGRAM_SOURCES)) === hash;
  fs.mkdirSync('dist', { recursive: true });
  fs.writeFileSync(STAMP, '{}');
  // Until the program is replaced, its running servers keep the chunks that they load on demand.
  for (const name of isWhole ? [...ENTRANCES, 'shared', 'lab'] : ENTRANCES)
    fs.rmSync(`dist/node/${name}`, { recursive: true, force: true });
  moveInto('dist', next);
  if (isUnchanged)
    fs.writeFileSync(STAMP, JSON.stringify({ parts: hash, program: isWhole && hash }));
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

/** The contents of the source files, by path. */
function read(roots) {
  const files = new Map();
  const add = (file) => {
    const stat = fs.statSync(file, { throwIfNoEntry: false });
    if (stat?.isDirectory() && file !== 'test/fixtures') {
      for (const name of fs.readdirSync(file).sort()) add(`${file}/${name}`);
    } else if (stat !== undefined && /\.(tsx?|c?js|json|css|html|svg|sh)$/.test(file)) {
      files.set(file, fs.readFileSync(file));
    }
  };
  roots.forEach(add);
  return files;
}

/** Hashes contents, because modification times change with every checkout. */
function hashOf(files) {
  const sha1 = createHash('sha1');
  for (const [file, contents] of files) sha1.update(`${file}\0`).update(contents);
  return sha1.digest('hex');
}

function lastBuild() {
  try {
    return JSON.parse(fs.readFileSync(STAMP));
  } catch {
    return {};
  }
}
