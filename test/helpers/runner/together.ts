/**
 * Puts small tests together, those of one folder into one process: starting Node and loading the
 * modules takes more processor time than most of these files.
 */
import fs from 'node:fs';
import path from 'node:path';
import { TESTS_DIR } from './test-files.ts';

/** Rooms whose tests leave nothing behind that the next file could notice. */
const ROOMS = new Set(
  `core jute config metrics proposals replica signals admin apache bench client differential host
  mqtt net runtime serial sim`.split(/\s+/),
);
const MODULES_DIR = path.join(TESTS_DIR, 'together');

/** What to run in place of `files`: each file is in it once. */
export function together(files: readonly string[]): string[] {
  const groups = new Map<string, string[]>();
  for (const file of files) {
    const folder = path.relative(TESTS_DIR, path.dirname(file));
    const [kind, room = ''] = folder.split(path.sep);
    const group = kind === 'unit' && ROOMS.has(room) ? folder : file;
    groups.set(group, [...(groups.get(group) ?? []), file]);
  }
  return Array.from(groups, ([folder, [first = '', ...others]]) => {
    return others.length === 0 ? first : moduleOf(folder, [first, ...others]);
  });
}

function moduleOf(folder: string, files: readonly string[]): string {
  const file = path.join(MODULES_DIR, `${folder.replaceAll(path.sep, '-')}.js`);
  const imports = files.map((each) => `import '${path.relative(MODULES_DIR, each)}';\n`);
  fs.mkdirSync(MODULES_DIR, { recursive: true });
  fs.writeFileSync(file, imports.join(''));
  return file;
}
