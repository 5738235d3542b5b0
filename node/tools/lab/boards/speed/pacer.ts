/** The transfer times of a card or link that handles one transfer after another. */

/** A late caller may catch up by this much, so that coarse timers do not lower the rate. */
const BURST_MS = 20;

export class Pacer {
  private freeAtMs = 0;

  /** Returns when the transfer ends, which may be in the past. */
  reserve(bytes: number, bytesPerSecond: number | undefined, nowMs = performance.now()): number {
    this.freeAtMs =
      bytesPerSecond === undefined
        ? 0
        : Math.max(this.freeAtMs, nowMs - BURST_MS) + (1000 * bytes) / bytesPerSecond;
    return this.freeAtMs;
  }
}

/** The strictest of overlapping limits; undefined if there is none. */
export function lowestRate(limits: readonly { bytesPerSecond: number }[]): number | undefined {
  return limits.length === 0 ? undefined : Math.min(...limits.map((it) => it.bytesPerSecond));
}
