/** The addresses that this server has refused, so that its owner can see whom to allow. */
import type { Clock } from '../../../core/clock.ts';

export interface RefusedAddress {
  readonly address: string;
  readonly count: number;
  readonly agoMs: number;
  /** A known user whose password was wrong in the last attempt. */
  readonly user?: string | undefined;
}

const ADDRESSES_MAX = 64;
const KEPT_MS = 86_400_000;

export class RecentRefusals {
  private readonly clock: Clock;
  /** Oldest first. */
  private readonly entries = new Map<string, Omit<RefusedAddress, 'agoMs'> & { atMs: number }>();

  constructor(clock: Clock) {
    this.clock = clock;
  }

  record(address: string, user?: string): void {
    const count = (this.entries.get(address)?.count ?? 0) + 1;
    this.entries.delete(address);
    this.entries.set(address, { address, count, user, atMs: this.clock.monotonicMs() });
    const [oldest = ''] = this.entries.keys();
    if (this.entries.size > ADDRESSES_MAX) this.entries.delete(oldest);
  }

  /** Newest first. */
  list(): RefusedAddress[] {
    const nowMs = this.clock.monotonicMs();
    return [...this.entries.values()]
      .map(({ atMs, ...entry }) => ({ ...entry, agoMs: Math.round(nowMs - atMs) }))
      .filter(({ agoMs }) => agoMs < KEPT_MS)
      .reverse();
  }
}
