/** Fast leader election, one input at a time: the votes, their recipients, and the decision. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import {
  isGreaterVote,
  isMoreRecent,
  NO_VOTE,
  PeerState,
} from '../../../../node/core/zab/election/vote.ts';
import { PeerDriver } from '../../../helpers/zab/zab-driver.ts';
import { parseZxid } from '../../../helpers/zab/zab-text.ts';

const OWN_VOTE = 'LOOKING votes for 1 at 1.6 of epoch 1, round 1';

/** Peer 1 of three with zxid 1.6, looking in round 1. */
function startLooking(participants = 3): PeerDriver {
  const driver = new PeerDriver({ participants, log: '1.1-6' });
  driver.start();
  return driver;
}

const betterVote = { leader: 3, zxid: parseZxid('1.7'), peerEpoch: 1 };
const worseVote = { leader: 2, zxid: parseZxid('1.5'), peerEpoch: 1 };
const sameVote = { leader: 1, zxid: parseZxid('1.6'), peerEpoch: 1 };

describe('the order of votes', () => {
  it('is by epoch, then zxid, then sid', () => {
    const votes = [
      { peerEpoch: 1, zxid: 5, leader: 1 },
      { peerEpoch: 1, zxid: 5, leader: 2 },
      { peerEpoch: 1, zxid: 6, leader: 1 },
      { peerEpoch: 2, zxid: 1, leader: 1 },
    ];
    for (const [i, a] of votes.entries()) {
      for (const [j, b] of votes.entries()) assert.equal(isGreaterVote(a, b), i > j, `${i} ${j}`);
    }
  });

  it('puts currentEpoch before the zxid when histories are compared', () => {
    const summary = (currentEpoch: number, last: string) => ({
      currentEpoch,
      lastZxid: parseZxid(last),
    });
    assert.equal(isMoreRecent(summary(6, '4.50'), summary(5, '5.100')), true);
    assert.equal(isMoreRecent(summary(5, '5.100'), summary(6, '4.50')), false);
    assert.equal(isMoreRecent(summary(5, '5.2'), summary(5, '5.1')), true);
    assert.equal(isMoreRecent(summary(5, '5.1'), summary(5, '5.1')), false);
    // The start of an epoch that both have joined is not more recent than the leader.
    assert.equal(isMoreRecent(summary(5, '5.0'), summary(5, '4.9')), false);
    assert.equal(isMoreRecent(summary(6, '6.0'), summary(5, '5.9')), true);
  });
});

describe('a peer that enters LOOKING', () => {
  it('votes for itself and notifies every other participant', () => {
    const driver = new PeerDriver({ log: '1.1-6' });
    assert.deepEqual(driver.start(), [
      'role: looking',
      `notify 2: ${OWN_VOTE}`,
      `notify 3: ${OWN_VOTE}`,
    ]);
  });

  it('votes with currentEpoch, regardless of the epoch of its last transaction', () => {
    const driver = new PeerDriver({ log: '1.1-6', currentEpoch: 4 });
    const text = 'LOOKING votes for 1 at 1.6 of epoch 4, round 1';
    assert.deepEqual(driver.start(), ['role: looking', `notify 2: ${text}`, `notify 3: ${text}`]);
  });

  it('votes for nobody as an observer', () => {
    const driver = new PeerDriver({ sid: 4, observers: 1 });
    assert.deepEqual(driver.start(), [
      'role: looking',
      'notify 1: LOOKING votes for nobody, round 1',
      'notify 2: LOOKING votes for nobody, round 1',
      'notify 3: LOOKING votes for nobody, round 1',
    ]);
  });

  it('leads immediately if it is a quorum by itself', () => {
    const driver = new PeerDriver({ participants: 1, log: '1.1-6' });
    assert.deepEqual(driver.start(), [
      'role: looking',
      'append #1: promise 2 (known committed: 0.0)',
    ]);
    assert.equal(driver.peer.state, PeerState.leading);
  });

  it('resends its vote after 200 ms, then with exponential backoff up to the limit', () => {
    const driver = startLooking();
    const resendTimesMs: number[] = [];
    while (driver.nowMs < 9000) {
      const outputs = driver.advance(driver.peer.deadlineMs - driver.nowMs);
      assert.deepEqual(outputs, [`notify 2: ${OWN_VOTE}`, `notify 3: ${OWN_VOTE}`]);
      resendTimesMs.push(driver.nowMs);
    }
    assert.deepEqual(resendTimesMs, [1200, 1600, 2400, 4000, 6000, 8000, 10000]);
  });
});

