/** Decides whether a cost has changed by more than the noise of its measurement. */

/** A smaller change is never reported, however steady the rounds are. */
export const TOLERANCE = 0.02;

/** Student's t for a two-sided 95 % interval, from 1 degree of freedom. */
const T_95 = [12.71, 4.3, 3.18, 2.78, 2.57, 2.45, 2.36, 2.31, 2.26];
const T_95_BEYOND = 2.23;

export interface Comparison {
  /** New cost divided by old cost: the geometric mean of the rounds. */
  readonly ratio: number;
  /** The 95 % confidence interval of `ratio`. */
  readonly low: number;
  readonly high: number;
  readonly verdict: 'regression' | 'improvement' | 'within noise';
}

/** Compares round by round, which cancels out load that lasts a round. Needs two rounds. */
export function compareCosts(before: readonly number[], after: readonly number[]): Comparison {
  const logs = after.map((cost, round) => Math.log(cost / (before[round] ?? Number.NaN)));
  const count = logs.length;
  const mean = logs.reduce((sum, value) => sum + value, 0) / count;
  const variance = logs.reduce((sum, value) => sum + (value - mean) ** 2, 0) / (count - 1);
  const margin = (T_95[count - 2] ?? T_95_BEYOND) * Math.sqrt(variance / count);
  if (!Number.isFinite(margin)) throw new Error(`cannot compare [${before}] with [${after}]`);
  const [low, high] = [Math.exp(mean - margin), Math.exp(mean + margin)];
  const interval = { ratio: Math.exp(mean), low, high };
  if (low > 1 + TOLERANCE) return { ...interval, verdict: 'regression' };
  return { ...interval, verdict: high < 1 - TOLERANCE ? 'improvement' : 'within noise' };
}
