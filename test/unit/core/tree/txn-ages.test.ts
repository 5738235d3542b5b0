import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Prng } from '../../../../node/core/prng.ts';
import { POINTS_MAX, TxnAges } from '../../../../node/core/tree/txn-ages.ts';

const SEEDS = 10;
const HOUR_MS = 3_600_000;
const YEAR_MS = 365 * 24 * HOUR_MS;

/** Ranges from bursts within a millisecond to pauses of weeks. */
function randomGapMs(prng: Prng, longestMs: number): number {
  return prng.oneIn(4) ? 0 : prng.below(1 + prng.below(1 + prng.below(longestMs)));
}

/** An age is never overestimated, and is underestimated only within the documented bound. */
function assertAge(ages: TxnAges, zxid: number, trueAgeMs: number, nowMs: number): void {
  const ageMs = ages.ageOf(zxid, nowMs);
  const details = `zxid ${zxid}: ${ageMs} for ${trueAgeMs}`;
  assert.ok(ageMs <= trueAgeMs, `too old: ${details}`);
  assert.ok(trueAgeMs - ageMs <= Math.max(100, trueAgeMs / 100), `too young: ${details}`);
}

test('ages match an exact record within the error bound', () => {
  for (let seed = 1; seed <= SEEDS; seed += 1) {
    const prng = new Prng(seed);
    const longestMs = prng.pick([50, 1000, 60_000, 10 * HOUR_MS, 2 ** 31]);
    let ages = new TxnAges();
    const times = new Map<number, number>();
    let nowMs = 0;
    let zxid = 0;
    for (let txn = 0; txn < 8000; txn += 1) {
      nowMs += randomGapMs(prng, longestMs);
      // Several transactions are applied together, and occasionally a new epoch starts.
      const first = zxid + (prng.oneIn(500) ? 2 ** 32 : 1);
      zxid = first + prng.below(3);
      for (let txnZxid = first; txnZxid <= zxid; txnZxid += 1) times.set(txnZxid, nowMs);
      ages.applied(zxid, nowMs);
      // Simulate a restart.
      if (prng.oneIn(3000)) ages = new TxnAges(ages.points);
    }
    assert.ok(ages.points.length <= POINTS_MAX, `seed ${seed}: ${ages.points.length} points`);
    nowMs += randomGapMs(prng, longestMs);
    for (const [txnZxid, atMs] of times) assertAge(ages, txnZxid, nowMs - atMs, nowMs);
  }
});

test('twenty years of continuous writes fit in the point limit', () => {
  const ages = new TxnAges();
  const endMs = 20 * YEAR_MS;
  const times: [number, number][] = [];
  let nowMs = 0;
  // Skip the points that would be thinned out anyway.
  for (let zxid = 1; nowMs < endMs; zxid += 1) {
    nowMs += Math.max(100, Math.floor((endMs - nowMs) / 400));
    ages.applied(zxid, nowMs);
    times.push([zxid, nowMs]);
  }
  assert.ok(times.length > 1.5 * POINTS_MAX);
  assert.ok(ages.points.length <= POINTS_MAX, `${ages.points.length} points`);
  for (const [zxid, atMs] of times) assertAge(ages, zxid, nowMs - atMs, nowMs);
});

test('an unknown transaction has age 0', () => {
  const ages = new TxnAges();
  assert.equal(ages.ageOf(1, 5000), 0);
  ages.applied(3, 1000);
  assert.equal(ages.ageOf(3, 5000), 4000);
  assert.equal(ages.ageOf(1, 5000), 4000);
  assert.equal(ages.ageOf(4, 5000), 0);
  for (const zxid of [3, 2]) ages.applied(zxid, 2000);
  assert.deepEqual(ages.points, [{ zxid: 3, atMs: 1000 }], 'existing points are unchanged');
});

test('truncate resets the ages of later transactions and keeps those of earlier ones', () => {
  const ages = new TxnAges();
  for (const zxid of [10, 20, 30]) ages.applied(zxid, zxid * 100);
  ages.truncate(30);
  assert.equal(ages.points.length, 3);
  ages.truncate(15);
  assert.equal(ages.ageOf(5, 9000), 8000);
  assert.equal(ages.ageOf(15, 9000), 7000);
  assert.equal(ages.ageOf(16, 9000), 0);
  ages.applied(25, 8000);
  assert.equal(ages.ageOf(20, 9000), 1000);
  ages.truncate(0);
  assert.deepEqual(ages.points, []);
});
