import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { test } from 'node:test';
import { ALL_SUITES } from '../helpers/runner/release-suites.ts';
import { OMITTED_FILES } from '../helpers/runner/short-run.ts';
import { groupFiles, nameOf, selectFiles, TESTS_DIR } from '../helpers/runner/test-files.ts';
import { tempDir } from '../helpers/system/temp-dir.ts';

const STEPS = [...ALL_SUITES.values()].flatMap(({ steps }) => steps.map((it) => it.split(/\s+/)));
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

function report(...texts: string[]) {
  const dir = tempDir();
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

test('a passing run prints only the reasons for skipping and the totals', () => {
  const { status, stdout } = report(PASSING);
  assert.match(stdout, /^Running tests\.\.\.\n.* s .*\n# SKIPPED: needs mosquitto\n# tests 101\n/);
  assert.ok(stdout.split('\n').length < 15, stdout);
  assert.equal(status, 0);
});

test('a failure is printed in full, and again briefly before the totals', () => {
  const { status, stdout } = report(TESTS, PASSING);
  assert.equal(stdout.match(/^ {2}a line of a log$/gm)?.length, 500);
  const end = stdout.split('\n').slice(-40).join('\n');
  assert.match(end, /# FAILED: an early test \(.*0\.mjs:4:3\)\n# {3}no leader\n/);
  assert.match(end, /# +at .*0\.mjs:4:\d+\)\n# tests 102\n/);
  assert.doesNotMatch(end, /a suite/);
  assert.equal(status, 1);
});

test('a file that crashes is reported with its error', () => {
  const { status, stdout } = report("import './missing.mjs';");
  assert.match(stdout, /# FAILED: .*0\.mjs[\s\S]*Cannot find module/);
  assert.equal(status, 1);
});

test('npm run suite lists suites whose programs exist, and rejects other names', () => {
  const file = path.join(TESTS_DIR, 'suites.js');
  const listed = spawnSync(process.execPath, [file], { encoding: 'utf8' });
  assert.match(listed.stdout, /^ {2}slow +\w.*\n {2}interop +\w/m);
  const programs = STEPS.flatMap(([it = '']) => (it.includes('/') ? it : []));
  assert.ok(programs.length > 20);
  for (const it of programs) assert.ok(fs.existsSync(path.join(TESTS_DIR, `${it}.js`)), it);
  const unknown = spawnSync(process.execPath, [file, 'constructor'], { encoding: 'utf8' });
  assert.match(unknown.stderr, /^unknown suite "constructor"\nusage/);
  assert.equal(unknown.status, 2);
});

test('every test file is in a suite, and every path of a suite selects a file', () => {
  const selections = STEPS.filter(([first]) => first?.startsWith('--'));
  assert.deepEqual([...new Set(selections.flatMap(selectFiles))].sort(), selectFiles(['--all']));
  for (const args of selections) {
    const files = selectFiles(args).join(' ');
    for (const part of args) assert.ok(part.startsWith('--') || files.includes(part), part);
  }
});

test('npm test finds a subject in every tier, and refuses what selects nothing', () => {
  const run = (...args: string[]) =>
    spawnSync(process.execPath, [path.join(TESTS_DIR, 'run.js'), ...args], { encoding: 'utf8' });
  assert.match(run('--list', 'reconfig').stdout, /under-load\.long\.ts\n.*\.slow\.ts.*\.test\.ts/s);
  for (const [args, message] of [
    [
      ['reconfiguration-under'],
      /--all.*\ntest\/integration\/membership\/reconfiguration-under-load/,
    ],
    [['catalog', 'nothing-like-it'], /no test file has nothing-like-it/],
    [['catalog', '--slwo'], /unknown option --slwo/],
    [['catalog', '-w'], /unknown option -w/],
  ] as const) {
    const { status, stderr } = run(...args);
    assert.match(stderr, message);
    assert.equal(status, 2);
  }
});

test('a run keeps its group of files while another run groups the same folder', () => {
  const [group = ''] = groupFiles(selectFiles(['zab/stalled-journal', 'zab/relaxed-observers']));
  assert.equal(nameOf(group), 'unit/core/zab/');
  const args = [`${TESTS_DIR}/run.js`, 'zab/election-story', 'zab/observer-election'];
  const { stdout } = spawnSync(process.execPath, args, { encoding: 'utf8', env: {} });
  assert.match(stdout, / s {2}unit\/core\/zab\/\n/);
  assert.match(fs.readFileSync(group, 'utf8'), /stalled-journal/);
});

test('--short omits exactly the listed files, and refuses to run nothing', () => {
  const list = (...args: string[]) =>
    spawnSync(process.execPath, [`${TESTS_DIR}/run.js`, '--list', ...args], { encoding: 'utf8' });
  const [all, short] = [list().stdout.split('\n'), list('--short').stdout.split('\n')];
  const omitted = all.filter((it) => !short.includes(it));
  assert.deepEqual(omitted.sort(), OMITTED_FILES.map((it) => `test/${it}`).sort());
  const { status, stderr } = list('--short', ...OMITTED_FILES);
  assert.equal(status, 2);
  assert.match(stderr, /--short omits every matching file/);
});
