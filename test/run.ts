/**
 * `npm test`: every test file there is, in whatever folder it stands. Most tests wait, for
 * elections and for processes, so more run at once than there are processors. Those that take
 * longest begin, or one of them would go on alone at the end. Arguments choose files by a part of
 * their names.
 */
import os from 'node:os';
import path from 'node:path';
import process from 'node:process';
import { runFiles } from './helpers/runner/runner.ts';
import { TESTS_DIR, testFiles } from './helpers/runner/test-files.ts';
import { together } from './helpers/runner/together.ts';

const AT_ONCE = 2 * os.availableParallelism() + 1;
/** Folders, and a file by the beginning of its name; the rest follows. */
const LONGEST = ['sim/', 'unit/log/crash', 'manual/', 'integration/'];

function rank(file: string): number {
  const name = path.relative(TESTS_DIR, file);
  const at = LONGEST.findIndex((beginning) => name.startsWith(beginning));
  return at === -1 ? LONGEST.length : at;
}

const parts = process.argv.slice(2);
const isChosen = (file: string): boolean =>
  parts.length === 0 || parts.some((part) => path.relative(TESTS_DIR, file).includes(part));
const files = testFiles()
  .filter(isChosen)
  .sort((a, b) => rank(a) - rank(b) || (a < b ? -1 : 1));
if (files.length === 0) {
  process.stderr.write(`no test file has ${parts.join(' or ')} in its name\n`);
  process.exitCode = 2;
} else {
  // A thousand processes would read these certificates at their start, and no test needs them.
  Reflect.deleteProperty(process.env, 'NODE_EXTRA_CA_CERTS');
  await runFiles(together(files), AT_ONCE);
}
