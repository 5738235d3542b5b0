/** The leader in discovery: choosing the epoch, counting promises (ACKEPOCH), and giving up. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { EPOCH_MAX } from '../../../../node/core/zxid.ts';
import { learnerInfo, PeerDriver } from '../../../helpers/zab/zab-driver.ts';

/** The outputs of returning to LOOKING, after the links are closed. */
const electionOutputs = (round: number, epoch = 1): string[] => [
  'role: looking',
  `notify 2: LOOKING votes for 1 at 1.6 of epoch ${epoch}, round ${round}`,
  `notify 3: LOOKING votes for 1 at 1.6 of epoch ${epoch}, round ${round}`,
];

function electLeader(options: ConstructorParameters<typeof PeerDriver>[0] = {}): PeerDriver {
  const driver = new PeerDriver({ log: '1.1-6', ...options });
  driver.elect();
  return driver;
}

describe('the epoch', () => {
  it('is chosen once a quorum, including the leader, has reported its accepted epochs', () => {
    const driver = electLeader({ participants: 5 });
    assert.deepEqual(driver.connectLearner(20, 2, 1), []);
    assert.deepEqual(driver.connectLearner(30, 3, 1), [
      'append #1: promise 2 (known committed: 0.0)',
    ]);
  });

  it("is above every voter's accepted epoch", () => {
    assert.deepEqual(electLeader().connectLearner(20, 2, 8), [
      'append #1: promise 9 (known committed: 0.0)',
    ]);
    const driver = electLeader({ acceptedEpoch: 11 });
    assert.deepEqual(driver.connectLearner(20, 2, 8), [
      'append #1: promise 12 (known committed: 0.0)',
    ]);
  });

  it('is not raised by an observer, which does not count either (ZOOKEEPER-2959)', () => {
    const driver = electLeader({ observers: 1 });
    assert.deepEqual(driver.connectLearner(40, 4, 99, true), []);
    assert.deepEqual(driver.connectLearner(20, 2, 1), [
      'append #1: promise 2 (known committed: 0.0)',
    ]);
  });

  it('is not raised by a configured observer that connects as a follower', () => {
    const driver = electLeader({ observers: 1 });
    assert.deepEqual(driver.connectLearner(40, 4, 99), []);
    assert.deepEqual(driver.connectLearner(20, 2, 1), [
      'append #1: promise 2 (known committed: 0.0)',
    ]);
  });

  it('counts a voter once, however often it connects', () => {
    const driver = electLeader({ participants: 5 });
    driver.connectLearner(20, 2, 1);
    assert.deepEqual(driver.connectLearner(21, 2, 1), ['close 20: it reconnected']);
  });

  it('is exhausted at 2^21, and the peer halts', () => {
    assert.deepEqual(electLeader().connectLearner(20, 2, EPOCH_MAX), [
      'HALT epochExhausted: all epochs below 2^21 are used up',
    ]);
  });
});

