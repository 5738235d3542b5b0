/** `picket config` on a standalone server with an emulated systemd. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { type TestContext, test } from 'node:test';
import type { Finding } from '../../../node/core/boards/finding.ts';
import { ExitCode } from '../../../node/server/runtime/exit-codes.ts';
import { FakeSystemd } from '../../helpers/commands/fake-systemd.ts';
import { assertExit } from '../../helpers/commands/recover-command.ts';
import { SetupBoard } from '../../helpers/commands/setup-board.ts';
import { until } from '../../helpers/system/processes.ts';

test('a setting that has served stays, although its command was interrupted', async (t) => {
  const { board, system } = await startBoard(t);
  const users = board.path('users');
  fs.writeFileSync(users, 'Server { DigestLoginModule required user_a="b"; };', { mode: 0o600 });
  const line = `config set --force maxCnxns=77 picket.sasl.jaasFile=${users}`;
  const release = system.holdStops();
  const killed = board.start(line);
  await until('the order to restart', 60_000, () => system.calls.length > 1);
  await killed.stop('SIGKILL');
  release();
  await until('the start', 60_000, () => /picket is up.*picket is up/s.test(system.log));
  await board.write('/served');
  const list = await board.succeeds('config list');
  system.kill();
  const text = board.read();
  fs.rmSync(users);
  for (const failing of [line, 'config set tickTime=soon']) {
    assertExit(await board.run(failing), ExitCode.invalidInvocation, /nothing was changed/);
    assert.equal(board.read(), text);
  }
  assert.equal(system.pid, undefined);
  assert.doesNotMatch(list, /has not finished/);
});

test('doctor and config list name the same pending keys, and the remedy works', async (t) => {
  const { board } = await startBoard(t, 'maxCnxns=9');
  const run = (args: string[]) => board.launch(args, board.options).awaitExit(60_000);
  const diagnose = async (): Promise<Finding | undefined> => {
    const { findings } = JSON.parse((await run(['doctor', '--json', board.file])).output);
    return findings.find(({ code }: Finding) => code === 'restart-needed');
  };
  board.set('maxClientCnxns=70', 'picket.fault.heat.limit=70', 'maxCnxns', 'tickTime=3000');
  const keys = ': maxClientCnxns, picket.fault.heat.limit, maxCnxns';
  await board.succeeds('config list', new RegExp(`Not in effect.*${keys}\\.`));
  const { text = '', remedy = '' } = (await diagnose()) ?? {};
  assert.match(text, new RegExp(`${keys}$`));
  assertExit(await run(remedy.replace(/.*run: .*?picket(\.js)? /, '').split(' ')), 0, /is serving/);
  assert.equal(await diagnose(), undefined);
});

async function startBoard(t: TestContext, ...lines: string[]) {
  const board = await SetupBoard.create(...lines);
  const system = new FakeSystemd(board.file);
  board.options = { env: system.env };
  t.after(() => system.kill());
  await board.succeeds('restart');
  return { board, system };
}
