/** Leadership transfer, leader side. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { NO_VOTE, PeerState } from '../../../../node/core/zab/election/vote.ts';
import type { Trailer } from '../../../../node/core/zab/messages.ts';
import { type DriverOptions, LearnerDriver, PeerDriver } from '../../../helpers/zab/zab-driver.ts';

const REASON = 'leadership transfer: shutdown';

function startLeader(options: DriverOptions = {}): PeerDriver {
  const driver = new PeerDriver({ log: '1.1-6', ...options });
  driver.establish();
  return driver;
}

function transfer(driver: PeerDriver, durationMs = 5000): string[] {
  return driver.step({
    type: 'transferLeadership',
    cause: 'request',
    reason: 'shutdown',
    untilMs: driver.nowMs + durationMs,
  });
}

const LAST_PROPOSAL = 'no more proposals';

/** The outputs of entering LOOKING without being a candidate. */
const electionOutputs = (...links: number[]): string[] => [
  ...links.map((link) => `close ${link}: ${REASON}`),
  'role: looking',
  'notify 2: LOOKING votes for nobody, round 2',
  'notify 3: LOOKING votes for nobody, round 2',
];

describe('a leadership transfer by election', () => {
  it('starts immediately if a follower has everything', () => {
    assert.deepEqual(transfer(startLeader()), [LAST_PROPOSAL, ...electionOutputs(20)]);
  });

  it('waits until all proposals are committed and a follower has them', () => {
    const driver = startLeader();
    driver.propose('2.1');
    assert.deepEqual(transfer(driver), [LAST_PROPOSAL]);
    driver.durable();
    assert.deepEqual(driver.ack(20, '2.1'), [
      'send 20: COMMIT 2.1',
      'apply 2.1',
      ...electionOutputs(20),
    ]);
  });

  it("also completes if the leader's own write finishes last", () => {
    const driver = startLeader();
    driver.propose('2.1');
    transfer(driver);
    driver.ack(20, '2.1');
    const outputs = [...driver.durable(), ...driver.advance(100)];
    assert.deepEqual(outputs.slice(-3), electionOutputs());
    assert.ok(outputs.includes('apply 2.1'));
  });

  it('waits for a follower that lacks the last transaction', () => {
    const driver = startLeader();
    driver.joinLearner(30, 3, driver.peer.history.last);
    driver.propose('2.1');
    driver.durable();
    driver.ack(20, '2.1');
    driver.step({ type: 'linkDown', link: 20, reason: 'reset' });
    assert.deepEqual(transfer(driver), [LAST_PROPOSAL]);
    assert.deepEqual(driver.ack(30, '2.1'), electionOutputs(30));
  });

  it('does not count an observer', () => {
    const driver = startLeader({ observers: 1 });
    driver.joinLearner(40, 4, driver.peer.history.last, true);
    driver.step({ type: 'linkDown', link: 20, reason: 'reset' });
    assert.deepEqual(transfer(driver), [LAST_PROPOSAL]);
  });

  it('starts after one second in any case', () => {
    const driver = startLeader();
    driver.propose('2.1');
    transfer(driver);
    assert.ok(driver.peer.deadlineMs <= driver.nowMs + 1000);
    driver.advance(999);
    assert.equal(driver.peer.isServing, true);
    assert.equal(driver.advance(1).at(-3), 'role: looking');
  });
});