describe('a vote from another LOOKING peer', () => {
  it('is adopted and broadcast if it is better', () => {
    const driver = startLooking(5);
    const text = 'LOOKING votes for 3 at 1.7 of epoch 1, round 1';
    assert.deepEqual(
      driver.receiveVote(3, betterVote),
      [2, 3, 4, 5].map((to) => `notify ${to}: ${text}`),
    );
  });

  it("is answered once with this peer's vote if it is worse", () => {
    // The sender may have just entered LOOKING and missed the earlier vote.
    const driver = startLooking();
    assert.deepEqual(driver.receiveVote(2, worseVote), [`notify 2: ${OWN_VOTE}`]);
    assert.deepEqual(driver.receiveVote(2, worseVote), []);
  });

  it('is not answered if it is for the same candidate', () => {
    assert.deepEqual(startLooking().receiveVote(2, sameVote), []);
  });

  it('is ignored if its zxid is -1, which marks a peer without a vote', () => {
    assert.deepEqual(
      startLooking().receiveVote(3, { ...betterVote, zxid: -1, electionEpoch: 9 }),
      [],
    );
  });

  it('is answered but not counted if it is from an earlier round', () => {
    const driver = startLooking();
    driver.receiveVote(2, { ...worseVote, electionEpoch: 5 });
    const response = 'notify 3: LOOKING votes for 1 at 1.6 of epoch 1, round 5';
    assert.deepEqual(driver.receiveVote(3, sameVote), [response]);
    assert.equal(driver.peer.deadlineMs, 1200, 'no quorum is pending');
  });

  it('clears the received votes if it is from a later round', () => {
    const driver = startLooking();
    driver.receiveVote(3, betterVote);
    // The old round's best vote is discarded, so this peer's 1.6 beats 1.5.
    const ownVote = 'LOOKING votes for 1 at 1.6 of epoch 1, round 2';
    assert.deepEqual(driver.receiveVote(2, { ...worseVote, electionEpoch: 2 }), [
      `notify 2: ${ownVote}`,
      `notify 3: ${ownVote}`,
    ]);
    assert.equal(driver.peer.state, PeerState.looking);
  });

  it('is ignored if its candidate is not a participant', () => {
    const driver = new PeerDriver({ observers: 1, log: '1.1-6' });
    driver.start();
    assert.deepEqual(driver.receiveVote(2, { ...betterVote, leader: 4 }), []);
  });

  it('is answered but never counted if it is from an observer', () => {
    const driver = new PeerDriver({ observers: 2, log: '1.1-6' });
    driver.start();
    assert.deepEqual(driver.receiveVote(4, { ...NO_VOTE, electionEpoch: 9 }), [
      `notify 4: ${OWN_VOTE}`,
    ]);
    assert.deepEqual(driver.receiveVote(5, sameVote), [`notify 5: ${OWN_VOTE}`]);
    assert.equal(driver.peer.deadlineMs, 1200, 'two observers and this peer are not a quorum');
  });

  it('is answered with a rate limit if it is from an unknown server', () => {
    const driver = startLooking();
    assert.deepEqual(driver.receiveVote(9, worseVote), [`notify 9: ${OWN_VOTE}`]);
    // An unknown server that considers this peer a participant responds to the response.
    assert.deepEqual(driver.wait(5).receiveVote(9, worseVote), []);
    assert.deepEqual(driver.wait(195).receiveVote(9, worseVote), [`notify 9: ${OWN_VOTE}`]);
  });
});

