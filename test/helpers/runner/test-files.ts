/** The test files there are, as the build has put them into dist. */
import fs from 'node:fs';
import path from 'node:path';
import { REPO_DIR } from '../servers/picket.ts';

export const TESTS_DIR = path.join(REPO_DIR, 'dist/test');

/** All of them, or those below some folders of `test`. */
export function testFiles(folders: readonly string[] = ['.']): string[] {
  return folders.flatMap((folder) =>
    fs
      .readdirSync(path.join(TESTS_DIR, folder), { recursive: true, encoding: 'utf8' })
      .filter((name) => name.endsWith('.test.js'))
      .map((name) => path.join(TESTS_DIR, folder, name)),
  );
}