describe('a leadership transfer to a successor', () => {
  const SUPPORTS_TRANSFER: Trailer = { supportsTransfer: true };

  /** A leader that has sent SUCCESSOR to peer 2 on link 20. */
  function announceSuccessor(): PeerDriver {
    const driver = new PeerDriver({ log: '1.1-6' });
    driver.establish(SUPPORTS_TRANSFER);
    assert.deepEqual(transfer(driver), [
      'append #3: promise 3 (known committed: 1.6)',
      'send 20: SUCCESSOR 2 in epoch 3',
    ]);
    return driver;
  }

  const completeDial = (driver: PeerDriver): string[] =>
    driver.step({ type: 'linkUp', attempt: 1, link: 6 });

  it('completes when a quorum has promised the epoch and everything is committed', () => {
    const driver = announceSuccessor();
    driver.propose('2.1');
    assert.deepEqual(driver.durable(3), ['dial 2, attempt 1']);
    completeDial(driver);
    assert.deepEqual(driver.ack(20, '2.0'), [], 'that was the ACK of UPTODATE');
    assert.deepEqual(driver.ack(20, '3.0'), [LAST_PROPOSAL]);
    driver.durable();
    assert.deepEqual(driver.ack(20, '2.1'), [
      'send 20: COMMIT 2.1',
      'apply 2.1',
      'send 20: SUCCEED 2.1',
      'role: looking',
    ]);
    assert.equal(driver.peer.leaderSid, 2);
  });

  it("waits for the leader's own durable promise and its link to the successor", () => {
    const driver = announceSuccessor();
    assert.deepEqual(driver.ack(20, '3.0'), []);
    assert.deepEqual(driver.durable(3), ['dial 2, attempt 1']);
    assert.deepEqual(completeDial(driver).slice(1), [
      LAST_PROPOSAL,
      'send 20: SUCCEED 1.6',
      'role: looking',
    ]);
    // The link lets this peer detect a hung successor quickly.
    for (let i = 0; i < 21; i += 1) driver.advance(50);
    assert.equal(driver.peer.state, PeerState.looking);
  });

  it('falls back to an election if dialing the successor fails', () => {
    const driver = announceSuccessor();
    driver.ack(20, '3.0');
    driver.durable(3);
    const outputs = driver.step({ type: 'dialFailed', attempt: 1, reason: 'refused' });
    outputs.push(...driver.advance(250));
    assert.doesNotMatch(outputs.join(), /SUCCEED/);
    assert.equal(driver.peer.leaderSid, -1);
  });

  it('drops proposals in its final phase', () => {
    const driver = announceSuccessor();
    driver.propose('2.1');
    driver.durable(3);
    completeDial(driver);
    driver.ack(20, '3.0');
    assert.deepEqual(driver.propose('2.2'), []);
  });

  it('falls back to an election if the promises do not arrive', () => {
    const driver = announceSuccessor();
    driver.durable(3);
    driver.propose('2.1');
    assert.ok(driver.peer.deadlineMs <= driver.nowMs + 250);
    driver.advance(249);
    assert.equal(driver.peer.isServing, true);
    assert.ok(driver.advance(1).includes(LAST_PROPOSAL));
    driver.durable();
    assert.ok(driver.ack(20, '2.1').includes('notify 3: LOOKING votes for nobody, round 2'));
  });

  it('does not count a promise that a follower made before it reconnected', () => {
    const driver = new PeerDriver({ log: '1.1-6', participants: 5 });
    driver.elect();
    for (const sid of [2, 3, 4]) driver.connectLearner(sid * 10, sid, 1, false, SUPPORTS_TRANSFER);
    driver.durable();
    for (const link of [20, 30, 40]) driver.ackEpoch(link, 1, '1.6');
    driver.durable();
    for (const link of [20, 30, 40]) driver.ack(link, '2.0');
    transfer(driver);
    driver.durable(3);
    completeDial(driver);
    for (const link of [20, 30]) driver.ack(link, '3.0');
    // Peer 3 returns with a new disk: it has forgotten its promise and could repeat it to anyone.
    driver.step({ type: 'linkDown', link: 30, reason: 'reset' });
    driver.connectLearner(31, 3, 0, false, { ...SUPPORTS_TRANSFER, hasVote: false });
    driver.ackEpoch(31, -1, '0.0');
    driver.ack(31, '2.0');
    driver.propose('2.1');
    driver.durable();
    for (const link of [20, 40, 31]) driver.ack(link, '2.1');
    assert.ok(driver.advance(250).includes('notify 3: LOOKING votes for nobody, round 2'));
  });

  it('falls back to an election if the successor disconnects', () => {
    const driver = announceSuccessor();
    driver.joinLearner(30, 3, driver.peer.history.last);
    driver.durable(3);
    driver.step({ type: 'linkDown', link: 20, reason: 'reset' });
    assert.ok(driver.advance(250).includes('notify 2: LOOKING votes for nobody, round 2'));
  });
});