describe('a quorum of equal votes', () => {
  it('becomes final after 200 ms', () => {
    const driver = startLooking(5);
    assert.deepEqual(driver.receiveVote(2, sameVote), []);
    assert.deepEqual(driver.receiveVote(3, sameVote), []);
    assert.equal(driver.peer.deadlineMs, 1200);
    assert.deepEqual(driver.advance(199), []);
    driver.advance(1);
    assert.equal(driver.peer.state, PeerState.leading);
  });

  it('is overridden by a better vote within that time', () => {
    const driver = startLooking(5);
    driver.receiveVote(2, sameVote);
    driver.receiveVote(3, sameVote);
    driver.wait(100).receiveVote(4, { ...betterVote, leader: 4 });
    driver.advance(100);
    assert.equal(driver.peer.state, PeerState.looking);
    assert.equal(driver.peer.deadlineMs, 1600, 'only the resend is due');
  });

  it('is final immediately when all participants agree', () => {
    const driver = startLooking();
    driver.receiveVote(2, sameVote);
    assert.deepEqual(driver.receiveVote(3, sameVote), []);
    assert.equal(driver.peer.state, PeerState.leading);
  });

  it('makes a follower dial the peer it has elected', () => {
    const driver = startLooking();
    driver.receiveVote(3, betterVote);
    assert.deepEqual(driver.receiveVote(2, betterVote), ['dial 3, attempt 1']);
    assert.equal(driver.peer.state, PeerState.following);
  });
});

describe('a participant whose connection is lost', () => {
  const disconnect = (driver: PeerDriver, sid: number): string[] =>
    driver.step({ type: 'electionLink', sid, isUp: false });

  it('is not waited for once all others have agreed', () => {
    const driver = startLooking();
    driver.receiveVote(2, sameVote);
    assert.equal(driver.peer.state, PeerState.looking);
    disconnect(driver, 3);
    assert.equal(driver.peer.state, PeerState.leading);
  });

  it('is not waited for if it disconnected before the vote', () => {
    const driver = startLooking();
    disconnect(driver, 3);
    assert.equal(driver.peer.state, PeerState.looking);
    driver.receiveVote(2, sameVote);
    assert.equal(driver.peer.state, PeerState.leading);
  });

  it('is waited for again once it reconnects or sends a vote', () => {
    const reconnected = startLooking();
    disconnect(reconnected, 3);
    reconnected.step({ type: 'electionLink', sid: 3, isUp: true });
    reconnected.receiveVote(2, sameVote);
    assert.equal(reconnected.peer.state, PeerState.looking);
    const voted = startLooking();
    disconnect(voted, 3);
    voted.receiveVote(3, worseVote);
    voted.receiveVote(2, sameVote);
    assert.equal(voted.peer.state, PeerState.looking);
  });

  it('does not count toward a quorum', () => {
    const driver = startLooking(5);
    for (const sid of [3, 4, 5]) disconnect(driver, sid);
    driver.receiveVote(2, sameVote);
    assert.equal(driver.peer.state, PeerState.looking);
  });
});

describe('votes of peers that have a leader', () => {
  const leaderVote = { leader: 3, zxid: parseZxid('1.2'), peerEpoch: 7, electionEpoch: 4 };
  const following = { ...leaderVote, state: PeerState.following };
  const leading = { ...leaderVote, state: PeerState.leading };

  it('are adopted when a quorum and the leader itself confirm them', () => {
    const driver = startLooking();
    assert.deepEqual(driver.receiveVote(2, following), []);
    assert.deepEqual(driver.receiveVote(3, leading), ['dial 3, attempt 1']);
  });

  it('are not adopted until the leader reports that it leads', () => {
    const driver = startLooking(5);
    assert.deepEqual(driver.receiveVote(2, following), []);
    assert.deepEqual(driver.receiveVote(4, following), []);
    assert.deepEqual(driver.receiveVote(5, following), []);
    assert.equal(driver.peer.state, PeerState.looking);
  });

  it('need not agree on zxid and round, which differ within one ensemble', () => {
    const driver = startLooking();
    driver.receiveVote(2, { ...following, zxid: parseZxid('1.1'), electionEpoch: 2 });
    assert.deepEqual(driver.receiveVote(3, leading), ['dial 3, attempt 1']);
  });

  it('need the same epoch', () => {
    const driver = startLooking();
    driver.receiveVote(2, { ...following, peerEpoch: 6 });
    assert.deepEqual(driver.receiveVote(3, leading), []);
    assert.equal(driver.peer.state, PeerState.looking);
  });

  it('need only the same leader if one has notification version 0', () => {
    const driver = startLooking();
    driver.receiveVote(2, { ...following, peerEpoch: 0, version: 0 });
    assert.deepEqual(driver.receiveVote(3, leading), ['dial 3, attempt 1']);
  });

  it('never make a quorum if they come from observers', () => {
    const driver = new PeerDriver({ observers: 2, log: '1.1-6' });
    driver.start();
    driver.receiveVote(4, { ...following, state: PeerState.observing });
    driver.receiveVote(5, following);
    assert.deepEqual(driver.receiveVote(3, leading), []);
    assert.equal(driver.peer.state, PeerState.looking);
  });

  it('that name this peer as leader count only in its current round', () => {
    const stale = { ...sameVote, state: PeerState.following, electionEpoch: 4 };
    const driver = startLooking();
    driver.receiveVote(2, stale);
    driver.receiveVote(3, stale);
    assert.equal(driver.peer.state, PeerState.looking);
  });

  it('are not mixed with votes of LOOKING peers (ZOOKEEPER-3537)', () => {
    const driver = startLooking(5);
    const firstRoundVote = { ...betterVote, electionEpoch: 1 };
    driver.receiveVote(4, firstRoundVote);
    // A later round: the votes from the first round no longer count.
    driver.receiveVote(2, { ...worseVote, electionEpoch: 5 });
    driver.receiveVote(5, { ...firstRoundVote, state: PeerState.following });
    driver.receiveVote(3, { ...firstRoundVote, state: PeerState.leading });
    assert.equal(driver.peer.state, PeerState.looking, '4 has not reported that it follows');
    driver.receiveVote(4, { ...firstRoundVote, state: PeerState.following });
    assert.equal(driver.peer.state, PeerState.following);
  });
});

