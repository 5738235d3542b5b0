/**
 * The clock and timers of a run. The clock detects stalls of the lab process on an overloaded or
 * suspended machine. Timeouts exclude stalled time, so that a stall is not blamed on the boards.
 */
import { setTimeout as sleep } from 'node:timers/promises';

const POLL_MS = 25;
const STALL_MS = 250;

export type Maybe<T> = T | null | undefined | false;

export class RunClock {
  readonly signal: AbortSignal;
  /** While this is true, every wait with a timeout times out at once. */
  isWaitingFutile = (): boolean => false;
  private readonly originMs = performance.now();
  private readonly stalls: { readonly fromMs: number; readonly toMs: number }[] = [];
  private lastCheckMs = 0;

  /** Aborting `signal` cancels all waits. */
  constructor(signal: AbortSignal) {
    this.signal = signal;
    const timer = setInterval(() => this.detectStall(), POLL_MS).unref();
    signal.addEventListener('abort', () => clearInterval(timer));
  }

  nowMs(): number {
    return this.toRunTime(performance.now());
  }

  toRunTime(performanceMs: number): number {
    return performanceMs - this.originMs;
  }

  /** The total time for which the lab was stalled in an interval. */
  stalledMs(fromMs: number, toMs: number): number {
    this.detectStall();
    return this.stalls.reduce(
      (sum, stall) =>
        sum + Math.max(0, Math.min(toMs, stall.toMs) - Math.max(fromMs, stall.fromMs)),
      0,
    );
  }

  async sleep(ms: number): Promise<void> {
    await sleep(ms, undefined, { signal: this.signal }).catch(() => undefined);
  }

  /** Polls `condition` until it returns a value. Null on timeout or when the run is aborted. */
  async until<T>(
    timeoutMs: number,
    condition: () => Maybe<T> | Promise<Maybe<T>>,
  ): Promise<T | null> {
    const fromMs = this.nowMs();
    while (!this.signal.aborted) {
      const result = await condition();
      if (result !== null && result !== undefined && result !== false) return result;
      const nowMs = this.nowMs();
      if (nowMs - fromMs - this.stalledMs(fromMs, nowMs) >= timeoutMs) break;
      if (Number.isFinite(timeoutMs) && this.isWaitingFutile()) break;
      await this.sleep(POLL_MS);
    }
    return null;
  }

  private detectStall(): void {
    const toMs = this.nowMs();
    if (toMs - this.lastCheckMs > STALL_MS) this.stalls.push({ fromMs: this.lastCheckMs, toMs });
    this.lastCheckMs = toMs;
  }
}
