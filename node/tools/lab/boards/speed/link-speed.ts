/** The timing of a board's network link with limited bandwidth or jitter. */
import type { Fault } from '../faults.ts';
import { lowestRate } from './pacer.ts';

/**
 * Delays are log-normal. With a median of 45 ms each way, these values approximate the round trips
 * of a Raspberry Pi Zero W with Wi-Fi power saving, as reported in raspberrypi/linux#7533.
 */
const JITTER_SIGMA = 1.2;
const JITTER_MS_MAX = 2800;

/** Applies to each direction separately. */
export interface LinkSpeed {
  readonly bytesPerSecond: number | undefined;
  /** The median delay. */
  readonly jitterMs: number;
}

/** Combines the active faults. Has an entry only for the sids with a slow link. */
export function computeLinkSpeeds(faults: readonly Fault[]): ReadonlyMap<number, LinkSpeed> {
  const linkFaults = faults.filter((it) => it.kind === 'linkRate' || it.kind === 'jitter');
  const speedOf = (sid: number): LinkSpeed => {
    const own = linkFaults.filter(({ sids }) => sids.includes(sid));
    return {
      bytesPerSecond: lowestRate(own.filter((it) => it.kind === 'linkRate')),
      jitterMs: own.reduce((ms, it) => ms + (it.kind === 'jitter' ? it.medianMs : 0), 0),
    };
  };
  return new Map(linkFaults.flatMap(({ sids }) => sids.map((sid) => [sid, speedOf(sid)])));
}

export function drawJitterMs(medianMs: number, random = Math.random): number {
  // The Box-Muller transform.
  const normal = Math.sqrt(-2 * Math.log(1 - random())) * Math.cos(2 * Math.PI * random());
  return Math.min(JITTER_MS_MAX, medianMs * Math.exp(JITTER_SIGMA * normal));
}

/**
 * One direction of a link. As with a radio that sleeps, packets stay in order, and a packet that
 * finds others waiting leaves with them.
 */
export class DelayLine {
  private readonly waiting: { readonly dueMs: number; readonly deliver: () => void }[] = [];
  private wakeMs = 0;

  /** Calls `deliver` synchronously if nothing delays the packet. */
  push(deliver: () => void, jitterMs = 0, earliestMs = 0): void {
    const nowMs = performance.now();
    if (this.wakeMs <= nowMs && jitterMs > 0) this.wakeMs = nowMs + drawJitterMs(jitterMs);
    this.waiting.push({ dueMs: Math.max(this.wakeMs, earliestMs), deliver });
    if (this.waiting.length === 1) this.release();
  }

  private release(): void {
    for (let next = this.waiting[0]; next !== undefined; next = this.waiting[0]) {
      const remainingMs = next.dueMs - performance.now();
      if (remainingMs > 0) {
        setTimeout(() => this.release(), remainingMs).unref();
        return;
      }
      next.deliver();
      this.waiting.shift();
    }
  }
}
