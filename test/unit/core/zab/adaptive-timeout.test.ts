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
  assert.deepEqual(timeoutsAfter([150, 300, 550, 1550]), [600, 600, 1600, 2400]);
});

it('takes a long silence for an outage, however often it recurs', () => {
  assert.equal(timeoutsAfter(Array(20).fill(3000), 4000).at(-1), 600);
});

it('exceeds 2.4 s only under jitter, and not if one incident is observed often', () => {
  const silences = [...Array(10).fill(400), 2000];
  const timeouts = [1, 2000, 4000].map((everyMs) => timeoutsAfter(silences, everyMs).at(-1));
  assert.deepEqual(timeouts, [2400, 4000, 2400]);
});

it("caps a peer's timeout, but stays within the configured limits", () => {
  const timeouts = [{}, { maxMs: 1000 }, { minMs: 5000 }].map((limits) => {
    const timeout = new AdaptiveTimeout({ ...LIMITS, ...limits });
    timeout.adopt(0, { from: 1, to: 2, silenceMs: 4000, timeoutMs: 9000, agoMs: 0 });
    return timeout.timeoutMs(0);
  });
  assert.deepEqual(timeouts, [2400, 1000, 5000]);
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
