/**
 * The heartbeat timeout in force. It grows with the silences of peers that turn out to be alive,
 * and then decays. Like the phi accrual detector, it learns from the gaps between messages; like
 * Lifeguard, also from its own false alarms. The tail of Wi-Fi delays fits no distribution, so it
 * keeps the longest recent silence instead of a mean and a variance.
 *
 * Only availability depends on the timeout, never safety.
 */

export interface TimeoutLimits {
  readonly intervalMs: number;
  readonly minMs: number;
  /** Equal to `minMs` if the timeout is fixed. */
  readonly maxMs: number;
}

/** Server `to` heard nothing from server `from`, although that one was running. */
export interface Silence {
  readonly from: number;
  readonly to: number;
  readonly silenceMs: number;
}

/** A timeout above the minimum, and its cause. The field names are wire keys. */
export interface RaisedTimeout extends Silence {
  readonly timeoutMs: number;
  readonly agoMs: number;
}

const HALF_LIFE_MS = 300_000;
/** Short delays get a wide margin, because they announce longer ones. */
const DELAYS_PER_TIMEOUT = 4;
/** Long delays get twice their length plus this, because a slow failover can cost locks. */
const MARGIN_MS = 1000;
/** One incident multiplies the timeout by this at most, however many servers observe it. */
const GROWTH_MAX = 4;
/** Smaller raises are ignored, so that peers cannot keep a timeout up by echoing it. */
const GROWTH_MIN = 1.1;
/** A silence that one raise would not cover, as from a pulled cable, must recur within this. */
const RECURRENCE_MS = 600_000;

export class AdaptiveTimeout {
  /** Counts the raises. */
  version = 0;
  private readonly limits: TimeoutLimits;
  private raise: (RaisedTimeout & { readonly atMs: number }) | null = null;
  /** The timeout before the last incident. */
  private previousMs = 0;
  private outageAtMs = Number.NEGATIVE_INFINITY;

  constructor(limits: TimeoutLimits) {
    this.limits = limits;
  }

  timeoutMs(nowMs: number): number {
    const { raise, limits } = this;
    if (raise === null) return limits.minMs;
    const decayedMs = raise.timeoutMs / 2 ** ((nowMs - raise.atMs) / HALF_LIFE_MS);
    return Math.max(limits.minMs, Math.round(decayedMs));
  }

  /** Null while the timeout is at its minimum. */
  raised(nowMs: number): RaisedTimeout | null {
    const timeoutMs = this.timeoutMs(nowMs);
    if (this.raise === null || timeoutMs === this.limits.minMs) return null;
    const { atMs, agoMs, ...silence } = this.raise;
    return { ...silence, timeoutMs, agoMs: Math.round(agoMs + nowMs - atMs) };
  }

  /** Records a silence that has just ended, on a link with a heartbeat every `intervalMs`. */
  record(nowMs: number, silence: Silence, intervalMs = this.limits.intervalMs): void {
    const { silenceMs } = silence;
    // No permitted timeout would have outlasted it.
    if (silenceMs > this.limits.maxMs) return;
    const startMs = nowMs - silenceMs;
    const ceilingMs = GROWTH_MAX * this.timeoutBefore(startMs);
    if (silenceMs > ceilingMs) {
      const hasRecurred = startMs > this.outageAtMs && nowMs - this.outageAtMs < RECURRENCE_MS;
      this.outageAtMs = nowMs;
      if (!hasRecurred) return;
    }
    const delayMs = silenceMs - intervalMs;
    const timeoutMs = Math.min(DELAYS_PER_TIMEOUT * delayMs, 2 * delayMs + MARGIN_MS, ceilingMs);
    this.adopt(nowMs, { ...silence, silenceMs: Math.round(silenceMs), timeoutMs, agoMs: 0 });
  }

  /** Takes over a longer timeout. An election needs the voters to give up a leader together. */
  adopt(nowMs: number, raised: RaisedTimeout): void {
    const timeoutMs = Math.min(raised.timeoutMs, this.limits.maxMs);
    if (timeoutMs < GROWTH_MIN * this.timeoutMs(nowMs)) return;
    this.previousMs = this.timeoutBefore(nowMs - raised.agoMs - raised.silenceMs);
    this.raise = { ...raised, timeoutMs, atMs: nowMs };
    this.version += 1;
  }

  private timeoutBefore(startMs: number): number {
    const isSameIncident = this.raise !== null && startMs < this.raise.atMs;
    return isSameIncident ? this.previousMs : this.timeoutMs(startMs);
  }
}
