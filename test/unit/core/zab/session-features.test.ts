/** How servers learn whether the others confirm syncs, renew sessions and replay results. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { LearnerDriver, PeerDriver } from '../../../helpers/zab/zab-driver.ts';

it('a learner assumes only what its leader has announced', () => {
  const features = { confirmsSyncs: true, renewsSessions: true, replaysResults: true };
  for (const isPicket of [false, true]) {
    const driver = new LearnerDriver({ log: '1.1' });
    driver.startServing(2, isPicket ? features : {});
    const { leaderConfirmsSyncs, leaderRenewsSessions, canReplay } = driver.peer;
    assert.deepEqual(
      [leaderConfirmsSyncs, leaderRenewsSessions, canReplay],
      [isPicket, isPicket, isPicket],
    );
  }
});

it("a learner follows its leader's notices about replays", () => {
  const driver = new LearnerDriver({ log: '1.1' });
  driver.startServing(2, { replaysResults: true });
  for (const isSupported of [false, true]) {
    driver.receive({ type: 'replay', isSupported });
    assert.equal(driver.peer.canReplay, isSupported);
  }
});

it('a leader withdraws replays while a learner lacks them, and notifies the others', () => {
  const driver = new PeerDriver({ log: '1.1' });
  driver.establish({ replaysResults: true });
  const nextHeartbeat = () => {
    driver.advance(100);
    const notices = driver.outputs.flatMap((it) =>
      it.type === 'send' && it.message.type === 'replay' ? [it.link, it.message.isSupported] : [],
    );
    return [driver.peer.canReplay, notices];
  };
  assert.deepEqual(nextHeartbeat(), [true, []]);
  driver.joinLearner(30, 3, driver.peer.history.last);
  assert.deepEqual(nextHeartbeat(), [false, [20, false]]);
  driver.step({ type: 'linkDown', link: 30, reason: 'reset' });
  assert.deepEqual(nextHeartbeat(), [true, [20, true]]);
});
