/** `npm run test:interop`: every file of interop tests. */
import fs from 'node:fs';
import path from 'node:path';
import { runFiles } from '../helpers/runner/runner.ts';
import { TESTS_DIR } from '../helpers/runner/test-files.ts';

/** Most of these files start several JVMs. */
const AT_ONCE = 2;

const dir = path.join(TESTS_DIR, 'interop');
const files = fs
  .readdirSync(dir)
  .filter((name) => name.endsWith('.interop.js'))
  .map((name) => path.join(dir, name));
await runFiles(files.sort(), AT_ONCE);
