/** Detects unbounded memory growth from samples. */

export interface MemorySample {
  readonly atMs: number;
  readonly mb: number;
}

export interface MemoryTrend {
  /** Mean of the last half. */
  readonly meanMb: number;
  /** The rise of the regression line over the last half. */
  readonly risenMb: number;
  readonly isFlat: boolean;
}

/** The maximum rise, as a fraction of the mean. */
export const RISE_MAX = 0.03;

/** Ignores the first half, in which caches and the JIT compiler warm up. */
export function computeTrend(samples: readonly MemorySample[]): MemoryTrend {
  const half = samples.slice(Math.floor(samples.length / 2));
  const mean = (values: readonly number[]): number =>
    values.reduce((sum, value) => sum + value, 0) / Math.max(1, values.length);
  const meanMs = mean(half.map(({ atMs }) => atMs));
  const meanMb = mean(half.map(({ mb }) => mb));
  const variance = mean(half.map(({ atMs }) => (atMs - meanMs) ** 2));
  const covariance = mean(half.map(({ atMs, mb }) => (atMs - meanMs) * (mb - meanMb)));
  const lengthMs = (half.at(-1)?.atMs ?? 0) - (half[0]?.atMs ?? 0);
  const risenMb = variance > 0 ? (covariance / variance) * lengthMs : 0;
  return { meanMb, risenMb, isFlat: risenMb <= RISE_MAX * meanMb };
}
