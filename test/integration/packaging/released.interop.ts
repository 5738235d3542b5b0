/**
 * Tests current and released servers in one ensemble, as during an upgrade, while a board
 * overheats. A server closes a link on an unknown packet, so the release must not receive one.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { buildReleased, LAST_RELEASE, releaseSkipReason } from '../../helpers/apache/released.ts';
import { MountedBoard, mountedBoardsSkipReason } from '../../helpers/boards/mounted-board.ts';
import { LOAD, Writer } from '../../helpers/clients/writer.ts';
import { awaitEqualZxids, awaitLeader, connectStringOf } from '../../helpers/servers/ensemble.ts';
import { PicketEnsemble, STABLE_LEADER } from '../../helpers/servers/picket.ts';
import { until } from '../../helpers/system/processes.ts';

/** The sid of the server that runs the released version. */
const OLD_SID = 3;
const WAIT_MS = 60_000;
const OVERHEAT_MESSAGE = 'the processor was at 90 °C, over its limit of 80 °C';

const skip = releaseSkipReason(LAST_RELEASE) ?? mountedBoardsSkipReason() ?? false;

test(`a hot board in an ensemble with a ${LAST_RELEASE.version} server`, { skip }, async () => {
  const released = buildReleased(LAST_RELEASE);
  const board = new MountedBoard();
  const ensemble = await PicketEnsemble.start(3, {
    main: new Map([[OLD_SID, released.main]]),
    commandPrefix: (sid) => (sid === 1 ? board.commandPrefix : []),
    env: board.env,
    config: STABLE_LEADER,
  });
  const writer = new Writer('all-along', connectStringOf(ensemble, [2]));
  let isDone = false;
  try {
    await writer.client.connect();
    await writer.client.create(LOAD, '');
    await writer.start();
    // Change leaders by killing them, and write nothing meanwhile. Server 2 must later win an
    // election against the hot server 1, but would lose it if it had just transferred leadership
    // or lacked a proposal.
    await until('the released version to lead', WAIT_MS, async () => {
      const leader = await awaitLeader(ensemble);
      if (leader === OLD_SID) return true;
      await awaitEqualZxids(ensemble);
      await ensemble.kill(leader);
      await awaitLeader(ensemble, leader);
      await ensemble.restart(leader);
      return false;
    });
    board.setTemperature(90);
    let isHot = false;
    const writesWhileHeating = writer.run(() => !isHot && !isDone);
    await until('the server to log the overheating', WAIT_MS, () =>
      ensemble.log(1, 400).includes(OVERHEAT_MESSAGE),
    );
    isHot = true;
    await writesWhileHeating;
    assert.equal(await ensemble.mode(1), 'follower');
    await awaitEqualZxids(ensemble);
    await ensemble.kill(OLD_SID);
    assert.equal(await awaitLeader(ensemble, OLD_SID), 2, 'the healthy board leads');
    const writes = writer.run(() => !isDone);
    const logOffset = ensemble.log(OLD_SID, 1e6).length;
    await ensemble.restart(OLD_SID);
    const before = writer.acknowledged;
    await until(
      'writes with all three servers running',
      WAIT_MS,
      () => writer.acknowledged > before + 100,
    );
    // Board reports are sent every five seconds.
    const nextReportMs = performance.now() + 6000;
    await until('the next board report', WAIT_MS, () => performance.now() > nextReportMs);
    assert.equal(await ensemble.mode(OLD_SID), 'follower');
    assert.doesNotMatch(
      ensemble.log(OLD_SID, 1e6).slice(logOffset),
      /looking for a leader: (?!started)/,
    );
    isDone = true;
    await writes;
    await awaitEqualZxids(ensemble);
  } finally {
    isDone = true;
    await writer.client.close();
    await ensemble.stop();
    board.remove();
  }
});
