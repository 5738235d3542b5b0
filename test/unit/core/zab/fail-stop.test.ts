/** After a peer's dying gasp, the others do not wait for it. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { PeerState } from '../../../../node/core/zab/election/vote.ts';
import { LearnerDriver, PeerDriver } from '../../../helpers/zab/zab-driver.ts';

/** The incarnation that sends the dying gasp. */
const BOOT = 'run-1';

function sendDyingGasp(driver: PeerDriver, sid: number, boot = BOOT): string[] {
  return driver.step({ type: 'failStop', sid, boot, reason: 'power' });
}

/** Peer 1 follows peer 2, whose current incarnation is `boot`. */
function startFollower(boot: string | null = BOOT): LearnerDriver {
  const driver = new LearnerDriver({ log: '1.1-2' });
  driver.startServing(2, boot === null ? {} : { boot });
  return driver;
}

/** Peer 1 leads with peer 2. */
function startLeader(boot = BOOT): PeerDriver {
  const driver = new PeerDriver({ log: '1.1-6' });
  driver.establish({ boot });
  return driver;
}

describe('when its leader stops, a follower', () => {
  it('starts an election immediately', () => {
    assert.deepEqual(sendDyingGasp(startFollower(), 2), [
      'close 5: leader 2 is stopping: power',
      'role: looking',
      'notify 2: LOOKING votes for 1 at 1.2 of epoch 2, round 2',
      'notify 3: LOOKING votes for 1 at 1.2 of epoch 2, round 2',
    ]);
  });

  it("does not wait for the old leader's vote in the election", () => {
    const driver = startFollower();
    sendDyingGasp(driver, 2);
    driver.receiveVote(3, {
      leader: 1,
      zxid: driver.peer.history.last,
      peerEpoch: 2,
      electionEpoch: 2,
    });
    assert.equal(driver.peer.state, PeerState.leading);
  });

  it("waits for the old leader's agreement if that peer has voted since its gasp", () => {
    const driver = startFollower();
    sendDyingGasp(driver, 2);
    driver.receiveVote(2, { leader: 2, zxid: 0, peerEpoch: 0 });
    driver.receiveVote(3, {
      leader: 1,
      zxid: driver.peer.history.last,
      peerEpoch: 2,
      electionEpoch: 2,
    });
    assert.equal(driver.peer.state, PeerState.looking);
  });

  it('ignores a dying gasp from another peer or another incarnation', () => {
    for (const [sid, boot] of [
      [3, BOOT],
      [1, BOOT],
      [2, 'run-0'],
    ] as const) {
      const driver = startFollower();
      assert.deepEqual(sendDyingGasp(driver, sid, boot), []);
      assert.equal(driver.peer.isServing, true);
    }
  });

  it('ignores a dying gasp if the leader sent no incarnation, as with ZooKeeper', () => {
    assert.deepEqual(sendDyingGasp(startFollower(null), 2), []);
  });
});

describe('when a follower stops, its leader', () => {
  it('continues if a quorum is left', () => {
    const driver = startLeader();
    driver.joinLearner(30, 3, driver.peer.history.last);
    assert.deepEqual(sendDyingGasp(driver, 2), ['close 20: it is stopping: power']);
    assert.equal(driver.peer.isServing, true);
  });

  it('steps down immediately if no quorum is left', () => {
    assert.deepEqual(sendDyingGasp(startLeader(), 2).slice(0, 2), [
      'close 20: it is stopping: power',
      'role: looking',
    ]);
  });

  it('ignores a dying gasp from another incarnation or from itself', () => {
    for (const [sid, boot] of [
      [2, 'run-0'],
      [1, BOOT],
    ] as const) {
      const driver = startLeader();
      assert.deepEqual(sendDyingGasp(driver, sid, boot), []);
      assert.equal(driver.peer.isServing, true);
    }
  });
});
