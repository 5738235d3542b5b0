import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { SizeStats, Summary, SummarySet } from '../../../../node/common/metrics/summary.ts';
import { LIMITS } from '../../../../node/core/limits.ts';
import { Prng } from '../../../../node/core/prng.ts';

function createSummary(values: readonly number[]): Summary {
  const summary = new Summary();
  for (const value of values) summary.record(value);
  return summary;
}

function exactQuantile(values: readonly number[], fraction: number): number {
  const sorted = [...values].sort((a, b) => a - b);
  return sorted[Math.max(1, Math.ceil(fraction * sorted.length)) - 1] ?? 0;
}

describe('Summary', () => {
  it('reports zeros before the first value', () => {
    const { count, sum, min, avg, max } = new Summary();
    assert.deepEqual([count, sum, min, avg, max, new Summary().quantile(0.5)], [0, 0, 0, 0, 0, 0]);
  });

  it('computes the exact count, sum, minimum, maximum and average', () => {
    const { count, sum, min, avg, max } = createSummary([4, 0.5, 10.5, 1]);
    assert.deepEqual([count, sum, min, avg, max], [4, 16, 0.5, 4, 10.5]);
  });

  it('includes the latest run of equal values in every statistic', () => {
    const run = () => createSummary([3, 3, 3]);
    assert.deepEqual(
      [run().count, run().sum, run().min, run().max, run().quantile(1)],
      [3, 9, 3, 3, 3],
    );
  });

  it('has exact quantiles for small values', () => {
    const values = Array.from({ length: 32 }, (_, i) => i);
    const summary = createSummary(values);
    for (const q of [0.001, 0.25, 0.5, 0.95, 0.999, 1]) {
      assert.equal(summary.quantile(q), exactQuantile(values, q), `q = ${q}`);
    }
  });

  it('estimates quantiles with a relative error of at most 1/16', () => {
    const prng = new Prng(7);
    for (let round = 0; round < 50; round += 1) {
      const range = 2 ** (1 + prng.below(31));
      const values = Array.from({ length: 1 + prng.below(400) }, () => prng.below(range));
      const summary = createSummary(values);
      for (const q of [0.5, 0.9, 0.99, 0.999]) {
        const expected = exactQuantile(values, q);
        const actual = summary.quantile(q);
        assert.ok(
          Math.abs(actual - expected) <= expected / 16,
          `got ${actual}, expected ${expected}, range ${range}`,
        );
      }
    }
  });

  it('puts out-of-range values in the last bucket', () => {
    const summary = createSummary([1, 2 ** 40]);
    assert.equal(summary.max, 2 ** 40);
    assert.ok(summary.quantile(1) >= 2 ** 30);
  });

  it('bases its quantiles on recent values', () => {
    const summary = new Summary();
    for (let i = 0; i < 100_000; i += 1) summary.record(1);
    for (let i = 0; i < 50_000; i += 1) summary.record(20);
    assert.equal(summary.quantile(0.5), 20);
    assert.equal(summary.count, 150_000);
    assert.equal(summary.min, 1);
  });

  it('clears everything on reset', () => {
    const summary = createSummary([5, 6]);
    summary.reset();
    assert.deepEqual(summary, new Summary());
  });
});

describe('SummarySet', () => {
  it('keeps a summary per key, and merges the keys beyond the limit', () => {
    const set = new SummarySet();
    for (let i = 0; i < LIMITS.metricKeysMax + 10; i += 1) set.record(`key${i}`, 1);
    set.record('key0', 3);
    assert.equal(set.byKey.size, LIMITS.metricKeysMax + 1);
    assert.equal(set.byKey.get('key0')?.sum, 4);
    assert.equal(set.byKey.get('_others')?.count, 10);
  });
});

describe('SizeStats', () => {
  it('reports -1 before the first sample and after a reset', () => {
    const sizes = new SizeStats();
    assert.deepEqual({ ...sizes }, { last: -1, min: -1, max: -1 });
    for (const bytes of [5, 0, 7, 6]) sizes.record(bytes);
    assert.deepEqual({ ...sizes }, { last: 6, min: 0, max: 7 });
    sizes.reset();
    assert.deepEqual({ ...sizes }, { last: -1, min: -1, max: -1 });
  });
});
