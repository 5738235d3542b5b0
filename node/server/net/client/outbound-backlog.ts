/**
 * Tracks a port's unsent bytes, per connection and in total. A per-connection limit alone is not
 * enough: a thousand connections just below that limit would still exhaust memory.
 *
 * Well below the limit, connections begin to take turns for their replies, in FIFO order. While any
 * of them waits, those that do not drain are closed.
 */
import type { Cancel, Timers } from '../../../core/clock.ts';

/** A connection without progress for this long does not drain. A Wi-Fi scan pauses for 5 s. */
export const DRAIN_TIMEOUT_MS = 10_000;

export interface Sender {
  /** Changes whenever the kernel accepts data. */
  readonly progress: number;
  readonly outboundBytes: number;
  takeTurn(): void;
  evict(): void;
}

export class OutboundBacklog<C extends Sender> {
  private readonly bytesMax: number;
  private readonly congestedBytes: number;
  private readonly timers: Timers;
  private readonly backlogs = new Map<C, number>();
  private readonly waiting = new Set<C>();
  private bytes = 0;
  private areTurnsScheduled = false;
  private cancelDrainCheck: Cancel | null = null;

  constructor(bytesMax: number, replyBytesMax: number, timers: Timers) {
    this.bytesMax = bytesMax;
    // Leave space for the largest reply, and for what cannot wait, such as watch events.
    this.congestedBytes = Math.max(0, bytesMax - replyBytesMax) / 2;
    this.timers = timers;
  }

  get total(): number {
    return this.bytes;
  }

  get isFull(): boolean {
    return this.bytes > this.bytesMax;
  }

  get isCongested(): boolean {
    return this.bytes > this.congestedBytes || this.waiting.size > 0;
  }

  /** Calls `takeTurn` once there is space, and the connections ahead have had their turn. */
  enqueue(connection: C): void {
    this.waiting.add(connection);
    this.schedule();
  }

  remove(connection: C): void {
    this.waiting.delete(connection);
    this.update(connection, 0);
  }

  update(connection: C, bytes: number): void {
    this.bytes += bytes - (this.backlogs.get(connection) ?? 0);
    if (bytes === 0) this.backlogs.delete(connection);
    else this.backlogs.set(connection, bytes);
    this.schedule();
  }

  largest(): C | undefined {
    let largest: C | undefined;
    let largestBytes = 0;
    for (const [connection, bytes] of this.backlogs) {
      if (bytes <= largestBytes) continue;
      largestBytes = bytes;
      largest = connection;
    }
    return largest;
  }

  private schedule(): void {
    if (this.waiting.size === 0) {
      this.cancelDrainCheck?.();
      this.cancelDrainCheck = null;
    } else if (this.bytes > this.congestedBytes) {
      this.cancelDrainCheck ??= this.scheduleDrainCheck();
    } else if (!this.areTurnsScheduled) {
      this.areTurnsScheduled = true;
      this.timers.afterIteration(() => this.giveTurns());
    }
  }

  private giveTurns(): void {
    for (const connection of this.waiting) {
      if (this.bytes > this.congestedBytes) break;
      this.waiting.delete(connection);
      connection.takeTurn();
    }
    this.areTurnsScheduled = false;
    this.schedule();
  }

  private scheduleDrainCheck(): Cancel {
    const senders = [...this.backlogs.keys()].filter((it) => it.outboundBytes > 0);
    const before = senders.map((it) => it.progress);
    const check = (): void => {
      for (const it of senders.filter(({ progress }, i) => progress === before[i])) it.evict();
      this.schedule();
    };
    return this.timers.after(DRAIN_TIMEOUT_MS, () => {
      this.cancelDrainCheck = null;
      // After a pause of this process, the sockets must report their progress first.
      this.timers.afterIteration(check);
    });
  }
}
