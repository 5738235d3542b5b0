/**
 * Decides when retained-check.ts reads back which znodes: soon after a resync or a burst, and
 * otherwise rarely. It counts changes per tick, and has no timer while nothing is unchecked.
 */
import type { Cancel, Timers } from '../../core/clock.ts';

/** If more paths are unchecked, the whole tree is checked instead. */
const BYTES_MAX = 1024 * 1024;
/** Approximate overhead per entry, excluding its path. */
const ENTRY_BYTES = 64;
/** Changes per tick. A few pipelined writes are enough for a broker to store the wrong one. */
const BURST_MIN = 4;
/** A burst has ended once the rate has been this many times lower for `CALM_TICKS`. */
const CALM_FACTOR = 10;
const CALM_TICKS = 2;
/** The minimum time between checks. It is longer for small bursts, which may be frequent. */
const REST_TICKS = 5;
const SMALL_BURST_REST_TICKS = 30;
const SMALL_BURST_MAX = 100;
/** How long changes stay unchecked without a burst, and during one that does not end. */
const WAIT_TICKS = 60;
const BUSY_WAIT_TICKS = 300;
/** Unless a burst ends, the wait is also this many times as long as the last check. */
const WAIT_FACTOR = 10;

export type Unchecked = ReadonlySet<string> | 'all';

export class CheckSchedule {
  private readonly timers: Timers;
  private readonly tickMs: number;
  private readonly tryStart: (unchecked: Unchecked) => boolean;
  private unchecked: Set<string> | 'all' = new Set();
  private bytes = 0;
  private cancel: Cancel | undefined;
  private isRequested = false;
  private isChecking = false;
  private changes = 0;
  private lastChanges = 0;
  private changesAtStart = 0;
  private pausedTicks = 0;
  private peak = 0;
  private calmTicks = 0;
  /** Ticks since the last check ended or since the first change after it. */
  private waitedTicks = 0;
  private checkTicks = 0;
  private endedAtMs = Number.NEGATIVE_INFINITY;

  /** If `tryStart` returns true, a check has begun, and `onCheckEnded` must follow. */
  constructor(timers: Timers, tickMs: number, tryStart: (unchecked: Unchecked) => boolean) {
    this.timers = timers;
    this.tickMs = tickMs;
    this.tryStart = tryStart;
  }

  get isIdle(): boolean {
    if (this.isChecking || this.isRequested) return false;
    return this.unchecked !== 'all' && this.unchecked.size === 0;
  }

  /** The running check gives way to a new burst, unless that does not end. */
  get isPaused(): boolean {
    const rate = Math.max(this.changes, this.lastChanges);
    const isBurst = rate > Math.max(SMALL_BURST_MAX, CALM_FACTOR * this.changesAtStart);
    return isBurst && this.pausedTicks < BUSY_WAIT_TICKS;
  }

  onChange(path: string): void {
    this.changes += 1;
    const { unchecked } = this;
    if (unchecked !== 'all' && !unchecked.has(path)) {
      unchecked.add(path);
      this.bytes += ENTRY_BYTES + path.length;
      if (this.bytes > BYTES_MAX) this.unchecked = 'all';
    }
    this.startTicking();
  }

  /** Checks the whole tree as soon as no burst is running. */
  requestAll(): void {
    this.unchecked = 'all';
    this.request();
  }

  /** Starts a check as soon as no burst is running, even if nothing has changed. */
  request(): void {
    this.isRequested = true;
    this.calmTicks = 0;
    this.startTicking();
  }

  /** Checks the whole tree, but only after the next change or request. */
  postponeAll(): void {
    this.unchecked = 'all';
    this.stop();
  }

  onCheckEnded(): void {
    this.isChecking = false;
    this.endedAtMs = this.timers.nowMs();
  }

  stop(): void {
    this.cancel?.();
    this.cancel = undefined;
  }

  private startTicking(): void {
    this.cancel ??= this.timers.after(this.tickMs, () => this.tick());
  }

  private tick(): void {
    const { changes } = this;
    this.cancel = undefined;
    this.changes = 0;
    this.lastChanges = changes;
    if (this.isIdle) return;
    this.startTicking();
    this.peak = Math.max(this.peak, changes);
    const isCalm = changes < BURST_MIN || changes * CALM_FACTOR <= this.peak;
    this.calmTicks = isCalm ? this.calmTicks + 1 : 0;
    if (!this.isChecking) {
      this.waitedTicks += 1;
      if (this.isDue) this.start();
    } else if (this.isPaused) this.pausedTicks += 1;
    else this.checkTicks += 1;
  }

  private get isDue(): boolean {
    const isCalm = this.calmTicks >= CALM_TICKS;
    const restTicks = this.peak > SMALL_BURST_MAX ? REST_TICKS : SMALL_BURST_REST_TICKS;
    const hasRested = this.timers.nowMs() - this.endedAtMs >= restTicks * this.tickMs;
    if (isCalm && (this.isRequested || (this.peak >= BURST_MIN && hasRested))) return true;
    const waitTicks = isCalm || this.isRequested ? WAIT_TICKS : BUSY_WAIT_TICKS;
    return this.waitedTicks >= Math.max(waitTicks, WAIT_FACTOR * this.checkTicks);
  }

  private start(): void {
    if (!this.tryStart(this.unchecked)) return;
    this.unchecked = new Set();
    this.isChecking = true;
    this.isRequested = false;
    this.bytes = 0;
    this.peak = 0;
    this.waitedTicks = 0;
    this.checkTicks = 0;
    this.pausedTicks = 0;
    this.changesAtStart = this.lastChanges;
  }
}
