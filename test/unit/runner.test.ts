import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import process from 'node:process';
import { type TestContext, test } from 'node:test';
import { TESTS_DIR } from '../helpers/runner/test-files.ts';

const TESTS = `
import { describe, it } from 'node:test';
describe('a suite', () => {
  it('an early test', () => { throw new Error('no leader' + '\\na line of a log'.repeat(500)); });
});
`;
const PASSING = `
import { it } from 'node:test';
for (let each = 0; each < 100; each += 1) it('a later test', (t) => t.diagnostic('noise'));
it('an optional test', { skip: 'needs mosquitto' }, () => {});
`;

function report(t: TestContext, ...texts: string[]) {
  const dir = fs.mkdtempSync(path.join(os.tmpdir(), 'picket-runner-'));
  t.after(() => fs.rmSync(dir, { recursive: true }));
  const files = texts.map((text, index) => {
    fs.writeFileSync(path.join(dir, `${index}.mjs`), text);
    return path.join(dir, `${index}.mjs`);
  });
  const main = path.join(dir, 'main.mjs');
  const runner = JSON.stringify(path.join(TESTS_DIR, 'helpers/runner/runner.js'));
  const code = `import { runFiles } from ${runner}; await runFiles(process.argv.slice(2), 1);`;
  fs.writeFileSync(main, code);
  return spawnSync(process.execPath, [main, ...files], { encoding: 'utf8', env: {} });
}

test('a passing run prints only the reasons for skipping and the totals', (t) => {
  const { status, stdout } = report(t, PASSING);
  assert.match(stdout, /^Running tests\.\.\.\n# SKIPPED: needs mosquitto\n# tests 101\n/);
  assert.ok(stdout.split('\n').length < 15, stdout);
  assert.equal(status, 0);
});

test('a failure is printed in full, and again briefly before the totals', (t) => {
  const { status, stdout } = report(t, TESTS, PASSING);
  assert.equal(stdout.match(/^ {2}a line of a log$/gm)?.length, 500);
  const end = stdout.split('\n').slice(-40).join('\n');
  assert.match(end, /# FAILED: an early test \(.*0\.mjs:4:3\)\n# {3}no leader\n/);
  assert.match(end, /# +at .*0\.mjs:4:\d+\)\n# tests 102\n/);
  assert.doesNotMatch(end, /a suite/);
  assert.equal(status, 1);
});

test('a file that crashes is reported with its error', (t) => {
  const { status, stdout } = report(t, "import './missing.mjs';");
  assert.match(stdout, /# FAILED: .*0\.mjs[\s\S]*Cannot find module/);
  assert.equal(status, 1);
});

test('npm run suite lists suites whose programs exist, and rejects other names', () => {
  const file = path.join(TESTS_DIR, 'suites.js');
  const listed = spawnSync(process.execPath, [file], { encoding: 'utf8' });
  assert.match(listed.stdout, /^ {2}slow +\w.*\n {2}interop +\w/m);
  const programs = fs.readFileSync(file, 'utf8').match(/(?<=['`])[a-z]+(\/[a-z-]+)+/g) ?? [];
  assert.ok(programs.length > 20);
  for (const it of programs) assert.ok(fs.existsSync(path.join(TESTS_DIR, `${it}.js`)), it);
  const unknown = spawnSync(process.execPath, [file, 'constructor'], { encoding: 'utf8' });
  assert.match(unknown.stderr, /^unknown suite "constructor"\nusage/);
  assert.equal(unknown.status, 2);
});
