/** The rules of `picket.leader.prefer`. Server 3 leads, and server 1 is in the domain. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  type Follower,
  isInDomain,
  LeaderPreference,
} from '../../../../node/core/boards/leader-preference.ts';
import { MajorityVerifier } from '../../../../node/core/zab/quorum-verifier.ts';

const REASON = 'picket.leader.prefer is site=home';
const HOME = { sid: 1, link: 1, isReady: true, isHealthy: true, volunteersFor: 'site=home' };
const AWAY = { ...HOME, sid: 2, link: 2, volunteersFor: undefined };

function lead(followers: readonly Follower[] = [HOME, AWAY], participants = [1, 2, 3]) {
  const rules = new LeaderPreference(3, 'site=home');
  const verifier = new MajorityVerifier({ version: 0, participants, observers: [] });
  rules.observe(0, followers);
  const decide = (nowMs: number, isBusy = false) =>
    rules.isTransferDue(nowMs, { verifier, followers, isBusy }) ? rules.beginTransfer(nowMs) : null;
  return { rules, decide };
}

test('a voter must have served for 30 s without a gap', () => {
  assert.deepEqual(
    [29_999, 30_000].map((it) => lead().decide(it)),
    [null, REASON],
  );
  const { rules, decide } = lead();
  rules.observe(10_000, [AWAY]);
  rules.observe(11_000, [HOME, AWAY]);
  assert.deepEqual([decide(40_999), decide(41_000)], [null, REASON]);
});

test('it must be ready and healthy, have a vote, and report the same preference', () => {
  const flaws = [
    { isReady: false },
    { isHealthy: false },
    { sid: 4 },
    { volunteersFor: undefined },
    { volunteersFor: 'site=away' },
  ];
  for (const flaw of flaws)
    assert.equal(lead([{ ...HOME, ...flaw }, AWAY]).decide(30_000), null, JSON.stringify(flaw));
});

test('being degraded or handing over counts for ten minutes', () => {
  const { rules, decide } = lead();
  rules.recordDegraded(1000, 1);
  rules.recordHandover(1000, true);
  assert.deepEqual([decide(600_999), decide(601_000)], [null, REASON]);
  assert.deepEqual([rules.isFit(600_999, 3), rules.isFit(601_000, 3)], [false, true]);
});

/** The seconds for which server 1 must serve from `fromMs` on, after failures at these times. */
function waitAfter(failuresMs: readonly number[], fromMs = 0): number {
  const { rules, decide } = lead();
  for (const atMs of failuresMs) rules.recordFailure(atMs, 1);
  rules.observe(fromMs, []);
  rules.observe(fromMs, [HOME, AWAY]);
  let seconds = 0;
  while (decide(fromMs + 1000 * seconds) === null) seconds += 1;
  return seconds;
}

test('the wait grows with each failure as the leader, up to an hour', () => {
  const waits = [0, 1, 2, 3, 4, 5, 100].map((count) => waitAfter(Array(count).fill(0)));
  assert.deepEqual(waits, [30, 30, 120, 480, 1920, 3600, 3600]);
});

test('every two quiet hours, one failure is forgotten', () => {
  const [hourMs, many] = [3_600_000, Array(100).fill(0)];
  const waits = [2, 4, 6, 8].map((hours) => waitAfter(many, hours * hourMs));
  assert.deepEqual(waits, [1920, 480, 120, 30]);
  assert.equal(waitAfter([...many, 10 * hourMs], 10 * hourMs), 30);
});

test('a busy ensemble only postpones the transfer', () => {
  const { decide } = lead();
  assert.deepEqual([decide(30_000, true), decide(31_000)], [null, REASON]);
});

test('ZooKeeper followers prevent a transfer only if the quorum needs them', () => {
  const zookeeper = (sid: number): Follower => ({ ...AWAY, sid, link: sid, isReady: false });
  assert.equal(lead([HOME, zookeeper(2)]).decide(30_000), REASON);
  assert.equal(lead([HOME, ...[2, 4, 5].map(zookeeper)], [1, 2, 3, 4, 5]).decide(30_000), null);
});

test('failed transfers back off up to an hour, until one succeeds', () => {
  const { rules, decide } = lead();
  const attempts = [];
  for (let seconds = 0; seconds <= 11_010; seconds += 1) {
    if (decide(seconds * 1000) === null) continue;
    attempts.push(seconds);
    rules.recordHandover(seconds * 1000, false);
  }
  assert.deepEqual(attempts, [30, 90, 210, 450, 930, 1890, 3810, 7410, 11_010]);
  rules.recordHandover(11_011_000, true);
  assert.equal(decide(11_012_000), REASON);
});

test('a domain is matched by both its kind and its name', () => {
  const domains = new Map([['rack', 'home']]);
  assert.deepEqual(
    [isInDomain(domains, 'rack=home'), isInDomain(domains, 'site=home')],
    [true, false],
  );
});
