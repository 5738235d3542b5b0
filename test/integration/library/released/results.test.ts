/** The verdict of the suite `old-programs`, on real test files. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { test } from 'node:test';
import { tempDir } from '../../../helpers/system/temp-dir.ts';
import { compare, runTests } from './results.ts';

const PROGRAMS = {
  'cases.mjs': `
    import { describe, test } from 'node:test';
    describe('suite', () => {
      for (const name of ['passes', 'fixed']) test(name, () => {});
      for (const name of ['listed', 'unlisted', 'otherwise']) test(name, () => assert(name));
      test('skipped', { skip: 'no server' }, () => {});
    });
    function assert(name) { throw new Error('broken: ' + name); }`,
  'crash.mjs': "import 'picket-zk/gone';",
};

test('only the listed failures, and all of them, are expected', async () => {
  const directory = tempDir();
  const files = Object.entries(PROGRAMS).map(([name, text]) => {
    fs.writeFileSync(path.join(directory, name), text);
    return path.join(directory, name);
  });
  // Node.js runs no test files from within a test.
  Reflect.deleteProperty(process.env, 'NODE_TEST_CONTEXT');
  const listed = ['listed', 'otherwise', 'fixed'].map((it) => ({
    test: it,
    failure: /broken: listed/,
  }));
  const problems = compare(await runTests(files), listed);
  assert.deepEqual(problems.map((it) => it.split('\n')[0]?.replace(/\S*\//, '')).sort(), [
    'listed difference did not occur: fixed',
    'listed difference did not occur: otherwise',
    'unlisted failure: crash.mjs',
    'unlisted failure: otherwise',
    'unlisted failure: skipped',
    'unlisted failure: unlisted',
  ]);
  assert.deepEqual(compare([], []), ['no test ran']);
});