describe('a peer that has a leader', () => {
  function startFollower(sid = 1, observers = 0): PeerDriver {
    const driver = new PeerDriver({ sid, observers, log: '1.1-6' });
    driver.start();
    for (const from of [2, 3]) {
      const state = from === 3 ? PeerState.leading : PeerState.following;
      driver.receiveVote(from, { ...betterVote, state });
    }
    assert.notEqual(driver.peer.state, PeerState.looking);
    return driver;
  }

  it('reports the leader to a LOOKING peer', () => {
    assert.deepEqual(startFollower().receiveVote(2, { ...worseVote, electionEpoch: 9 }), [
      'notify 2: FOLLOWING votes for 3 at 1.7 of epoch 1, round 1',
    ]);
  });

  it('does not answer another peer that has a leader', () => {
    assert.deepEqual(
      startFollower().receiveVote(2, { ...betterVote, state: PeerState.following }),
      [],
    );
  });

  it('gets no answer from a LOOKING peer if it is an observer', () => {
    const driver = new PeerDriver({ observers: 1, log: '1.1-6' });
    driver.start();
    // An observer that has found the leader responds to a peer that is still LOOKING. Answering
    // that response would loop at network speed until this peer finds the leader too.
    assert.deepEqual(driver.receiveVote(4, { ...betterVote, state: PeerState.observing }), []);
  });

  it('does not answer if it is an observer, whose vote is never counted', () => {
    assert.deepEqual(startFollower(4, 1).receiveVote(2, { ...worseVote, electionEpoch: 9 }), []);
  });
});

describe('a LOOKING observer', () => {
  it('does not answer votes from earlier rounds, which would loop forever', () => {
    const driver = new PeerDriver({ sid: 4, observers: 1 });
    driver.start();
    driver.receiveVote(1, { ...sameVote, electionEpoch: 9 });
    assert.deepEqual(driver.receiveVote(2, worseVote), []);
  });

  it('polls at least every two seconds, because it is not notified of a new leader', () => {
    const driver = new PeerDriver({ sid: 4, observers: 1 });
    driver.start();
    for (let seconds = 0; seconds < 30; seconds += 1) driver.advance(1000);
    assert.ok(driver.peer.deadlineMs <= driver.nowMs + 2000);
  });

  it('follows the leader that a quorum of participants elects', () => {
    const driver = new PeerDriver({ sid: 4, observers: 1 });
    driver.start();
    const text = 'LOOKING votes for 3 at 1.7 of epoch 1, round 1';
    assert.deepEqual(
      driver.receiveVote(2, betterVote),
      [1, 2, 3].map((to) => `notify ${to}: ${text}`),
    );
    assert.deepEqual(driver.receiveVote(3, betterVote), []);
    assert.deepEqual(driver.advance(200), ['dial 3, attempt 1']);
    assert.equal(driver.peer.state, PeerState.observing);
  });
});
