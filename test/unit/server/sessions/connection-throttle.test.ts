/** The connection throttle (ZooKeeper's BlueThrottle.java), with fixed time and randomness. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ConnectionThrottleRules } from '../../../../node/common/config/keys/throttle-rules.ts';
import { ConnectionThrottle } from '../../../../node/server/sessions/limits/connection-throttle.ts';

const RULES: ConnectionThrottleRules = {
  tokens: 3,
  fillTimeMs: 100,
  fillCount: 1,
  freezeTimeMs: -1,
  dropIncrease: 0.02,
  dropDecrease: 0.002,
  decreaseRatio: 0,
  weights: null,
};

const unusedRandom = (): number => {
  throw new Error('randomness is used only by BLUE');
};

function countAdmitted(throttle: ConnectionThrottle, count: number, nowMs: number): number {
  let sum = 0;
  for (let i = 0; i < count; i += 1) if (throttle.admit('global', nowMs)) sum += 1;
  return sum;
}

test('a bucket size of 0 disables the throttle', () => {
  const throttle = new ConnectionThrottle({ ...RULES, tokens: 0 }, 0, unusedRandom);
  assert.equal(countAdmitted(throttle, 1000, 0), 1000);
  assert.equal(throttle.deficit, 0);
});

test('the bucket empties, and refills over time up to its size', () => {
  const throttle = new ConnectionThrottle(RULES, 0, unusedRandom);
  assert.equal(countAdmitted(throttle, 5, 0), 3);
  assert.equal(throttle.deficit, 3);
  // As in ZooKeeper, a refill needs strictly more than the fill time.
  assert.equal(countAdmitted(throttle, 5, 100), 0);
  assert.equal(countAdmitted(throttle, 5, 101), 1);
  assert.equal(countAdmitted(throttle, 5, 350), 2);
  assert.equal(countAdmitted(throttle, 9, 100_000), 3);
});

test('a refill adds several tokens', () => {
  const throttle = new ConnectionThrottle({ ...RULES, tokens: 10, fillCount: 4 }, 0, unusedRandom);
  assert.equal(countAdmitted(throttle, 20, 0), 10);
  assert.equal(countAdmitted(throttle, 20, 150), 6);
});

test('global, local and renewed sessions each cost their configured weight', () => {
  const weights = { global: 3, local: 1, renew: 2 };
  const throttle = new ConnectionThrottle({ ...RULES, tokens: 6, weights }, 0, unusedRandom);
  assert.equal(throttle.admit('global', 0), true);
  assert.equal(throttle.admit('renew', 0), true);
  assert.equal(throttle.admit('renew', 0), false);
  assert.equal(throttle.admit('local', 0), true);
  assert.equal(throttle.deficit, 6);
});

test('BLUE: the drop chance grows while the bucket stays empty', () => {
  let random = 0.5;
  const rules = { ...RULES, tokens: 2, fillTimeMs: 1000, freezeTimeMs: 50, dropIncrease: 0.4 };
  const throttle = new ConnectionThrottle(rules, 0, () => random);
  assert.equal(countAdmitted(throttle, 2, 0), 2);
  assert.equal(throttle.dropChance, 0);
  throttle.admit('global', 51);
  assert.equal(throttle.dropChance, 0.4);
  // No increase yet: the last refusal restarted the freeze time, which has not elapsed.
  throttle.admit('global', 101);
  assert.equal(throttle.dropChance, 0.4);
  throttle.admit('global', 152);
  assert.equal(throttle.dropChance, 0.8);
  random = 0.9;
  throttle.admit('global', 203);
  assert.equal(throttle.dropChance, 1);
  random = 0.99;
  assert.equal(
    throttle.admit('global', 2300),
    false,
    'BLUE rejects it although tokens are available',
  );
});

test('BLUE: the drop chance shrinks while the bucket is mostly full', () => {
  let random = 0.99;
  const rules = {
    ...RULES,
    ...{ tokens: 4, fillTimeMs: 1000, fillCount: 4, freezeTimeMs: 10, dropIncrease: 0.5 },
    ...{ dropDecrease: 0.3, decreaseRatio: 0.5 },
  };
  const throttle = new ConnectionThrottle(rules, 0, () => random);
  countAdmitted(throttle, 4, 0);
  throttle.admit('global', 11);
  assert.equal(throttle.dropChance, 0.5);
  random = 0.1;
  assert.equal(throttle.admit('global', 2000), false);
  assert.ok(Math.abs(throttle.dropChance - 0.2) < 1e-9);
  throttle.admit('global', 2011);
  assert.equal(throttle.dropChance, 0);
  assert.equal(throttle.admit('global', 2022), true);
});
