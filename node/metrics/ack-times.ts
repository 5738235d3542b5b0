/**
 * Timestamps of the leader's recent proposals, used to time ACKs, which carry only a zxid. Two ring
 * buffers avoid allocating per proposal. An ACK for an evicted zxid is not timed.
 */
import type { Zxid } from '../core/zxid.ts';

const RING_SIZE = 4096;

export class AckTimes {
  private readonly zxids = new Float64Array(RING_SIZE);
  private readonly timesMs = new Float64Array(RING_SIZE);

  recordProposal(zxid: Zxid, timeMs: number): void {
    const slot = slotOf(zxid);
    this.zxids[slot] = zxid;
    this.timesMs[slot] = timeMs;
  }

  /** When the zxid was proposed; null if unknown or evicted. */
  timeOf(zxid: Zxid): number | null {
    const slot = slotOf(zxid);
    return zxid > 0 && this.zxids[slot] === zxid ? (this.timesMs[slot] ?? null) : null;
  }
}

/** Computes `zxid % RING_SIZE` on the low 32 bits, which is faster. RING_SIZE divides 2^32. */
function slotOf(zxid: Zxid): number {
  return (zxid >>> 0) % RING_SIZE;
}