describe('a peer that has transferred leadership', () => {
  it('votes for others', () => {
    const driver = startLeader();
    transfer(driver);
    const otherVote = { leader: 3, zxid: driver.peer.history.last, peerEpoch: 2, electionEpoch: 2 };
    driver.receiveVote(2, otherVote);
    driver.receiveVote(3, otherVote);
    assert.equal(driver.peer.state, PeerState.following);
    assert.equal(driver.peer.leaderSid, 3);
  });

  it('moves a restarted candidate up to its election round by voting for it', () => {
    const driver = startLeader();
    transfer(driver);
    const zxid = driver.peer.history.last;
    // Peer 3 has restarted and lost its round, and peer 2 is offline.
    const outputs = driver.receiveVote(3, { leader: 3, zxid, peerEpoch: 2, electionEpoch: 1 });
    const text = 'LOOKING votes for 3 at 1.6 of epoch 2, round 2';
    assert.deepEqual(outputs, [`notify 2: ${text}`, `notify 3: ${text}`]);
    // A vote for peer 2 is not adopted, because it does not show that peer 2 is online.
    assert.deepEqual(driver.receiveVote(3, { leader: 2, zxid, peerEpoch: 2, electionEpoch: 1 }), [
      `notify 3: ${text}`,
    ]);
  });

  it('becomes a candidate again when a quorum repeatedly declines to lead', () => {
    const driver = startLeader();
    transfer(driver, 30_000);
    const declinedVote = { ...NO_VOTE, electionEpoch: 2 };
    assert.deepEqual(driver.receiveVote(3, declinedVote), []);
    const text = 'LOOKING votes for 1 at 1.6 of epoch 2, round 3';
    assert.deepEqual(driver.receiveVote(3, declinedVote), [
      'role: looking',
      `notify 2: ${text}`,
      `notify 3: ${text}`,
    ]);
  });

  it('keeps voting for a candidate even if others decline', () => {
    const driver = startLeader();
    transfer(driver, 30_000);
    const { last } = driver.peer.history;
    driver.receiveVote(2, { leader: 2, zxid: last, peerEpoch: 2, electionEpoch: 2 });
    const declinedVote = { ...NO_VOTE, electionEpoch: 2 };
    assert.deepEqual(
      [driver.receiveVote(3, declinedVote), driver.receiveVote(3, declinedVote)],
      [[], []],
    );
  });

  it('becomes a candidate again exactly at untilMs', () => {
    const driver = startLeader();
    transfer(driver, 5000);
    const untilMs = driver.nowMs + 5000;
    while (driver.nowMs < untilMs - 50) {
      assert.ok(driver.peer.deadlineMs <= untilMs);
      const outputs = driver.advance(50);
      assert.ok(
        outputs.every((output) => output.includes('votes for nobody')),
        `${outputs}`,
      );
    }
    assert.deepEqual(driver.advance(50), [
      'role: looking',
      'notify 2: LOOKING votes for 1 at 1.6 of epoch 2, round 3',
      'notify 3: LOOKING votes for 1 at 1.6 of epoch 2, round 3',
    ]);
  });
});

describe('a transfer request is ignored', () => {
  it('by the only participant', () => {
    const driver = new PeerDriver({ participants: 1 });
    driver.elect();
    driver.durable();
    driver.durable();
    assert.equal(driver.peer.isServing, true);
    assert.deepEqual(transfer(driver), []);
    assert.deepEqual(driver.advance(2000), []);
    assert.equal(driver.peer.isServing, true);
  });

  it('by a follower', () => {
    const driver = new LearnerDriver({ log: '1.1-6' });
    driver.startServing(2);
    assert.deepEqual(transfer(driver), []);
    assert.equal(driver.peer.isServing, true);
  });

  it('by a leader that is not established yet', () => {
    const driver = new PeerDriver({ log: '1.1-6' });
    driver.runDiscovery();
    assert.deepEqual(transfer(driver), []);
    assert.equal(driver.peer.state, PeerState.leading);
  });
});
