/** Whom an election asks in an ensemble with many observers. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Election } from '../../../../node/core/zab/election/election.ts';
import { NO_VOTE, PeerState } from '../../../../node/core/zab/election/vote.ts';
import { MajorityVerifier } from '../../../../node/core/zab/quorum-verifier.ts';
import { LearnerDriver } from '../../../helpers/zab/zab-driver.ts';

const VOTERS = [1, 2, 3];
const OBSERVERS = [4, 5, 6, 7, 8, 9, 10, 11, 12, 13];
const VOTE = { leader: 1, zxid: 0, peerEpoch: 1 };

function startElection(sid: number, lastLeader?: number) {
  const verifier = new MajorityVerifier({ version: 0, participants: VOTERS, observers: OBSERVERS });
  const nonVoters = OBSERVERS.filter((it) => it !== sid);
  const times = { finalizeWaitMs: 200, notificationMinMs: 200, notificationMaxMs: 2000 };
  const config = { sid, verifier, configText: '', nonVoters, lastLeader, ...times };
  const sent: number[] = [];
  const own = VOTERS.includes(sid) ? VOTE : NO_VOTE;
  const election = new Election(config, 1, own, 0, new Set(), (to) => sent.push(to));
  election.begin(0);
  const resend = (): number[] => {
    sent.length = 0;
    election.tick(election.deadlineMs);
    return [...sent];
  };
  return { election, first: [...sent], resend };
}

for (const sid of [1, 4]) {
  test(`server ${sid} asks every observer for a newer configuration, three at a time`, () => {
    const { resend } = startElection(sid);
    const rounds = [1, 2, 3, 4].map(() => resend().filter((it) => OBSERVERS.includes(it)));
    assert.ok(rounds.every(({ length }) => length === 3));
    assert.deepEqual(new Set(rounds.flat()), new Set(OBSERVERS.filter((it) => it !== sid)));
  });
}

test('an observer asks other observers only while no Picket voter responds', () => {
  const { election, resend } = startElection(4);
  const vote = { ...VOTE, state: PeerState.looking, electionEpoch: 0, version: 2, config: '' };
  election.receive(1, { ...vote, boot: 'a' }, 1);
  assert.deepEqual(resend(), VOTERS);
  election.receive(1, vote, 300);
  assert.deepEqual(resend(), [...VOTERS, 5, 6, 7]);
});

test('a relaxed observer asks its last leader, and all voters if no announcement comes', () => {
  const { first, resend } = startElection(4, 2);
  assert.deepEqual(first, [2]);
  assert.deepEqual(resend().slice(0, 3), VOTERS);
});

for (const [voters, leaderSid] of [
  [VOTERS, 3],
  [[2, 3, 5], -1],
] as const) {
  test(`an observer leaves its leader when another announces itself with voters ${voters}`, () => {
    const driver = new LearnerDriver({ sid: 4, observers: 1, config: { newEnsembleId: 'new' } });
    const ensemble = { id: 'ours', isSettled: true, epoch: 1 };
    driver.startServing(1);
    driver.receive({ type: 'ensemble', ensemble });
    const config = voters.map((sid) => `server.${sid}=`).join('\n');
    const vote = { state: PeerState.leading, leader: 3, isEstablished: true, ensemble, config };
    driver.receiveVote(3, { ...vote, peerEpoch: 1 });
    assert.equal(driver.peer.leaderSid, 2);
    driver.receiveVote(3, { ...vote, peerEpoch: 2 });
    // With other voters than its own, it asks a quorum first.
    assert.equal(driver.peer.leaderSid, leaderSid);
  });
}
