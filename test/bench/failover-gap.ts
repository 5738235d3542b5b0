/** Computes the write outage from the writers' records. */

export interface WriterRecord {
  /** When each write was acknowledged, in order. */
  readonly ackedAtMs: readonly number[];
  readonly errors: number;
}

export interface Gap {
  /** The longest interval in which no writer received an acknowledgment. */
  readonly anyMs: number;
  /** Start of that interval, relative to the signal sent to the leader. */
  readonly sinceMs: number;
  /** The longest gap in the preceding BEFORE_MS: the machine's background noise. */
  readonly beforeMs: number;
  /** The longest wait of any single writer. */
  readonly worstMs: number;
  /** Lost connections and rejected requests. */
  readonly errors: number;
}

const BEFORE_MS = 200;

/** Considers writes acknowledged after `fromMs`. */
export function computeGap(writers: readonly WriterRecord[], fromMs: number): Gap {
  const ackTimes = writers.flatMap(({ ackedAtMs }) => ackedAtMs).sort((a, b) => a - b);
  const { gapMs, sinceMs } = longestGap(ackTimes, fromMs);
  const before = ackTimes.filter((atMs) => atMs <= fromMs && atMs >= fromMs - BEFORE_MS);
  const waitedMs = writers.map(({ ackedAtMs }) => longestGap(ackedAtMs, fromMs).gapMs);
  return {
    anyMs: gapMs,
    sinceMs: sinceMs - fromMs,
    beforeMs: longestGap(before, before[0] ?? fromMs).gapMs,
    worstMs: Math.max(...waitedMs),
    errors: writers.reduce((sum, { errors }) => sum + errors, 0),
  };
}

/** Considers gaps that ended after `fromMs`. */
function longestGap(
  timesMs: readonly number[],
  fromMs: number,
): { readonly gapMs: number; readonly sinceMs: number } {
  let longest = { gapMs: 0, sinceMs: fromMs };
  timesMs.forEach((atMs, i) => {
    const sinceMs = timesMs[i - 1] ?? fromMs;
    if (atMs > fromMs && atMs - sinceMs > longest.gapMs)
      longest = { gapMs: atMs - sinceMs, sinceMs };
  });
  return longest;
}
