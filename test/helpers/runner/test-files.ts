/** Finds the compiled test files, and groups them into processes. */
import fs from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { pathToFileURL } from 'node:url';

export const TESTS_DIR = path.resolve(import.meta.dirname, '../..');
/** The option that selects each tier, and the suffix of its files. */
export const TIERS = {
  '--quick': '.test',
  '--slow': '.slow',
  '--interop': '.interop',
  '--long': '.long',
};

/** In a group, a top-level hook or a V8 flag would also affect the tests of the other files. */
const AFFECTS_PROCESS = /^(before|after)(Each)?\(|node:v8/m;
/** One for each process, because two runs may select different files of a folder. */
const GROUPS_DIR = path.join(TESTS_DIR, `groups-${process.pid}`);

/** The files that these arguments of `npm test` select. */
export function selectFiles(args: readonly string[]): string[] {
  const parts = args.filter((it) => !it.startsWith('--'));
  const named = Object.entries(TIERS).filter(([it]) => args.includes(it) || args.includes('--all'));
  const defaults = parts.length > 0 ? ['.test', '.slow'] : ['.test'];
  const suffixes = named.length > 0 ? named.map(([, suffix]) => suffix) : defaults;
  const matches = (file: string): boolean =>
    parts.some((part) => nameOf(file).includes(part.replace(/^(\.\/)?test\//, '')));
  return fs
    .readdirSync(TESTS_DIR, { recursive: true, encoding: 'utf8' })
    .filter((name) => suffixes.some((suffix) => name.endsWith(`${suffix}.js`)))
    .sort()
    .map((name) => path.join(TESTS_DIR, name))
    .filter((file) => parts.length === 0 || matches(file));
}

/** The path below `test` of a compiled file's source, or of a group's folder. */
export function nameOf(file: string): string {
  const name = path.relative(TESTS_DIR, file).replaceAll(path.sep, '/');
  return name.replace(/^groups-\d+\/(.*)\.js$/, '$1/').replace(/js$/, 'ts');
}

/** Takes a result of `nameOf`. The other tests only import modules, and so start sooner. */
export function needsProgram(name: string): boolean {
  return !/^(sim|scenario)\/.*\.(test|slow|long)\.ts$|^(unit|tidy)\/(.*\.test\.ts|.*\/)?$/.test(
    name,
  );
}

/**
 * Replaces the small tests of each folder with one module that imports them all: starting Node and
 * loading the product costs more CPU time than most of these files. So a quick unit test must leave
 * no state behind that the next file could notice.
 */
export function groupFiles(files: readonly string[]): string[] {
  process.once('exit', () => fs.rmSync(GROUPS_DIR, { recursive: true, force: true }));
  const groups = new Map<string, string[]>();
  for (const file of files) {
    const folder = path.relative(TESTS_DIR, path.dirname(file));
    const isSmall = folder.startsWith(`unit${path.sep}`) && file.endsWith('.test.js');
    const group = isSmall && !AFFECTS_PROCESS.test(fs.readFileSync(file, 'utf8')) ? folder : file;
    groups.set(group, [...(groups.get(group) ?? []), file]);
  }
  return Array.from(groups, ([folder, [first = '', ...others]]) => {
    return others.length === 0 ? first : writeGroup(folder, [first, ...others]);
  });
}

function writeGroup(folder: string, files: readonly string[]): string {
  const file = path.join(GROUPS_DIR, `${folder}.js`);
  const imports = files.map((each) => `import ${JSON.stringify(pathToFileURL(each))};\n`);
  fs.mkdirSync(path.dirname(file), { recursive: true });
  fs.writeFileSync(file, imports.join(''));
  return file;
}