describe('a learner is rejected', () => {
  const closeOutputs = (link: number, reason: string): string[] => [`close ${link}: ${reason}`];

  it('if its sid has no server line', () => {
    const reason = 'server 7 has no server line in this configuration';
    assert.deepEqual(electLeader().connectLearner(70, 7, 1), closeOutputs(70, reason));
  });

  it('if it is the 33rd observer without a server line (the first 32 are admitted)', () => {
    const driver = electLeader();
    for (let sid = 100; sid < 132; sid += 1)
      assert.deepEqual(driver.connectLearner(sid, sid, 9, true), []);
    assert.match(String(driver.connectLearner(70, 7, 1, true)), /^close 70: 32 observers without/);
    assert.deepEqual(driver.connectLearner(71, 100, 1, true), closeOutputs(100, 'it reconnected'));
    assert.deepEqual(
      driver.connectLearner(72, 256, 1, true),
      closeOutputs(72, 'its server id is not in the range 0 to 255'),
    );
    assert.deepEqual(driver.connectLearner(20, 2, 1), [
      'append #1: promise 2 (known committed: 0.0)',
    ]);
  });

  it("if it claims the leader's sid", () => {
    const reason = "it claims to be server 1, which is this server's id";
    assert.deepEqual(electLeader().connectLearner(70, 1, 1), closeOutputs(70, reason));
  });

  it('if its configuration is newer', () => {
    const driver = electLeader();
    driver.step({ type: 'linkAccepted', link: 20 });
    const message = { ...learnerInfo(2, 1), configVersion: 5 };
    const reason = "its configuration is newer than the leader's and lists different voters";
    assert.deepEqual(driver.message(20, message), closeOutputs(20, reason));
  });

  it('for a newer configuration only if it lists different voters', () => {
    const driver = electLeader();
    driver.step({ type: 'linkAccepted', link: 20 });
    const message = { ...learnerInfo(2, 1), configVersion: 5, voters: '1:2:3' };
    assert.match(driver.message(20, message).join(), /^append .*promise/);
  });

  it('if it sends FOLLOWERINFO twice', () => {
    const driver = electLeader();
    driver.connectLearner(20, 2, 1);
    assert.deepEqual(
      driver.message(20, learnerInfo(2, 1)),
      closeOutputs(20, 'duplicate FOLLOWERINFO'),
    );
  });

  it('if it sends ACKEPOCH or ACK too early, or a message that only a leader sends', () => {
    const driver = electLeader();
    driver.connectLearner(20, 2, 1);
    assert.deepEqual(driver.ackEpoch(20, 1, '1.6'), closeOutputs(20, 'unexpected ACKEPOCH'));
    driver.connectLearner(21, 2, 1);
    assert.deepEqual(driver.ack(21, '2.0'), closeOutputs(21, 'unexpected ACK'));
    driver.connectLearner(22, 2, 1);
    const reason = 'unexpected upToDate from a learner';
    assert.deepEqual(driver.message(22, { type: 'upToDate' }), closeOutputs(22, reason));
  });
});

describe('LEADERINFO', () => {
  it("is sent only once the leader's own acceptedEpoch is durable", () => {
    const driver = electLeader();
    driver.connectLearner(20, 2, 1);
    assert.deepEqual(driver.connectLearner(30, 3, 1), [], 'a later learner also waits');
    assert.deepEqual(driver.durable(), [
      'send 20: LEADERINFO epoch 2',
      'send 30: LEADERINFO epoch 2',
    ]);
  });

  it('is sent immediately to a learner that connects later', () => {
    const driver = electLeader({ observers: 1 });
    driver.connectLearner(20, 2, 1);
    driver.durable();
    assert.deepEqual(driver.connectLearner(40, 4, 99, true), ['send 40: LEADERINFO epoch 2']);
  });

  it('is sent to a learner that connected before the election finished', () => {
    const driver = new PeerDriver({ log: '1.1-6' });
    driver.start();
    driver.connectLearner(20, 2, 4);
    const votes = { leader: 1, zxid: driver.peer.history.last, peerEpoch: 1 };
    driver.receiveVote(2, votes);
    assert.deepEqual(driver.receiveVote(3, votes), ['append #1: promise 5 (known committed: 0.0)']);
    assert.deepEqual(driver.durable(), ['send 20: LEADERINFO epoch 5']);
  });

  it('is not sent to a voter that accepted a later epoch; a new election starts instead', () => {
    const driver = electLeader();
    driver.connectLearner(20, 2, 1);
    driver.durable();
    assert.deepEqual(driver.connectLearner(30, 3, 7), [
      'close 20: server 3 has promised epoch 7',
      'close 30: server 3 has promised epoch 7',
      ...electionOutputs(2),
    ]);
  });
});

