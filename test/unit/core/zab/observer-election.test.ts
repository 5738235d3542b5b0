/** Whom an election asks in an ensemble with many observers, and which announcements count. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Election } from '../../../../node/core/zab/election/election.ts';
import { NO_VOTE, type Notification, PeerState } from '../../../../node/core/zab/election/vote.ts';
import { parseConfiguration } from '../../../../node/core/zab/membership/parse-membership.ts';
import { MajorityVerifier } from '../../../../node/core/zab/quorum-verifier.ts';
import { type DriverOptions, LearnerDriver } from '../../../helpers/zab/zab-driver.ts';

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

test('a voter asks the observers although another voter responds', () => {
  const { election, resend } = startElection(1);
  const vote = { ...VOTE, state: PeerState.looking, electionEpoch: 0, version: 2, config: '' };
  election.receive(2, { ...vote, boot: 'a' }, 1);
  assert.deepEqual(resend().slice(-3), [4, 5, 6]);
});

test('a relaxed observer asks its last leader, and all voters if no announcement comes', () => {
  const { election, first, resend } = startElection(4, 2);
  assert.deepEqual([first, election.deadlineMs], [[2], 1600]);
  assert.deepEqual(resend().slice(0, 3), VOTERS);
});

test('a relaxed observer stops waiting for an announcement once a voter has a leader', () => {
  const { election } = startElection(4, 2);
  const vote = { ...VOTE, state: PeerState.following, electionEpoch: 1, version: 2, config: '' };
  election.receive(2, vote, 10);
  assert.ok(election.deadlineMs <= 210, `${election.deadlineMs}`);
});

const ENSEMBLE = { id: 'ours', isSettled: true, epoch: 1 };
const listing = (voters: readonly number[]): string =>
  voters.map((sid) => `server.${sid}=`).join('\n');

/** Server 4 serves under leader 2 in epoch 2. `announce` returns its leader afterwards. */
function observe({ config, ...options }: DriverOptions = {}, voters = VOTERS, own = ENSEMBLE) {
  const setup = { sid: 4, observers: 2, config: { newEnsembleId: 'new', ...config }, ...options };
  const driver = new LearnerDriver(setup);
  driver.promiseEpoch(2);
  driver.receive(
    { type: 'diff', zxid: 0 },
    { type: 'newLeader', epoch: 2, config: listing(voters) },
  );
  for (const it of driver.outputs)
    if (it.type === 'storeVoters') driver.step({ type: 'votersStored', token: it.token });
  driver.durable();
  driver.receive({ type: 'upToDate' });
  assert.ok(driver.peer.isServing);
  driver.receive({ type: 'ensemble', ensemble: own });
  const announce = (changes: Partial<Notification> = {}, from = 3): number => {
    const vote = { state: PeerState.leading, leader: from, peerEpoch: 3, isEstablished: true };
    driver.receiveVote(from, { ...vote, ensemble: ENSEMBLE, config: listing(VOTERS), ...changes });
    return driver.peer.leaderSid;
  };
  return { driver, announce };
}

test('an observer leaves its leader only for a voter that has established a later epoch', () => {
  const { announce } = observe();
  assert.equal(announce({ peerEpoch: 2 }), 2);
  assert.equal(announce({ isEstablished: false }), 2);
  assert.equal(announce({ state: PeerState.following, leader: 1 }), 2);
  assert.equal(announce({}, 5), 2);
  assert.equal(announce(), 3);
});

test('a voter ignores an announcement', () => {
  assert.equal(observe({ sid: 1 }).announce(), 2);
});

test('an observer asks a quorum about a leader with other voters or no settled id', () => {
  assert.equal(observe().announce({ config: listing([2, 3, 5]) }), -1);
  assert.equal(observe().announce({ ensemble: { ...ENSEMBLE, isSettled: false } }), -1);
});

test('it also asks if it remembers other voters, or has not settled on that id', () => {
  assert.equal(observe({}, [1, 2, 5]).announce(), -1);
  assert.equal(observe({}, VOTERS, { ...ENSEMBLE, id: 'other', isSettled: false }).announce(), -1);
});

test('an observer without a leader joins no epoch before the one that it has accepted', () => {
  const { driver, announce } = observe();
  driver.step({ type: 'resign', reason: 'test' });
  assert.deepEqual([announce({ peerEpoch: 1 }), announce({ peerEpoch: 2 })], [-1, 3]);
});

test('an observer asks a quorum before it joins a leader that has missed a reconfiguration', () => {
  const lines = [1, 2, 3, 4].map(
    (sid) => `server.${sid}=h${sid}:2888:3888:${sid === 4 ? 'observer' : 'participant'}`,
  );
  const text = (version: string): string => [...lines, `version=${version}`].join('\n');
  const reconfigurable = parseConfiguration(text('100000005')) ?? assert.fail();
  const config = { reconfigurable, verifier: reconfigurable.verifier };
  assert.equal(observe({ config }).announce({ config: text('100000005') }), 3);
  assert.equal(observe({ config }).announce({ config: text('100000004') }), -1);
});
