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
/** A default lock survives a failover with this timeout. A longer pause causes an election. */
export const CAP_MS = 2400;
/** Under jitter, an election is slower than the delay that caused it, so this covers Wi-Fi's. */
const JITTER_CAP_MS = 4000;
/** Jitter means this many separate silences in this time, which no cable pulls or scans cause. */
const JITTER_SILENCES = 10;
const JITTER_WINDOW_MS = 30_000;
/** Smaller raises are ignored, so that peers cannot keep a timeout up by echoing it. */
const GROWTH_MIN = 1.1;

export class AdaptiveTimeout {
  /** Counts the raises. */
  version = 0;
  private readonly limits: TimeoutLimits;
  private raise: (RaisedTimeout & { readonly atMs: number }) | null = null;
  /** When the latest silences ended, newest first. */
  private silenceEndsMs: readonly number[] = [];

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
    if (nowMs - silenceMs >= (this.silenceEndsMs[0] ?? Number.NEGATIVE_INFINITY))
      this.silenceEndsMs = [nowMs, ...this.silenceEndsMs].slice(0, JITTER_SILENCES);
    // No permitted timeout would have outlasted it.
    if (silenceMs > this.maxMs(nowMs)) return;
    const delayMs = silenceMs - intervalMs;
    const timeoutMs = Math.min(DELAYS_PER_TIMEOUT * delayMs, 2 * delayMs + MARGIN_MS);
    this.adopt(nowMs, { ...silence, silenceMs: Math.round(silenceMs), timeoutMs, agoMs: 0 });
  }

  /** Takes over a longer timeout. An election needs the voters to give up a leader together. */
  adopt(nowMs: number, raised: RaisedTimeout): void {
    const timeoutMs = Math.min(raised.timeoutMs, this.maxMs(nowMs));
    if (timeoutMs < GROWTH_MIN * this.timeoutMs(nowMs)) return;
    this.raise = { ...raised, timeoutMs, atMs: nowMs };
    this.version += 1;
  }

  private maxMs(nowMs: number): number {
    const sinceMs = this.silenceEndsMs[JITTER_SILENCES - 1] ?? Number.NEGATIVE_INFINITY;
    return Math.min(this.limits.maxMs, nowMs - sinceMs < JITTER_WINDOW_MS ? JITTER_CAP_MS : CAP_MS);
  }
}
