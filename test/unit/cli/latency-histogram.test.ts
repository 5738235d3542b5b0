import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { LatencyHistogram } from '../../../node/cli/bench/latency-histogram.ts';
import { Prng } from '../../../node/core/prng.ts';

describe('LatencyHistogram', () => {
  it('matches the exact percentiles within 1%', () => {
    const prng = new Prng(7);
    const histogram = new LatencyHistogram();
    const all = Array.from({ length: 20_000 }, () => 10 ** (prng.below(7000) / 1000 - 2));
    for (const ms of all) histogram.add(ms);
    all.sort((a, b) => a - b);
    for (const percent of [1, 50, 90, 99, 99.9, 100]) {
      const exact = all[Math.ceil((percent / 100) * all.length) - 1] ?? 0;
      const found = histogram.percentileMs(percent);
      assert.ok(Math.abs(found - exact) <= 0.01 * exact + 0.001, `p${percent}: ${found}, ${exact}`);
    }
    assert.equal(histogram.count, all.length);
    assert.equal(histogram.maxMs, Math.round((all.at(-1) ?? 0) * 1000) / 1000);
  });

  it('returns 0 when empty, and clamps out-of-range values', () => {
    const histogram = new LatencyHistogram();
    assert.equal(histogram.percentileMs(99), 0);
    histogram.add(-1);
    assert.equal(histogram.percentileMs(99), 0);
    histogram.add(1e9);
    assert.equal(histogram.maxMs, (2 ** 32 - 1) / 1000);
  });
});
