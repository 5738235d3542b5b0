/**
 * Pastes the commands that messages print into a shell, on three boards from `picket init` with an
 * emulated systemd. The cases share one ensemble.
 */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { after, before, test } from 'node:test';
import { readConfig } from '../../../node/common/config/load-config.ts';
import { ExitCode } from '../../../node/server/runtime/exit-codes.ts';
import { listExposures } from '../../../node/tools/management/checks/exposures.ts';
import { FakeSystemd } from '../../helpers/commands/fake-systemd.ts';
import { assertExit } from '../../helpers/commands/recover-command.ts';
import { MAIN, picketOutput, runPicket } from '../../helpers/commands/run-picket.ts';
import {
  awaitStatus,
  form,
  type SetupBoard,
  threeBoards,
} from '../../helpers/commands/setup-board.ts';
import { isShortRun } from '../../helpers/runner/short-run.ts';
import { killAll } from '../../helpers/system/processes.ts';

const fullRunTest = isShortRun ? () => undefined : test;
const PASSWORD = 'correct horse';
const boards = await threeBoards();
const [a, b, c] = boards;
const systems = new Map(boards.map((it) => [it, new FakeSystemd(it.file)]));

before(async () => {
  for (const [board, { env }] of systems) board.options = { env };
  await (await form(a, b, c)).program.stop('SIGTERM');
});

after(async () => {
  for (const system of systems.values()) system.kill();
  await killAll();
});

test('damaged data without repair: the server returns with the tree', async () => {
  await shell(c, 'systemctl stop picket');
  c.set('picket.repair=false');
  const journal = c.path('data/journal');
  for (const name of fs.readdirSync(journal))
    fs.writeFileSync(`${journal}/${name}`, 'damage', { flag: 'r+' });
  const exit = await c.run('server');
  assertExit(exit, ExitCode.journalDamaged, /is damaged/);
  const moved = await shell(c, commandAfter(/is damaged/, exit.output));
  await shell(c, commandAfter(/copies the tree/, moved));
  await c.assertHas('/kept');
});

test('members remove orders no edits, and tells how to reset the removed board', async () => {
  await awaitStatus(a, /Tolerates 1 failure/);
  const output = await a.succeeds('members remove 3 --force', /^server\.2=/m);
  assert.doesNotMatch(output, /put these lines/);
  assert.doesNotMatch(await picketOutput(['check', b.file]), /the current members are/);
  await shell(c, commandAfter(/server 3 still serves/, output));
  assert.equal(systems.get(c)?.pid, undefined);
  await awaitStatus(a, /Healthy/);
});

test('members add leads a new board to an invitation', async () => {
  const exit = await a.run(`members add server.3=${c.address};${c.clientPort} --wait 1s`);
  assertExit(exit, ExitCode.unreachable, /server 3 does not serve/);
  assert.doesNotMatch(exit.output, /reconfigEnabled/);
  assert.match(commandAfter(/does not serve/, exit.output), / invite --config /);
  await c.succeeds((await a.invite()).join);
  await awaitStatus(a, /Tolerates 1 failure/);
});

fullRunTest('set-aside leads a board that is no longer listed to an invitation', async () => {
  await shell(c, 'systemctl stop picket');
  await a.succeeds(`members remove ${c.read('data/myid').trim()} --force`);
  assert.equal(
    commandAfter(/no longer lists/, await c.succeeds('set-aside')),
    'sudo picket invite',
  );
  await c.succeeds((await a.invite()).join);
  await awaitStatus(a, /Tolerates 1 failure/);
});

test('enforce.auth.enabled without a scheme: an invented login is refused afterward', async () => {
  const exit = await b.run('config set enforce.auth.enabled=true');
  assertExit(exit, ExitCode.invalidInvocation, /no client could log in/);
  assert.doesNotMatch(exit.output, /digest/);
  const [, add = ''] = /"(.* user add NAME.*?)"/.exec(exit.output) ?? assert.fail(exit.output);
  await shell(b, `${add.replace('NAME', 'admin')} --password-file -`);
  await shell(b, commandAfter(/no client could log in/, exit.output));
  await assertRequiresLogin(b);
});

fullRunTest('the security summary: digest, skipACL and revealing words are closed', async () => {
  await shell(c, 'systemctl stop picket');
  c.set('enforce.auth.enabled=true', 'enforce.auth.schemes=digest');
  c.set('picket.access=open', 'skipACL=yes', '4lw.commands.whitelist=ruok,dump');
  for (const problem of [/anyone can use/, /ACLs are not enforced/, /anyone can list/]) {
    await shell(c, commandAfter(problem, openToNetwork(c)));
    assert.doesNotMatch(openToNetwork(c), problem);
  }
  assert.match(c.read(), /^4lw.commands.whitelist=.*ruok/m);
  await shell(c, 'systemctl start picket');
  await assertRequiresLogin(c);
});

/** The command that ends a line of text, or a message of the JSON log. */
function commandAfter(problem: RegExp, output: string): string {
  const pattern = new RegExp(`${problem.source}.*?: ((?:sudo|picket|node) [^"\\n]*)`);
  return pattern.exec(output)?.[1] ?? assert.fail(`no command follows ${problem}:\n${output}`);
}

/** As on a real board, `sudo picket` uses the board's file. Prompts get the password. */
function shell(board: SetupBoard, command: string): Promise<string> {
  const script = `picket() { '${process.execPath}' '${MAIN}' "$@"; }
sudo() { if [ "$1" = picket ]; then "$@" --config '${board.file}'; else "$@"; fi; }
${command}`;
  return picketOutput([script], { ...board.options, program: ['sh', '-c'], input: PASSWORD });
}

/** The summary of `init` and `check` for this board if it listened on all addresses. */
function openToNetwork(board: SetupBoard): string {
  const read = readConfig(board.read(), { file: board.file });
  const exposures = listExposures({
    ...read,
    config: { ...read.config, clientPortAddress: undefined },
  });
  return exposures.map(({ text }) => text).join('\n');
}

async function assertRequiresLogin(board: SetupBoard): Promise<void> {
  const list = (option: string, login: string) => {
    const file = board.path('login');
    fs.writeFileSync(file, login, { mode: 0o600 });
    return runPicket(['ls', '/', '--server', `127.0.0.1:${board.clientPort}`, option, file]);
  };
  assertExit(await list('--sasl-file', `admin:${PASSWORD}`), ExitCode.ok, /kept/);
  assertExit(
    await list('--login-file', 'invented:login'),
    ExitCode.denied,
    /this login|--sasl-file/,
  );
}
