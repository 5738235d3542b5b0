/**
 * Virtual time. Events run in time order, and in scheduling order on ties. Nothing else advances
 * the clock, so a seed determines the schedule.
 */
import type { Cancel, Clock } from '../../../node/core/clock.ts';

/** A view of virtual time that can read it and schedule events, but not advance it. */
export interface Timeline {
  readonly nowMs: number;
  at(atMs: number, run: () => void): void;
}

interface Event {
  readonly atMs: number;
  readonly run: () => void;
}

export class VirtualTime implements Timeline {
  nowMs = 0;
  private readonly events: Event[] = [];

  at(atMs: number, run: () => void): void {
    // Sorted latest first; on ties, the event scheduled last comes first.
    this.events.splice(this.findInsertIndex(atMs), 0, { atMs, run });
  }

  /** Runs the next event unless it is due after `endMs`. Returns whether one ran. */
  runNext(endMs: number): boolean {
    const event = this.events.at(-1);
    if (event === undefined || event.atMs > endMs) return false;
    this.events.pop();
    this.nowMs = Math.max(this.nowMs, event.atMs);
    event.run();
    return true;
  }

  runFor(ms: number): void {
    const endMs = this.nowMs + ms;
    while (this.runNext(endMs)) {
      // Run every event up to the end of the period.
    }
    this.nowMs = endMs;
  }

  private findInsertIndex(atMs: number): number {
    let low = 0;
    let high = this.events.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.events[middle]?.atMs ?? 0) > atMs) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

/** A server's clock on virtual time; its wall clock is `wallOffsetMs` ahead. */
export class VirtualClock implements Clock {
  readonly time = new VirtualTime();
  private readonly wallOffsetMs: number;

  constructor(wallOffsetMs = 0) {
    this.wallOffsetMs = wallOffsetMs;
  }

  nowMs(): number {
    return this.time.nowMs;
  }

  monotonicMs(): number {
    return this.time.nowMs;
  }

  wallMs(): number {
    return this.time.nowMs + this.wallOffsetMs;
  }

  after(delayMs: number, action: () => void): Cancel {
    let isCancelled = false;
    this.time.at(this.time.nowMs + delayMs, () => {
      if (!isCancelled) action();
    });
    return () => {
      isCancelled = true;
    };
  }

  afterIteration(action: () => void): void {
    this.time.at(this.time.nowMs, action);
  }
}
