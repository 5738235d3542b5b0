/** A peer that lost its data (amnesia.ts): what it sends, what counts, how it regains its vote. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { PeerState } from '../../../../node/core/zab/election/vote.ts';
import {
  LearnerDriver,
  leaderInfo,
  leaderMessage,
  newLeader,
  PeerDriver,
} from '../../../helpers/zab/zab-driver.ts';
import { parseZxid } from '../../../helpers/zab/zab-text.ts';

const AMNESIAC = { hasVote: false };

describe('a peer without a vote', () => {
  it('neither votes nor adopts another vote', () => {
    const driver = new PeerDriver({ log: '1.1-2', hasVote: false });
    assert.deepEqual(driver.start(), [
      'role: looking',
      'notify 2: LOOKING votes for 1 at none of epoch 1, round 1',
      'notify 3: LOOKING votes for 1 at none of epoch 1, round 1',
    ]);
    const candidate = { leader: 3, zxid: parseZxid('1.9'), peerEpoch: 1 };
    assert.deepEqual(driver.receiveVote(3, candidate), []);
    assert.deepEqual(driver.receiveVote(2, candidate), []);
    assert.equal(driver.peer.state, PeerState.looking);
  });

  it('does not elect itself, even as the only participant', () => {
    const driver = new PeerDriver({ participants: 1, log: '1.1-2', hasVote: false });
    driver.start();
    driver.advance(10_000);
    assert.equal(driver.peer.state, PeerState.looking);
  });

  it('does not lead on votes cast before it lost its data', () => {
    const driver = new PeerDriver({ log: '1.1-2', hasVote: false });
    driver.start();
    const ownVote = { leader: 1, zxid: parseZxid('1.2'), peerEpoch: 1, state: PeerState.following };
    for (const sid of [2, 3]) driver.receiveVote(sid, ownVote);
    assert.equal(driver.peer.state, PeerState.looking);
  });

  it('sends an ACKEPOCH with epoch -1, which the leader does not count', () => {
    const driver = new LearnerDriver({ log: '1.1-2', hasVote: false });
    assert.deepEqual(driver.promiseEpoch(2), ['send 5: ACKEPOCH current epoch -1, last 1.2']);
  });

  it('sends ACKs once the others commit a proposal made after its UPTODATE', () => {
    const driver = new LearnerDriver({ log: '1.1-2', hasVote: false });
    driver.startServing(2);
    driver.receive(leaderMessage('PROPOSAL 2.1'));
    assert.deepEqual(driver.durable(), []);
    driver.receive(leaderMessage('PROPOSAL 2.2'));
    assert.deepEqual(driver.durable(), []);
    assert.deepEqual(driver.receive(leaderMessage('COMMIT 2.1')), [
      'apply 2.1',
      'append #5: vote (known committed: 2.1)',
    ]);
    assert.deepEqual(driver.receive(leaderMessage('COMMIT 2.2')), ['apply 2.2']);
    assert.deepEqual(driver.durable(5), ['send 5: ACK 2.1', 'send 5: ACK 2.2']);
    driver.receive(leaderMessage('PROPOSAL 2.3'));
    assert.deepEqual(driver.durable(), ['send 5: ACK 2.3']);
  });

  it('does not regain its vote from the COMMIT of an earlier proposal', () => {
    const driver = new LearnerDriver({ log: '1.1-2', hasVote: false });
    driver.promiseEpoch(2);
    driver.receive(
      { type: 'diff', zxid: parseZxid('1.2') },
      newLeader(2),
      leaderMessage('PROPOSAL 2.1'),
    );
    for (const token of [2, 3]) driver.durable(token);
    driver.receive({ type: 'upToDate' });
    assert.deepEqual(driver.receive(leaderMessage('COMMIT 2.1')), ['apply 2.1']);
    assert.equal(driver.peer.history.hasVote, false);
  });

  it('stays without a vote if it loses its leader before that COMMIT', () => {
    const driver = new LearnerDriver({ log: '1.1-2', hasVote: false });
    driver.startServing(2);
    driver.receive(leaderMessage('PROPOSAL 2.1'));
    driver.step({ type: 'linkDown', link: 5, reason: 'gone' });
    assert.equal(driver.peer.history.hasVote, false);
    assert.equal(driver.peer.state, PeerState.looking);
  });
});

describe('a peer whose disk lost acknowledged data', () => {
  const buildLeaderInfo = (acknowledged: string) => ({
    ...leaderInfo(2),
    acknowledged: parseZxid(acknowledged),
  });

  function handshake(acknowledged: string): string[] {
    const driver = new LearnerDriver({ log: '1.1-2' });
    driver.follow();
    driver.connect();
    return [...driver.receive(buildLeaderInfo(acknowledged)), ...driver.durable()];
  }

  it('gives up its vote before it accepts the new epoch', () => {
    const [first, ...others] = handshake('1.3');
    assert.equal(first, 'append #1: no vote (known committed: 0.0)');
    assert.doesNotMatch(others.join(), /promise|ACKEPOCH/);
    // The peer had joined this epoch and acknowledged its NEWLEADER.
    assert.equal(handshake('2.0')[0], 'append #1: no vote (known committed: 0.0)');
  });

  it('reports that it has no vote in its next FOLLOWERINFO', () => {
    const driver = new LearnerDriver({ log: '1.1-2' });
    driver.follow();
    driver.connect();
    driver.receive(buildLeaderInfo('1.3'));
    assert.equal(driver.peer.state, PeerState.looking);
    driver.follow();
    const outputs = driver.peer.step(driver.nowMs + 1000, { type: 'tick' });
    const dial = outputs.find(({ type }) => type === 'dial');
    assert.ok(dial?.type === 'dial');
    const [first] = driver.peer.step(driver.nowMs + 1000, { ...dial, type: 'linkUp', link: 6 });
    assert.ok(first?.type === 'send' && first.message.type === 'learnerInfo');
    assert.equal(first.message.hasVote, false);
  });

  it('is not confused with a peer that has all its data', () => {
    const promise = 'append #1: promise 2 (known committed: 0.0)';
    for (const acknowledged of ['1.2', '1.0']) assert.equal(handshake(acknowledged)[0], promise);
  });

  it('is told by the leader which committed zxid it had acknowledged', () => {
    const driver = new PeerDriver({ log: '1.1-2' });
    driver.establish();
    driver.propose('2.1');
    driver.durable();
    driver.ack(20, '2.1');
    driver.propose('2.2');
    driver.ack(20, '2.2');
    driver.step({ type: 'linkDown', link: 20, reason: 'gone' });
    // 2.2 was acknowledged but is not committed, so nothing depends on it.
    const message = { type: 'learnerInfo', sid: 2, acceptedEpoch: 2, isObserver: false } as const;
    driver.step({ type: 'linkAccepted', link: 21 });
    const outputs = driver.peer.step(driver.nowMs, {
      type: 'message',
      link: 21,
      message: { ...message, protocolVersion: 0x10000, configVersion: 0 },
    });
    const [response] = outputs.filter(({ type }) => type === 'send');
    assert.ok(response?.type === 'send' && response.message.type === 'leaderInfo');
    assert.equal(response.message.acknowledged, parseZxid('2.1'));
    driver.step({ type: 'resign', reason: 'asked' });
    assert.deepEqual([...driver.peer.history.entriesAfter(parseZxid('2.0'))].length, 2);
  });
});

describe('a leader', () => {
  it('does not establish an epoch with an amnesiac peer', () => {
    const driver = new PeerDriver({ log: '1.1-6' });
    driver.elect();
    assert.deepEqual(driver.connectLearner(20, 2, 0, false, AMNESIAC), []);
    assert.deepEqual(driver.connectLearner(30, 3, 1), [
      'append #1: promise 2 (known committed: 0.0)',
    ]);
  });

  it("does not count an amnesiac peer's ACK of NEWLEADER", () => {
    const driver = new PeerDriver({ log: '1.1-6' });
    driver.elect();
    driver.connectLearner(20, 2, 0, false, AMNESIAC);
    driver.connectLearner(30, 3, 1);
    driver.durable();
    driver.ackEpoch(30, 1, '1.6');
    driver.durable();
    driver.ackEpoch(20, -1, '0.0');
    driver.ack(20, '2.0');
    assert.equal(driver.peer.isServing, false);
    driver.ack(30, '2.0');
    assert.equal(driver.peer.isServing, true);
  });

  it('steps down when only an amnesiac peer is left', () => {
    const driver = new PeerDriver({ log: '1.1-6' });
    driver.establish();
    driver.connectLearner(30, 3, 0, false, AMNESIAC);
    driver.ackEpoch(30, -1, '0.0');
    driver.ack(30, '2.0');
    driver.step({ type: 'linkDown', link: 20, reason: 'gone' });
    for (let i = 0; i < 30; i += 1) {
      driver.advance(100);
      driver.step({ type: 'linkActive', link: 30 });
    }
    assert.equal(driver.peer.state, PeerState.looking);
  });
});

describe('the first start', () => {
  const emptyVote = { leader: 2, zxid: 0, peerEpoch: 0 };

  it('requires every participant, and gives each its vote', () => {
    const driver = new PeerDriver(AMNESIAC);
    driver.elect();
    assert.deepEqual(driver.connectLearner(20, 2, 0, false, AMNESIAC), []);
    const promise = 'append #1: promise 1 (known committed: 0.0)';
    assert.deepEqual(driver.connectLearner(30, 3, 0, false, AMNESIAC), [promise]);
    driver.durable();
    assert.deepEqual(driver.ackEpoch(20, 0, '0.0'), []);
    assert.equal(
      driver.ackEpoch(30, 0, '0.0')[0],
      'append #2: vote, epoch 1 from 0.0 (known committed: 0.0)',
    );
    driver.durable();
    driver.ack(20, '1.0');
    assert.equal(driver.peer.isServing, true);
  });

  it('gives a follower its vote as it joins an empty leader', () => {
    const driver = new LearnerDriver(AMNESIAC);
    assert.deepEqual(driver.promiseEpoch(1), ['send 5: ACKEPOCH current epoch 0, last 0.0']);
    assert.deepEqual(driver.receive({ type: 'diff', zxid: 0 }, newLeader(1)), [
      'append #2: vote, epoch 1 from 0.0 (known committed: 0.0)',
    ]);
  });

  it('gives no vote to a peer whose leader has transactions', () => {
    const driver = new LearnerDriver(AMNESIAC);
    driver.promiseEpoch(1);
    driver.receive(
      { type: 'diff', zxid: 0 },
      leaderMessage('PROPOSAL 1.1'),
      leaderMessage('COMMIT 1.1'),
    );
    assert.doesNotMatch(driver.receive(newLeader(1)).join(), /vote/);
    driver.durable();
    driver.receive({ type: 'upToDate' });
    assert.equal(driver.peer.history.hasVote, false);
  });

  it('is ruled out as soon as any peer has transactions', () => {
    const driver = new PeerDriver(AMNESIAC);
    driver.start();
    driver.receiveVote(2, emptyVote);
    assert.deepEqual(driver.receiveVote(3, { leader: 3, zxid: parseZxid('1.9'), peerEpoch: 1 }), [
      'role: looking',
      'notify 2: LOOKING votes for 1 at none of epoch 0, round 2',
      'notify 3: LOOKING votes for 1 at none of epoch 0, round 2',
    ]);
  });

  it('requires operator action with db.autocreate=false', () => {
    const driver = new PeerDriver({ ...AMNESIAC, config: { mayStartEmpty: false } });
    assert.match(driver.start().join(), /votes for 1 at none/);
    driver.receiveVote(2, emptyVote);
    driver.receiveVote(3, emptyVote);
    assert.equal(driver.peer.state, PeerState.looking);
  });

  it('can be retried if it was interrupted after a peer got its vote, but no transaction', () => {
    const driver = new PeerDriver({ currentEpoch: 1 });
    driver.elect();
    driver.connectLearner(20, 2, 1, false, AMNESIAC);
    driver.connectLearner(30, 3, 1, false, AMNESIAC);
    driver.durable();
    driver.ackEpoch(20, 0, '0.0');
    assert.match(driver.ackEpoch(30, 0, '0.0')[0] ?? '', /epoch 2 from 0.0/);
  });
});
