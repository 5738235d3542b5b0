/** Learns the size limit of a broker that does not announce it, but disconnects. */
import type { Timers } from '../../../core/clock.ts';
import type { Reply, ReplyLimits } from './pages.ts';
import { PAGE_BYTES_MAX, PAGE_BYTES_MIN } from './protocol.ts';

/** Omitting data needs more evidence than a smaller page: the broker may only have restarted. */
const STRIKES_MAX = 3;
/** The broker may have been reconfigured after this long. */
const RETRY_AFTER_MS = 10 * 60_000;
const NO_LIMITS: ReplyLimits = {
  pageBytes: PAGE_BYTES_MAX,
  messageBytes: Number.POSITIVE_INFINITY,
};

export class PageSize {
  private readonly timers: Timers;
  private learned = NO_LIMITS;
  private learnedAtMs = 0;
  /** The sizes of the single entries that were in flight at a disconnect. */
  private strikes: number[] = [];

  constructor(timers: Timers) {
    this.timers = timers;
  }

  limits(announcedBytes: number): ReplyLimits {
    if (this.timers.nowMs() - this.learnedAtMs > RETRY_AFTER_MS) this.learned = NO_LIMITS;
    return { ...this.learned, messageBytes: Math.min(this.learned.messageBytes, announcedBytes) };
  }

  onAccepted({ payload }: Reply): void {
    this.strikes = this.strikes.filter((bytes) => bytes > Buffer.byteLength(payload));
  }

  /** Returns false if the reply is too small to be a suspect. */
  onDisconnect({ payload, entryCount }: Reply): boolean {
    const bytes = Buffer.byteLength(payload);
    if (bytes <= PAGE_BYTES_MIN) return false;
    this.learnedAtMs = this.timers.nowMs();
    if (entryCount > 1) this.learned = { ...this.learned, pageBytes: bytes / 2 };
    else if (this.strikes.push(bytes) === STRIKES_MAX) {
      this.learned = { ...this.learned, messageBytes: Math.max(...this.strikes) - 1 };
      this.strikes = [];
    }
    return true;
  }
}
