/** Finds the compiled test files, and groups them into processes. */
import fs from 'node:fs';
import path from 'node:path';
import { REPO_DIR } from '../servers/picket.ts';

export const TESTS_DIR = path.join(REPO_DIR, 'dist/test');

/** Folders of `test/unit` whose files leave no state behind that the next file could notice. */
const STATELESS = new Set(
  `core jute config metrics proposals replica signals admin apache bench client differential host
  mqtt net runtime serial sim`.split(/\s+/),
);
const GROUPS_DIR = path.join(TESTS_DIR, 'groups');

/** All test files, or those below the given folders of `test`. */
export function testFiles(folders: readonly string[] = ['.'], suffix = '.test.js'): string[] {
  return folders.flatMap((folder) =>
    fs
      .readdirSync(path.join(TESTS_DIR, folder), { recursive: true, encoding: 'utf8' })
      .filter((name) => name.endsWith(suffix))
      .sort()
      .map((name) => path.join(TESTS_DIR, folder, name)),
  );
}

/**
 * Replaces the small tests of each folder with one module that imports them all: starting Node and
 * loading the product costs more CPU time than most of these files.
 */
export function groupFiles(files: readonly string[]): string[] {
  const groups = new Map<string, string[]>();
  for (const file of files) {
    const folder = path.relative(TESTS_DIR, path.dirname(file));
    const [kind, module = ''] = folder.split(path.sep);
    const group = kind === 'unit' && STATELESS.has(module) ? folder : file;
    groups.set(group, [...(groups.get(group) ?? []), file]);
  }
  return Array.from(groups, ([folder, [first = '', ...others]]) => {
    return others.length === 0 ? first : writeGroup(folder, [first, ...others]);
  });
}

function writeGroup(folder: string, files: readonly string[]): string {
  const file = path.join(GROUPS_DIR, `${folder.replaceAll(path.sep, '-')}.js`);
  const imports = files.map((each) => `import '${path.relative(GROUPS_DIR, each)}';\n`);
  fs.mkdirSync(GROUPS_DIR, { recursive: true });
  fs.writeFileSync(file, imports.join(''));
  return file;
}
