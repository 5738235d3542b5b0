/** Leadership transfer, follower side: see core/zab/learner/succession.ts. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { PeerState } from '../../../../node/core/zab/election/vote.ts';
import type { ZabMessage } from '../../../../node/core/zab/messages.ts';
import {
  LearnerDriver,
  leaderInfo,
  leaderMessage,
  newLeader,
} from '../../../helpers/zab/zab-driver.ts';
import { parseZxid } from '../../../helpers/zab/zab-text.ts';

describe('during a leadership transfer, a follower', () => {
  function announceSuccessor(sid: number): LearnerDriver {
    const driver = new LearnerDriver({ log: '1.1-6', sid: 1, committed: '1.6' });
    driver.startServing(2);
    assert.deepEqual(driver.receive({ type: 'successor', sid, epoch: 3 }), [
      'append #3: promise 3 (known committed: 1.6)',
    ]);
    return driver;
  }

  const succeed = (zxid: string): ZabMessage => ({ type: 'succeed', zxid: parseZxid(zxid) });

  it('leads if it is the successor, and admits learners that connected early', () => {
    const driver = announceSuccessor(1);
    assert.deepEqual(driver.durable(), ['send 5: ACK 3.0']);
    assert.deepEqual(driver.connectLearner(30, 3, 3), []);
    assert.deepEqual(driver.receive(succeed('1.6')), [
      'close 5: leader 2 transferred leadership',
      'role: looking',
      'role: leading, leader 1, epoch 3',
      'append #4: epoch 3 from 1.6 (known committed: 1.6)',
      'send 30: LEADERINFO epoch 3',
      'send 30: DIFF 1.6',
      'send 30: NEWLEADER epoch 3',
      'send 30: UPTODATE',
    ]);
    assert.deepEqual(driver.ackEpoch(30, -1, '1.6'), []);
    assert.ok(driver.propose('3.1').includes('send 30: PROPOSAL 3.1'));
    driver.durable();
    assert.deepEqual(driver.ack(30, '3.1'), [], 'it counts only after its ACK of NEWLEADER');
    assert.deepEqual(driver.ack(30, '3.0'), ['send 30: COMMIT 3.1', 'apply 3.1']);
  });

  it('as the successor, waits for the ACKEPOCH of a learner that connects later', () => {
    const driver = announceSuccessor(1);
    driver.durable();
    driver.receive(succeed('1.6'));
    assert.deepEqual(driver.connectLearner(30, 3, 3), ['send 30: LEADERINFO epoch 3']);
    assert.equal(driver.ackEpoch(30, -1, '1.4')[0], 'send 30: DIFF 1.6');
  });

  it('as the successor, steps down if no follower joins within the grace period', () => {
    const driver = announceSuccessor(1);
    driver.durable();
    driver.receive(succeed('1.6'));
    driver.connectLearner(30, 3, 3);
    driver.ackEpoch(30, -1, '1.6');
    let elapsedMs = 0;
    for (; driver.peer.isServing; elapsedMs += 50) driver.advance(50);
    assert.ok(elapsedMs >= 600 && elapsedMs <= 1600, `${elapsedMs}`);
  });

  it('follows the successor over the link that it opened in advance', () => {
    const driver = announceSuccessor(3);
    assert.deepEqual(driver.durable(), ['dial 3, attempt 2']);
    assert.deepEqual(driver.step({ type: 'linkUp', attempt: 2, link: 6 }), [
      'send 6: FOLLOWERINFO sid 1, accepted epoch 3',
      'send 5: ACK 3.0',
    ]);
    // The successor received SUCCEED first.
    const earlyMessages = [
      leaderInfo(3),
      leaderMessage('DIFF 1.6'),
      newLeader(3),
      leaderMessage('PROPOSAL 3.1'),
    ];
    for (const message of earlyMessages) assert.deepEqual(driver.message(6, message), []);
    assert.deepEqual(driver.receive(succeed('1.6')), [
      'close 5: leader 2 transferred leadership',
      'role: looking',
      'send 6: ACKEPOCH current epoch -1, last 1.6',
      'append #4: epoch 3 from 1.6 (known committed: 1.6)',
      'append #5: 3.1 (known committed: 1.6)',
    ]);
    assert.deepEqual(driver.message(6, { type: 'upToDate' }), []);
    assert.deepEqual(driver.durable(4), [
      'send 6: ACK 3.0',
      'send 6: ACK 3.0',
      'role: following, leader 3, epoch 3',
    ]);
    assert.deepEqual(driver.durable(5), ['send 6: ACK 3.1']);
  });

  it('detects a hung successor sooner than a hung elected leader', () => {
    const config = { heartbeatMs: 50, initLimitTicks: 100 };
    const driver = new LearnerDriver({ log: '1.1-6', committed: '1.6', config });
    driver.startServing(2);
    driver.receive({ type: 'successor', sid: 3, epoch: 3 });
    driver.durable();
    driver.step({ type: 'linkUp', attempt: 2, link: 6 });
    driver.receive(succeed('1.6'));
    assert.equal(driver.peer.leaderSid, 3);
    for (let i = 0; i < 13; i += 1) driver.advance(50);
    assert.equal(driver.peer.state, PeerState.looking);
  });

  it('closes the link to a successor that sends too much data early', () => {
    const driver = announceSuccessor(3);
    driver.durable();
    driver.step({ type: 'linkUp', attempt: 2, link: 6 });
    const txn = new Uint8Array(600_000);
    const proposal: ZabMessage = { type: 'proposal', zxid: parseZxid('3.1'), txn };
    assert.deepEqual(driver.message(6, proposal), []);
    const reason = 'the successor sent too much data before the transfer completed';
    assert.deepEqual(driver.message(6, proposal), [`close 6: ${reason}`]);
    assert.equal(driver.receive(succeed('1.6')).at(-1), 'dial 3, attempt 3');
  });

  it('does not report that it is ready if dialing the successor fails', () => {
    const driver = announceSuccessor(3);
    driver.durable();
    const dialFailure = { type: 'dialFailed', attempt: 2, reason: 'refused' } as const;
    assert.deepEqual(driver.step(dialFailure), []);
    assert.equal(driver.receive(succeed('1.6')).at(-1), 'dial 3, attempt 3');
  });

  it('starts an election if it is behind', () => {
    const driver = announceSuccessor(1);
    driver.durable();
    driver.receive(leaderMessage('PROPOSAL 2.1'));
    const outputs = driver.receive(succeed('2.1'));
    assert.ok(outputs.includes('notify 2: LOOKING votes for 1 at 2.1 of epoch 2, round 2'));
  });

  it('finds the successor if SUCCEED is lost', () => {
    const driver = announceSuccessor(3);
    driver.durable();
    driver.step({ type: 'linkDown', link: 5, reason: 'reset' });
    const successorVote = { state: PeerState.leading, leader: 3, zxid: driver.peer.history.last };
    driver.receiveVote(3, { ...successorVote, peerEpoch: 2 });
    assert.equal(driver.peer.state, PeerState.looking, 'the successor leads another epoch');
    assert.deepEqual(driver.receiveVote(3, { ...successorVote, peerEpoch: 3 }), [
      'dial 3, attempt 3',
    ]);
    assert.equal(driver.peer.leaderSid, 3);
  });

  it('does not lead an epoch that another peer has established in the meantime', () => {
    const driver = announceSuccessor(1);
    driver.durable();
    // Its leader fails, and a quorum that never received SUCCESSOR establishes epoch 3 under peer
    // 2.
    driver.step({ type: 'linkDown', link: 5, reason: 'reset' });
    driver.follow();
    driver.connect(2);
    driver.receive(leaderInfo(3), leaderMessage('DIFF 1.6'), newLeader(3));
    driver.durable();
    driver.receive({ type: 'upToDate' });
    assert.equal(driver.peer.epoch, 3);
    // That leader also transfers leadership, but this peer joined too late to receive SUCCESSOR.
    driver.receive(succeed('1.6'));
    assert.equal(driver.peer.state, PeerState.looking);
  });

  it('does not promise an epoch again', () => {
    const driver = announceSuccessor(1);
    assert.deepEqual(driver.receive({ type: 'successor', sid: 3, epoch: 3 }), []);
  });

  it('starts an election if the successor turns out to be LOOKING', () => {
    const driver = announceSuccessor(3);
    driver.durable();
    driver.step({ type: 'linkUp', attempt: 2, link: 6 });
    driver.receive(succeed('1.6'));
    const successorVote = { leader: 3, zxid: driver.peer.history.last, peerEpoch: 2 };
    assert.deepEqual(driver.receiveVote(3, { ...successorVote, electionEpoch: 1 }).length, 1);
    assert.ok(
      driver.receiveVote(3, { ...successorVote, electionEpoch: 2 }).includes('role: looking'),
    );
  });
});
