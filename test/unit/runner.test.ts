import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import process from 'node:process';
import { test } from 'node:test';
import { TESTS_DIR } from '../helpers/runner/test-files.ts';

const TESTS = `
import { describe, it } from 'node:test';
describe('a suite', () => {
  it('an early test', () => { throw new Error('no leader' + '\\na line of a log'.repeat(500)); });
});
for (let each = 0; each < 100; each += 1) it('a later test', () => {});
`;

test('the end of a report names what failed, where and why, and then sums up', (t) => {
  const dir = fs.mkdtempSync(path.join(os.tmpdir(), 'picket-runner-'));
  t.after(() => fs.rmSync(dir, { recursive: true }));
  const file = path.join(dir, 'some.mjs');
  fs.writeFileSync(file, TESTS);
  const main = path.join(dir, 'main.mjs');
  const runner = JSON.stringify(path.join(TESTS_DIR, 'helpers/runner/runner.js'));
  fs.writeFileSync(
    main,
    `import { runFiles } from ${runner}; await runFiles([process.argv[2]], 1);`,
  );
  const { status, stdout } = spawnSync(process.execPath, [main, file], {
    encoding: 'utf8',
    env: {},
  });

  const end = stdout.split('\n').slice(-40).join('\n');
  assert.match(end, /# FAILED: an early test \(.*some\.mjs:4:3\)\n# {3}no leader\n/);
  assert.match(end, /# +at .*some\.mjs:4:\d+\)\n1\.\.101\n# tests 101\n/);
  assert.doesNotMatch(end, /a suite/);
  assert.equal(status, 1);
});
