/** The tests of the last release that fail with today's package, and why they may. */
import type { ExpectedFailure } from './results.ts';

interface Difference extends ExpectedFailure {
  readonly reason: string;
}

export const DIFFERENCES: readonly Difference[] = [];
