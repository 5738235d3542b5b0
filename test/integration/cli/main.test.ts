/** Black-box tests of the picket command: stdout, stderr and exit codes. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import path from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { createProgram } from '../../../node/tools/cli/command-line.ts';
import { flattenCommands } from '../../../node/tools/cli/completion/command-tree.ts';
import { MAIN, runPicket } from '../../helpers/commands/run-picket.ts';

test('--version prints the package version', async () => {
  const { code, stdout } = await runPicket(['--version']);
  assert.equal(code, 0);
  assert.match(stdout, /^\d+\.\d+\.\d+\n$/);
});

test('--help exits with code 0 if its reader has closed the pipe', async () => {
  const child = spawn(process.execPath, [MAIN, '--help']);
  child.stdout.destroy();
  assert.deepEqual(await once(child, 'exit'), [0, null]);
});

test("the package's command runs the program", async () => {
  const repo = fileURLToPath(new URL('../../../../', import.meta.url));
  const { bin } = JSON.parse(fs.readFileSync(path.join(repo, 'package.json'), 'utf8'));
  const program = [process.execPath, path.join(repo, bin.picket)];
  assert.equal(
    (await runPicket(['--version'], { program })).stdout,
    (await runPicket(['--version'])).stdout,
  );
  assert.equal((await runPicket(['nosuch'], { program })).code, 2);
});

test('--help lists the subcommands', async () => {
  const { code, stdout } = await runPicket(['--help']);
  assert.equal(code, 0);
  for (const name of ['server', 'up', 'cli', 'bench'])
    assert.match(stdout, new RegExp(`^  ${name} `, 'm'));
});

test('--help puts every command in a group, and lists up first', async () => {
  const { stdout } = await runPicket(['--help']);
  assert.match(stdout, /^Getting started:\n {2}up /m);
  // Commander lists commands without a group under this heading.
  assert.doesNotMatch(stdout, /^Commands:/m);
});

test('--help omits the commands that only scripts use, which still have help', async () => {
  assert.doesNotMatch((await runPicket(['--help'])).stdout, /^ {2}(?:await-space|setting) /m);
  assert.match((await runPicket(['help', 'setting'])).stdout, /^Usage: .* setting /);
});

test('the help of every command and subcommand has an example', async () => {
  const withoutExample = flattenCommands(createProgram('picket', () => undefined)).filter(
    ({ words, command }) => {
      let help = '';
      const writeOut = (text: string): void => {
        help += text;
      };
      command.configureOutput({ writeOut }).outputHelp();
      return !new RegExp(`^Examples?:\n( .*\n)* {2}.*\\b${words}\\b`, 'm').test(help);
    },
  );
  assert.deepEqual(
    withoutExample.map(({ words }) => words),
    [],
  );
  // `picket cli` prints its own help.
  assert.match((await runPicket(['cli', '--help'])).stdout, /^Example:\n {2}picket cli /m);
});

for (const [argv, message] of [
  [['nosuch'], /unknown command 'nosuch'/],
  [['help', 'nosuch'], /unknown command or topic 'nosuch'/],
  [['log', 'help', 'dunp'], /unknown command 'dunp'\n\(Did you mean dump\?\)/],
  [['server', '--watch'], /unknown option '--watch'/],
  [['join', 'board1', '--secret=c0ffee'], /^error: unknown option '--secret=…'$/m],
  [['up', '--peers', '0'], /whole number from 1 to 7/],
  [['up', '--base-port', '70000'], /whole number from 1 to 65535/],
  [['bench', '--server', 'a:b:c'], /more than one colon/],
  [['spare'], /missing required argument 'board'/],
  [['power', 'toggle', '2'], /Allowed choices are status, off, on, cycle/],
  [['power', 'off', '2', '--for', '4'], /must be a duration from 5s to 24h, such as 30s/],
  [['power', 'off', '2', '--for', '25h'], /must be a duration from 5s to 24h/],
  [['power', 'off', '2', '--config', '/nowhere/zoo.cfg'], /zoo\.cfg: cannot be read/],
  [['cli', '-sever'], /unknown option -sever/],
  [['get', '/a', '--sevrer'], /unknown option '--sevrer'\n\(Did you mean --server\?\)/],
  [['cli', '-server', 'a:b:c', 'ls', '/'], /write an IPv6 address as/],
] as const) {
  test(`picket ${argv.join(' ')} prints an error and exits with code 2`, async () => {
    const { code, stderr } = await runPicket(argv, { input: '' });
    assert.equal(code, 2);
    assert.match(stderr, message);
  });
}

test('no usage error repeats what may be a secret', async () => {
  const cli = 'cli -timeout 100 -server 127.0.0.1:1';
  const lines = [
    ...['set /db -hunter2', 'set /db --hunter2=x', 'set /db a hunter2', 'lock -whunter2 /a true'],
    ...['board1/hunter2', 'cli -hunter2', `${cli} hunter2`, `${cli} set /db -hunter2`],
    ...[`${cli} set /db -vhunter2 x`, `${cli} set -b /db hunter2!`, `${cli} create /db a hunter2`],
  ];
  for (const line of lines) {
    const { code, stdout, stderr } = await runPicket(line.split(' '), { input: '' });
    assert.notEqual(code, 0, line);
    assert.doesNotMatch(stdout + stderr, /unter2/, line);
  }
});

test('an empty variable counts as unset', async () => {
  const args = ['get', '/', '--sasl-file', '/nowhere'];
  const { stderr } = await runPicket(args, { env: { PICKET_SERVER: '', PICKET_CA_FILE: ' ' } });
  assert.match(stderr, /^picket get: --sasl-file: /);
});

test('cli parses its own single-dash options', async () => {
  const { code, stdout, stderr } = await runPicket([
    'cli',
    '-timeout',
    '50',
    '-server',
    '127.0.0.1:1',
    'ls',
  ]);
  assert.equal(code, 1);
  assert.equal(stdout, 'Connecting to 127.0.0.1:1\n');
  assert.match(stderr, /^ls \[-s\] \[-w\] \[-R\] path$/m);
});

test('without a server, cli prints the reason and gives up after the timeout', async () => {
  const { code, stderr } = await runPicket('cli -server 127.0.0.1:1 -timeout 100 ls /'.split(' '));
  assert.equal(code, 1);
  assert.match(stderr, /Cannot connect to 127\.0\.0\.1:1: .*ECONNREFUSED/);
  assert.match(stderr, /KeeperErrorCode = ConnectionLoss for \/$/m);
});
