/** How the heartbeat timeout grows and decays. sim/slow-conditions.slow.ts has whole ensembles. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { AdaptiveTimeout } from '../../../../node/core/zab/adaptive-timeout.ts';

const LIMITS = { intervalMs: 150, minMs: 600, maxMs: 10_000 };
const MINUTE_MS = 60_000;

/** The timeout after each silence, one ending every `everyMs`. */
function timeoutsAfter(
  silences: number[],
  everyMs = 15_000,
  timeout = new AdaptiveTimeout(LIMITS),
) {
  return silences.map((silenceMs, index) => {
    timeout.record(index * everyMs, { from: 1, to: 2, silenceMs });
    return timeout.timeoutMs(index * everyMs);
  });
}

it('grows before a delay causes a false alarm, but not for small ones', () => {
  assert.deepEqual(timeoutsAfter([150, 300, 550, 1550]), [600, 600, 1600, 3800]);
});

it('grows at most fourfold in one incident, however often it is observed', () => {
  assert.deepEqual(timeoutsAfter([2000, 2100, 2200], 1), [2400, 2400, 2400]);
});

it('takes a long silence for an outage, unless it recurs', () => {
  assert.deepEqual(timeoutsAfter([5000, 5000], 1), [600, 600]);
  assert.deepEqual(timeoutsAfter([5000, 5000], 11 * MINUTE_MS), [600, 600]);
  assert.deepEqual(timeoutsAfter([5000, 5000]), [600, 2400]);
});

it('stays within syncLimit, and ignores longer silences', () => {
  assert.equal(timeoutsAfter([700, 2000, 9000]).at(-1), 10_000);
  assert.deepEqual(timeoutsAfter([10_001, 10_001]), [600, 600]);
});

it('halves in five minutes, even while a peer echoes it', () => {
  const timeout = new AdaptiveTimeout(LIMITS);
  timeoutsAfter([2000], 0, timeout);
  for (let nowMs = 0; nowMs < 5 * MINUTE_MS; nowMs += 3000)
    timeout.adopt(nowMs + 3000, timeout.raised(nowMs) ?? assert.fail());
  const cause = { from: 1, to: 2, silenceMs: 2000, agoMs: 5 * MINUTE_MS };
  assert.deepEqual(timeout.raised(5 * MINUTE_MS), { ...cause, timeoutMs: 1200 });
  assert.equal(timeout.raised(10 * MINUTE_MS), null);
  assert.equal(timeout.timeoutMs(20 * MINUTE_MS), 600);
});
