/**
 * Limits a server's writes in flight to what the ensemble commits in about half a second. Touches,
 * renewals and the writes of other clients share the links between the servers, and cannot overtake
 * what has been sent. The excess waits in the request gate instead, where clients take turns.
 */

const DELAY_MS = 500;
/** `DELAY_MS` at 2 Mbit/s. On a faster link, the window doubles with each round trip. */
const BYTES_MIN = 128 * 1024;
/** Only this share of a write must fit, so that one large write travels while another is stored. */
const FIT_FRACTION = 1 / 4;

export class WriteWindow {
  /** A decaying sum of the committed bytes, as of `recentAtMs`. */
  private recentBytes = 0;
  private recentAtMs = Number.NEGATIVE_INFINITY;

  recordCommit(bytes: number, nowMs: number): void {
    this.recentBytes = this.bytesAt(nowMs) + bytes;
    this.recentAtMs = nowMs;
  }

  /** The size of the largest write that may start. */
  freeBytes(inFlightBytes: number, nowMs: number): number {
    if (inFlightBytes < BYTES_MIN) return Number.POSITIVE_INFINITY;
    return (this.bytesAt(nowMs) - inFlightBytes) / FIT_FRACTION;
  }

  private bytesAt(nowMs: number): number {
    return this.recentBytes * Math.exp((this.recentAtMs - nowMs) / DELAY_MS);
  }
}
