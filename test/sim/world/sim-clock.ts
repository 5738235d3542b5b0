/**
 * The clocks of one board. The monotonic one begins with the process and may run a little fast or
 * slow; the wall clock may be set to anything at any time, and nothing but dates may follow it.
 */
import type { Cancel, Clock } from '../../../node/core/clock.ts';
import type { Timeline } from '../../helpers/sim/virtual-time.ts';
import type { SimHost } from './host.ts';

/** 2026-01-01 UTC, so that dates look like dates. */
const WALL_START_MS = Date.UTC(2026, 0, 1);

/** Sub-millisecond remainders of floating point are no reason to wait again. */
const EARLY_MS = 1e-6;

/** What a board counts time with, over all its processes. It may change its pace. */
export class Crystal {
  private readonly time: Timeline;
  private pace: number;
  private countedMs = 0;
  private sinceMs: number;

  constructor(time: Timeline, rate: number) {
    this.time = time;
    this.pace = rate;
    this.sinceMs = time.nowMs;
  }

  /** Own seconds for each second of the simulation: 1.0002 gains 200 ppm. */
  get rate(): number {
    return this.pace;
  }

  get nowMs(): number {
    return this.countedMs + (this.time.nowMs - this.sinceMs) * this.pace;
  }

  drift(rate: number): void {
    this.countedMs = this.nowMs;
    this.sinceMs = this.time.nowMs;
    this.pace = rate;
  }
}

export class SimClock implements Clock {
  private readonly host: SimHost;
  private readonly crystal: Crystal;
  private readonly startedAtMs: number;
  private wallOffsetMs: number;

  constructor(host: SimHost, crystal: Crystal, wallOffsetMs: number) {
    this.host = host;
    this.crystal = crystal;
    this.startedAtMs = crystal.nowMs;
    this.wallOffsetMs = wallOffsetMs;
  }

  monotonicMs(): number {
    return this.crystal.nowMs - this.startedAtMs;
  }

  nowMs(): number {
    return this.monotonicMs();
  }

  wallMs(): number {
    return WALL_START_MS + Math.floor(this.crystal.nowMs + this.wallOffsetMs);
  }

  /** Somebody sets the date. */
  jump(byMs: number): void {
    this.wallOffsetMs += byMs;
  }

  after(delayMs: number, action: () => void): Cancel {
    let isCancelled = false;
    const dueMs = this.monotonicMs() + Math.max(0, delayMs);
    const wait = (ms: number): void => {
      this.host.later(ms / this.crystal.rate, () => {
        if (isCancelled) return;
        // The crystal may have slowed down meanwhile.
        const leftMs = dueMs - this.monotonicMs();
        if (leftMs > EARLY_MS) wait(leftMs);
        else action();
      });
    };
    wait(Math.max(0, delayMs));
    return () => {
      isCancelled = true;
    };
  }

  afterTurn(action: () => void): void {
    this.host.later(0, action);
  }
}
