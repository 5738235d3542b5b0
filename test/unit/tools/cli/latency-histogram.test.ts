import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { Prng } from '../../../../node/core/prng.ts';
import { LatencyHistogram } from '../../../../node/tools/cli/bench/latency-histogram.ts';

describe('LatencyHistogram', () => {
  it('matches the exact percentiles within 1%', () => {
    const prng = new Prng(7);
    const histogram = new LatencyHistogram();
    const samples = Array.from({ length: 20_000 }, () => 10 ** (prng.below(7000) / 1000 - 2));
    for (const ms of samples) histogram.add(ms);
    samples.sort((a, b) => a - b);
    for (const percent of [1, 50, 90, 99, 99.9, 100]) {
      const expected = samples[Math.ceil((percent / 100) * samples.length) - 1] ?? 0;
      const actual = histogram.percentileMs(percent);
      assert.ok(
        Math.abs(actual - expected) <= 0.01 * expected + 0.001,
        `p${percent}: ${actual}, ${expected}`,
      );
    }
    assert.equal(histogram.count, samples.length);
    assert.equal(histogram.maxMs, Math.round((samples.at(-1) ?? 0) * 1000) / 1000);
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
