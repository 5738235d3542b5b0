/**
 * Real servers on fake boards whose temperature the test sets, under continuous writes. A hot
 * leader transfers leadership, a critically hot one sends a dying gasp and halts, and no
 * acknowledged write is lost.
 */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { MountedBoard, mountedBoardsSkipReason } from '../../helpers/boards/mounted-board.ts';
import { connectClient, readTree } from '../../helpers/clients/client-tree.ts';
import { LIGHT_MS, LOAD, Writer } from '../../helpers/clients/writer.ts';
import { startPicket } from '../../helpers/commands/run-picket.ts';
import { picketStatus } from '../../helpers/commands/status-command.ts';
import { awaitEqualZxids, awaitLeader, connectStringOf } from '../../helpers/servers/ensemble.ts';
import { PicketEnsemble, STABLE_LEADER } from '../../helpers/servers/picket.ts';
import { until, withTimeout } from '../../helpers/system/processes.ts';

const WAIT_MS = 60_000;
const SIDS = [1, 2, 3];
const skip = mountedBoardsSkipReason() ?? false;

const boards = new Map<number, MountedBoard>();
let ensemble: PicketEnsemble;
let rounds = 0;

function boardOf(sid: number): MountedBoard {
  const board = boards.get(sid);
  assert.ok(board !== undefined, `board ${sid} exists`);
  return board;
}

before(async () => {
  if (skip !== false) return;
  for (const sid of SIDS) boards.set(sid, new MountedBoard());
  ensemble = await PicketEnsemble.start(3, {
    clientAddresses: true,
    config: STABLE_LEADER,
    commandPrefix: (sid) => boardOf(sid).commandPrefix,
    // All servers use board 1's runtime directory. That is safe because each server's fault record
    // has a unique name.
    env: boardOf(1).env,
  });
  const first = new Writer('first', ensemble.connectString);
  await first.client.connect();
  await first.client.create(LOAD, '');
  await first.client.close();
});

after(async () => {
  if (skip !== false) return;
  await ensemble.stop();
  for (const board of boards.values()) board.remove();
});

/** Writes through the healthy boards while `action` injects a fault on board `faultySid`. */
async function whileWriting(faultySid: number, action: () => Promise<void>): Promise<void> {
  const healthySids = SIDS.filter((sid) => sid !== faultySid);
  rounds += 1;
  const writers = healthySids.map(
    (sid) => new Writer(`${rounds}-${sid}`, connectStringOf(ensemble, [sid])),
  );
  await Promise.all(writers.map((writer) => writer.start()));
  let isDone = false;
  const writerRuns = Promise.all(writers.map((writer) => writer.run(() => !isDone, LIGHT_MS)));
  await Promise.race([action(), writerRuns]).finally(() => {
    isDone = true;
  });
  await withTimeout(WAIT_MS, 'the writers to finish', writerRuns);
  const reader = await connectClient(ensemble, healthySids);
  const tree = await readTree(reader);
  await reader.close();
  for (const writer of writers) writer.assertAllApplied(tree);
  await Promise.all(writers.map((writer) => writer.client.close()));
}

test('a hot leader transfers leadership and becomes a follower', { skip }, async () => {
  const leaderSid = await awaitLeader(ensemble);
  await whileWriting(leaderSid, async () => {
    boardOf(leaderSid).setTemperature(84);
    await until('a new leader', WAIT_MS, async () => (await awaitLeader(ensemble)) !== leaderSid);
    await until(
      'the former leader to follow',
      WAIT_MS,
      async () => (await ensemble.mode(leaderSid)) === 'follower',
    );
  });
  assert.match(ensemble.log(leaderSid, 400), /the processor was at 84 °C, over its limit of 80 °C/);
  boardOf(leaderSid).setTemperature(50);
});

test('a critically hot leader halts immediately, and waits after a restart', {
  skip,
}, async () => {
  const leaderSid = await awaitLeader(ensemble);
  await whileWriting(leaderSid, async () => {
    boardOf(leaderSid).setTemperature(107);
    await until('the server to halt', WAIT_MS, () => ensemble.exitCode(leaderSid) === 26);
    await awaitLeader(ensemble, leaderSid);
    await ensemble.restart(leaderSid, false);
    const waitMessage = 'waiting for the board to recover';
    await until('the server to wait for its board', WAIT_MS, () =>
      ensemble.log(leaderSid, 400).includes(waitMessage),
    );
  });
  assert.notEqual(await ensemble.mode(leaderSid), 'follower');
  const { env } = boardOf(1);
  const board = startPicket(['board'], { env });
  await board.waitFor(/a server on this board halted \d+ s ago: the processor was at 107 °C/);
  boardOf(leaderSid).setTemperature(50);
  const otherPort = ensemble.server(leaderSid === 1 ? 2 : 1).clientPort;
  await until('the status to show the current reading', WAIT_MS, async () => {
    const { output } = await picketStatus(otherPort);
    return /waiting +failed +50 °C.*has recovered.*rejoins in \d/s.test(output);
  });
  const clear = startPicket(['board', '--clear'], { env });
  await clear.waitFor(/^cleared: the processor was at 107 °C/);
  await ensemble.awaitServing([leaderSid]);
  await awaitEqualZxids(ensemble);
});
