/**
 * Measures how long this server has served, across restarts. Time without power, without a quorum
 * or with the process paused is excluded, because no client could renew a lease then.
 */
import type { Cancel, Clock } from '../core/clock.ts';

export interface ServedTimeOptions {
  readonly clock: Pick<Clock, 'monotonicMs' | 'after'>;
  /** The time served by earlier incarnations. */
  readonly servedMs: number;
  /** The sampling interval. A process pause counts as at most two intervals. */
  readonly beatMs: number;
  readonly onBeat: () => void;
}

export class ServedTime {
  private readonly options: ServedTimeOptions;
  private servedMs: number;
  /** The time of the last sample; null while not serving. */
  private countedAtMs: number | null = null;
  private cancelBeat: Cancel | null = null;

  constructor(options: ServedTimeOptions) {
    this.options = options;
    this.servedMs = options.servedMs;
  }

  /** In whole milliseconds. */
  get nowMs(): number {
    this.count();
    return Math.floor(this.servedMs);
  }

  begin(): void {
    if (this.countedAtMs !== null) return;
    this.countedAtMs = this.options.clock.monotonicMs();
    this.scheduleBeat();
  }

  end(): void {
    this.count();
    this.countedAtMs = null;
    this.cancelBeat?.();
  }

  private count(): void {
    if (this.countedAtMs === null) return;
    const { clock, beatMs } = this.options;
    const nowMs = clock.monotonicMs();
    this.servedMs += Math.min(nowMs - this.countedAtMs, 2 * beatMs);
    this.countedAtMs = nowMs;
  }

  private scheduleBeat(): void {
    const { clock, beatMs, onBeat } = this.options;
    this.cancelBeat = clock.after(beatMs, () => {
      this.count();
      this.scheduleBeat();
      onBeat();
    });
  }
}
