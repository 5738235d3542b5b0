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
    rules.decide(nowMs, { verifier, followers, isBusy });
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

test('a busy ensemble only postpones the transfer', () => {
  const { decide } = lead();
  assert.deepEqual([decide(30_000, true), decide(31_000)], [null, REASON]);
});

test('ZooKeeper followers prevent a transfer only if the quorum needs them', () => {
  const zookeeper = (sid: number): Follower => ({ ...AWAY, sid, link: sid, isReady: false });
  assert.equal(lead([HOME, zookeeper(2)]).decide(30_000), REASON);
  assert.equal(lead([HOME, ...[2, 4, 5].map(zookeeper)], [1, 2, 3, 4, 5]).decide(30_000), null);
});

test('failed transfers back off up to ten minutes, until one succeeds', () => {
  const { rules, decide } = lead();
  const attempts = [];
  for (let seconds = 0; seconds <= 2130; seconds += 1) {
    if (decide(seconds * 1000) === null) continue;
    attempts.push(seconds);
    rules.recordHandover(seconds * 1000, false);
  }
  assert.deepEqual(attempts, [30, 90, 210, 450, 930, 1530, 2130]);
  rules.recordHandover(2_131_000, true);
  assert.equal(decide(2_132_000), REASON);
});

test('a domain is matched by both its kind and its name', () => {
  const domains = new Map([['rack', 'home']]);
  assert.deepEqual(
    [isInDomain(domains, 'rack=home'), isInDomain(domains, 'site=home')],
    [true, false],
  );
});
