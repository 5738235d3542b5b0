/**
 * Rate-limits TLS handshakes, which block the event loop for milliseconds each. One starts per
 * event-loop iteration. Only a few may be in progress at a time, because the second half of a
 * handshake cannot be scheduled: it runs as soon as the client responds.
 */
import type { Cancel, Timers } from '../../core/clock.ts';

const RUNNING_MAX = 2;
/** After this time a handshake no longer counts as running, so slow clients cannot block others. */
const SLOT_MS = 30;

export class HandshakeQueue {
  private readonly timers: Timers;
  private readonly waiting = new Set<() => void>();
  private readonly running = new Map<() => void, Cancel>();
  private isScheduled = false;

  constructor(timers: Timers) {
    this.timers = timers;
  }

  /**
   * Calls `start` later, in FIFO order. Call the returned function to free the slot when the
   * handshake ends or the connection closes.
   */
  add(start: () => void): Cancel {
    this.waiting.add(start);
    this.schedule();
    return () => this.remove(start);
  }

  private remove(start: () => void): void {
    this.waiting.delete(start);
    this.running.get(start)?.();
    this.running.delete(start);
    this.schedule();
  }

  private schedule(): void {
    if (this.isScheduled || this.waiting.size === 0 || this.running.size >= RUNNING_MAX) return;
    this.isScheduled = true;
    this.timers.afterIteration(() => {
      this.isScheduled = false;
      const [start] = this.waiting;
      if (start === undefined) return;
      this.waiting.delete(start);
      const cancel = this.timers.after(SLOT_MS, () => this.remove(start));
      this.running.set(start, cancel);
      start();
      this.schedule();
    });
  }
}
