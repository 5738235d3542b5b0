/**
 * Exponential backoff before redialing a leader that this peer just failed to follow. Votes are
 * answered immediately, so the next election finds the same leader right away. Without a backoff
 * the two peers would retry in a busy loop.
 */
const MIN_MS = 100;

export class DialPause {
  private readonly maxMs: number;
  private leader = -1;
  /** Consecutive failures to follow `leader`. */
  private times = 0;

  constructor(maxMs: number) {
    this.maxMs = maxMs;
  }

  /** Call on leaving `leader`. `isInVain` means that synchronization never completed. */
  left(leader: number, isInVain: boolean): void {
    if (leader !== this.leader) this.times = 0;
    this.leader = leader;
    this.times = isInVain ? this.times + 1 : 0;
  }

  beforeMs(leader: number): number {
    if (leader !== this.leader || this.times === 0) return 0;
    return Math.min(MIN_MS * 2 ** (this.times - 1), this.maxMs);
  }
}
