/** `picket restart` on hand-made ensembles, in the cases that need its long timeouts. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import process from 'node:process';
import { after, before, describe, test } from 'node:test';
import { type Client, connect } from '../../../node/client/library/index.ts';
import { ExitCode } from '../../../node/server/runtime/exit-codes.ts';
import { buildReleased, LAST_RELEASE, releaseSkipReason } from '../../helpers/apache/released.ts';
import { FakeSystemd } from '../../helpers/commands/fake-systemd.ts';
import { assertExit } from '../../helpers/commands/recover-command.ts';
import { awaitStatus, form, SetupBoard, threeBoards } from '../../helpers/commands/setup-board.ts';
import { killAll, until } from '../../helpers/system/processes.ts';

const systems: FakeSystemd[] = [];

after(async () => {
  for (const system of systems) system.kill();
  await killAll();
});

describe('picket restart', { concurrency: true }, () => {
  const skip = releaseSkipReason(LAST_RELEASE) ?? false;
  // The first build blocks this process, and would use up the other tests' timeouts.
  before(() => skip || buildReleased(LAST_RELEASE));
  test('upgrades three voters and an observer at once', { skip }, async () => {
    const boards = [...(await threeBoards()), await SetupBoard.create()];
    configure(boards);
    const program = [process.execPath, buildReleased(LAST_RELEASE).main];
    for (const board of boards) board.start('server', { program }, false);
    await awaitStatus(boards[0] ?? assert.fail(), /^Healthy/);
    const outputs = await Promise.all(boards.map((it) => it.succeeds('restart', /is serving/)));
    assert.doesNotMatch(outputs.join(), /Waiting: without|anyway/);
    assert.match(outputs.join(), /has the turn/);
  });

  test('continues after a paused command, and gives up on a dead voter', async () => {
    const boards = await threeBoards();
    const [a, b, c] = boards;
    configure(boards);
    const [first, , third] = boards.map(addSystemd);
    assert.ok(first && third);
    await Promise.all(boards.map((it) => it.succeeds('restart')));
    const release = first.holdStops();
    const paused = a.start('restart');
    await until('the order', 20_000, () => first.calls.length > 1);
    process.kill(paused.pid, 'SIGSTOP');
    const waiting = b.start('restart');
    await waiting.waitFor(/was interrupted/, 30_000);
    release();
    assertExit(await waiting.awaitExit(90_000), 0, /is serving/);
    process.kill(paused.pid, 'SIGCONT');
    assertExit(await paused.awaitExit(30_000), 0, /is serving/);
    assert.equal(first.calls.length, 2);

    third.kill();
    await a.refuses('restart', ExitCode.boardNeeded, /not restarted: without .*3 is offline/);
    await c.succeeds('restart');
  });

  test('restarts a server without a quorum, and says that it has none', async () => {
    const boards = await threeBoards();
    configure(boards);
    await boards[0].restart();
    assertExit(await boards[0].run('restart'), ExitCode.noQuorum, /has restarted, but/);
  });

  test('restarts a standalone server with --force, or if it is frozen', async () => {
    const board = await SetupBoard.create();
    await board.restart();
    await board.refuses('restart', ExitCode.boardNeeded, /only server/);
    await board.succeeds('restart --force', /is serving/);
    process.kill(board.server?.pid ?? assert.fail(), 'SIGSTOP');
    await board.succeeds('restart', /is serving/);
  });
});

describe('a limit that has been reached is raised in turns', () => {
  for (const key of ['maxCnxns', 'maxClientCnxns'])
    test(key, async (t) => {
      const boards = await threeBoards();
      if (key === 'maxCnxns') await form(...boards);
      else configure(boards);
      for (const board of boards) board.set(`${key}=2`);
      await Promise.all(boards.map((it) => it.restart()));
      const clients: Client[] = [];
      t.after(() => Promise.all(clients.map((it) => it.close())));
      for (const { clientPort } of [...boards, ...boards])
        clients.push(await connect(`127.0.0.1:${clientPort}`, { learnServers: false }));
      await runInTurns(boards, `config set ${key}=50`);
    });
});

/** Starts each stopped server, and checks that no other one is down at that time. */
async function runInTurns(boards: readonly SetupBoard[], line: string): Promise<void> {
  let downCount = 0;
  const run = async (board: SetupBoard): Promise<void> => {
    const program = board.start(`${line} --wait 60s`, {}, false);
    await program.waitFor(/Start the server in/, 90_000);
    assert.equal(++downCount, 1);
    await board.startServer().waitFor(/picket is up/);
    downCount -= 1;
    assertExit(await program.awaitExit(90_000), 0, /is serving/);
    assert.doesNotMatch(program.output, /cannot take the turn.*anyway/);
  };
  await Promise.all(boards.map(run));
}

/** Without a super user. A fourth board is an observer. */
function configure(boards: readonly SetupBoard[]): void {
  const lines = boards.map(({ address, clientPort }, index) => {
    const role = index < 3 ? 'participant' : 'observer';
    return `server.${index + 1}=${address}:${role};127.0.0.1:${clientPort}`;
  });
  for (const [index, board] of boards.entries()) {
    board.set(...lines);
    fs.mkdirSync(board.path('data'));
    fs.writeFileSync(board.path('data/myid'), `${index + 1}\n`);
  }
}

function addSystemd(board: SetupBoard): FakeSystemd {
  const system = new FakeSystemd(board.file);
  board.options = { env: system.env };
  systems.push(system);
  return system;
}