describe('ACKEPOCH', () => {
  it('from a quorum completes discovery: the epoch is logged and the learner synchronized', () => {
    const driver = electLeader();
    driver.connectLearner(20, 2, 1);
    driver.durable();
    assert.deepEqual(driver.ackEpoch(20, 1, '1.6'), [
      'append #2: epoch 2 from 1.6 (known committed: 0.0)',
      'send 20: DIFF 1.6',
      'send 20: NEWLEADER epoch 2',
    ]);
  });

  it('is awaited from a quorum, even after the leader has accepted the epoch', () => {
    const driver = electLeader({ participants: 5 });
    driver.connectLearner(20, 2, 1);
    driver.connectLearner(30, 3, 1);
    driver.durable();
    assert.deepEqual(driver.ackEpoch(20, 1, '1.6'), []);
  });

  it('with epoch -1 (the learner had already accepted this epoch) is not counted', () => {
    const driver = electLeader();
    driver.connectLearner(20, 2, 1);
    driver.durable();
    assert.deepEqual(driver.ackEpoch(20, -1, '1.6'), []);
  });

  it('with zxid -1 (no history) is not counted', () => {
    const driver = electLeader();
    driver.connectLearner(20, 2, 1);
    driver.durable();
    assert.deepEqual(driver.ackEpoch(20, 1, 'none'), []);
  });

  it('from an observer is not counted', () => {
    const driver = electLeader({ observers: 1 });
    driver.connectLearner(40, 4, 1, true);
    driver.connectLearner(20, 2, 1);
    driver.durable();
    assert.deepEqual(driver.ackEpoch(40, 1, '1.6'), []);
  });

  it('from a follower with a later epoch makes the leader give up', () => {
    const driver = electLeader();
    driver.connectLearner(20, 2, 1);
    driver.durable();
    const reason = 'server 2 has a more recent history';
    assert.deepEqual(driver.ackEpoch(20, 2, '1.1'), [`close 20: ${reason}`, ...electionOutputs(2)]);
  });

  it('from a follower with a later transaction makes the leader give up', () => {
    const driver = electLeader();
    driver.connectLearner(20, 2, 1);
    driver.durable();
    const reason = 'server 2 has a more recent history';
    assert.deepEqual(driver.ackEpoch(20, 1, '1.7'), [`close 20: ${reason}`, ...electionOutputs(2)]);
  });

  it('from an observer with a more recent history does not make the leader give up', () => {
    // It may have joined an epoch that no quorum joined. Only quorums of voters decide what is
    // committed, so giving up would let an observer block every election for no reason.
    const driver = electLeader({ observers: 1 });
    driver.connectLearner(40, 4, 1, true);
    driver.connectLearner(20, 2, 1);
    driver.durable();
    assert.deepEqual(driver.ackEpoch(40, 9, '1.9'), []);
    assert.deepEqual(driver.ackEpoch(20, 1, '1.6'), [
      'append #2: epoch 2 from 1.6 (known committed: 0.0)',
      'send 40: TRUNC 1.6',
      'send 40: NEWLEADER epoch 2',
      'send 20: DIFF 1.6',
      'send 20: NEWLEADER epoch 2',
    ]);
  });

  it('after discovery is not checked for a newer history; the learner is truncated', () => {
    const driver = electLeader();
    driver.connectLearner(20, 2, 1);
    driver.connectLearner(30, 3, 1);
    driver.durable();
    driver.ackEpoch(20, 1, '1.6');
    assert.deepEqual(driver.ackEpoch(30, 1, '1.9'), [
      'send 30: TRUNC 1.6',
      'send 30: NEWLEADER epoch 2',
    ]);
  });
});

describe('discovery is abandoned', () => {
  it('after initLimit without FOLLOWERINFO from a quorum', () => {
    const driver = electLeader();
    // These voters count as ZooKeeper servers, so the pauses between questions double.
    const questions = electionOutputs(1).slice(1);
    for (let ms = 100; ms < 2000; ms += 100)
      assert.deepEqual(driver.advance(100), ms === 600 || ms === 1200 ? questions : []);
    assert.deepEqual(driver.advance(100), electionOutputs(2));
  });

  it('after initLimit without ACKEPOCH from a quorum', () => {
    const driver = electLeader();
    driver.connectLearner(20, 2, 1);
    driver.durable();
    driver.wait(2000);
    const reason = 'no quorum of learners within initLimit during discovery';
    assert.deepEqual(driver.advance(0), [`close 20: ${reason}`, ...electionOutputs(2)]);
  });

  it('and the next attempt uses a new epoch', () => {
    const driver = electLeader();
    driver.connectLearner(20, 2, 1);
    driver.durable();
    driver.wait(2000).advance(0);
    const votes = { leader: 1, zxid: driver.peer.history.last, peerEpoch: 1, electionEpoch: 2 };
    driver.receiveVote(2, votes);
    driver.receiveVote(3, votes);
    assert.deepEqual(driver.connectLearner(21, 2, 1), [
      'append #2: promise 3 (known committed: 0.0)',
    ]);
  });

  it('on a resign input', () => {
    const driver = electLeader();
    driver.connectLearner(20, 2, 1);
    const outputs = driver.step({ type: 'resign', reason: 'the disk is slow' });
    assert.deepEqual(outputs, ['close 20: the disk is slow', ...electionOutputs(2)]);
  });
});
