/** `npm test` after an edit, in a copy of the checkout: it must never run stale code. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { before, beforeEach, test } from 'node:test';
import { readOrEmpty } from '../../../node/common/formats/optional-files.ts';
import { REPO_DIR } from '../../helpers/servers/picket.ts';
import { Program, until } from '../../helpers/system/processes.ts';
import { tempDir } from '../../helpers/system/temp-dir.ts';

const COPIED = [
  ...['node', 'firmware-host', 'scripts', 'deploy/bin', 'docs/examples/browser'],
  ...['package.json', 'package-lock.json', 'tsconfig.json', 'test/run.ts', 'test/helpers'],
];
const MODULE = 'node/new/answer.ts';
const COMMAND = 'node/tools/cli/main.ts';
const UNIT_TEST = `
import { test } from 'node:test';
import { ANSWER } from '../../node/new/answer.ts';
test('the first', () => { if (ANSWER !== 42) throw new Error(\`the answer is \${ANSWER}\`); });
test('the second', () => {});
`;
const COMMAND_TEST = `
import { test } from 'node:test';
import { picketOutput } from '../helpers/commands/run-picket.ts';
test('the version', async () => { throw new Error(await picketOutput(['--version'])); });
`;
const TIMEOUT_MS = 300_000;

const clone = fs.realpathSync(tempDir());
const at = (file: string): string => path.join(clone, file);

/** Keeps the modification time, as a quick edit or a checkout can. */
function write(file: string, text: string): void {
  fs.mkdirSync(path.dirname(at(file)), { recursive: true });
  fs.writeFileSync(at(`${file}~`), text);
  fs.utimesSync(at(`${file}~`), 0, 0);
  fs.renameSync(at(`${file}~`), at(file));
}

function start(...args: string[]): Program {
  // Inside a test, Node.js would refuse to run more of them.
  const command = ['-u', 'NODE_TEST_CONTEXT', 'npm', 'test', '--silent', '--', ...args];
  return new Program('env', command, { cwd: clone, env: { PICKET_TEST_VERBOSE: '0' } });
}

async function expectRun(args: string[], expectedCode: number, pattern: RegExp): Promise<string> {
  const { code, output } = await start(...args).awaitExit(TIMEOUT_MS);
  assert.match(output, pattern);
  assert.equal(code, expectedCode, output);
  return output;
}

before(() => {
  for (const it of COPIED) fs.cpSync(path.join(REPO_DIR, it), at(it), { recursive: true });
  fs.symlinkSync(path.join(REPO_DIR, 'node_modules'), at('node_modules'));
  write('test/unit/answer.test.ts', UNIT_TEST);
  write('test/integration/version.test.ts', COMMAND_TEST);
});
beforeEach(() => write(MODULE, 'export const ANSWER = 42;'));

test('a unit test sees each edit, and waits for no type check and no other module', async () => {
  await expectRun(['answer'], 0, /# pass 2/);
  const compiledAt = (): number => fs.statSync(at('dist/node/core/limits.js')).mtimeMs;
  const first = compiledAt();
  write(MODULE, 'export const ANSWER = 43;');
  await expectRun(['answer'], 1, /the answer is 43\n.*\(test\/unit\/answer\.test\.ts:4:\d+\)/);
  write(MODULE, 'export const ANSWER: string = 42;');
  await expectRun(['answer'], 0, /# pass 2/);
  assert.equal(compiledAt(), first);
  assert.ok(!fs.existsSync(at('dist/node/cli')));
});

test('a syntax error, a deleted module or a cut output never leaves the old code', async () => {
  write(MODULE, 'export const ANSWER = ;');
  await expectRun(['answer'], 1, /^node\/new\/answer\.ts:1:23: Unexpected ";"\n$/);
  fs.rmSync(path.dirname(at(MODULE)), { recursive: true });
  await expectRun(['answer'], 1, /Cannot find module .*answer\.js/);
  write(MODULE, 'export const ANSWER = 42;');
  fs.truncateSync(at('dist/test/unit/answer.test.js'), 0);
  await expectRun(['answer'], 0, /# pass 2/);
});

test('a test of the command gets a current bundle, and a unit test gets none', async (t) => {
  await expectRun(['version.test'], 1, /Building the program.*^ +\d+\.\d+\.\d+$/ms);
  write(COMMAND, `${fs.readFileSync(at(COMMAND), 'utf8')}console.log('edited');`);
  write('test/unit/misplaced.test.ts', COMMAND_TEST);
  t.after(() => fs.rmSync(at('test/unit/misplaced.test.ts')));
  const output = await expectRun(['misplaced'], 1, /move-it-to-test-integration/);
  assert.doesNotMatch(output, /Building/);
  // Another run may be using it.
  assert.ok(fs.existsSync(at('dist/node/cli/main.js')));
  await expectRun(['version.test'], 1, /Building the program.*edited/s);
});

test('an edit that is undone during a build does not stay in the program', async () => {
  const original = `${fs.readFileSync(at(COMMAND), 'utf8')}\n`;
  write(COMMAND, original);
  const build = new Program(process.execPath, ['scripts/build.js'], { cwd: clone });
  await build.waitFor(/Building the program/, TIMEOUT_MS);
  write(COMMAND, `${original}console.log('undone');`);
  const hasEdit = (folder: string) =>
    readOrEmpty(at(`${folder}/node/cli/main.js`)).includes('undone');
  await until('the edit in a bundle', TIMEOUT_MS, () =>
    [`.dist-${build.pid}`, 'dist'].some(hasEdit),
  );
  write(COMMAND, original);
  await build.awaitSuccess(TIMEOUT_MS);
  assert.doesNotMatch(await expectRun(['version.test'], 1, /Building the program/), /undone/);
});

test('--name selects tests, and fails if it selects none', async () => {
  write(MODULE, 'export const ANSWER = 43;');
  await expectRun([at('test/unit/answer.test.ts'), '--name=sec.nd'], 0, /# pass 1\n# fail 0/);
  await expectRun(['answer', '--name', 'third'], 2, /no test that matches \/third\/ has run/);
  await expectRun(['answer', '--name', '('], 2, /--name takes a regular expression/);
});

test('--watch runs the tests after each save, also after a syntax error', async (t) => {
  const program = start('answer', '--watch');
  t.after(() => program.stop());
  await program.waitFor(/# pass 2.*Waiting for changes/s, TIMEOUT_MS);
  write(MODULE, 'export const ANSWER = ;');
  await program.waitFor(/Unexpected.*Waiting for changes/s, TIMEOUT_MS);
  write(MODULE, 'export const ANSWER = 44;');
  await program.waitFor(/the answer is 44/, TIMEOUT_MS);
});

test('--debug waits for a debugger in the test file, and refuses several files', async (t) => {
  await expectRun(['--debug'], 2, /--debug takes one file, but 2 match/);
  const program = start('answer', '--debug');
  t.after(() => program.stop());
  const [, address] = await program.waitFor(/Debugger listening on ws:\/\/([^/]+)/, TIMEOUT_MS);
  assert.match(await (await fetch(`http://${address}/json`)).text(), /answer\.test\.js/);
});
