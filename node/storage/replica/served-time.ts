/**
 * Measures how long this server has served, across restarts. Containers and TTL znodes age by this
 * clock. Time without power, without a quorum or with the process paused is excluded, because no
 * client could renew a TTL znode then.
 */
import type { Cancel, Clock, Pauses } from '../../core/clock.ts';

export interface ServedTimeOptions {
  readonly clock: Pick<Clock, 'monotonicMs' | 'after'>;
  readonly pauses: Pauses;
  /** The time served by earlier incarnations. */
  readonly servedMs: number;
  /** The sampling interval. A longer pause of the process does not count. */
  readonly intervalMs: number;
  readonly onSample: () => void;
}

export class ServedTime {
  private readonly options: ServedTimeOptions;
  private servedMs: number;
  /** The time of the last sample; null while not serving. */
  private sampledAtMs: number | null = null;
  private cancelSample: Cancel | null = null;

  constructor(options: ServedTimeOptions) {
    this.options = options;
    this.servedMs = options.servedMs;
  }

  /** In whole milliseconds. */
  get nowMs(): number {
    this.sample();
    return Math.floor(this.servedMs);
  }

  begin(): void {
    if (this.sampledAtMs !== null) return;
    this.sampledAtMs = this.runningMs();
    this.scheduleSample();
  }

  end(): void {
    this.sample();
    this.sampledAtMs = null;
    this.cancelSample?.();
  }

  private sample(): void {
    if (this.sampledAtMs === null) return;
    const runningMs = this.runningMs();
    this.servedMs += Math.max(0, runningMs - this.sampledAtMs);
    this.sampledAtMs = runningMs;
  }

  /** The monotonic clock without the pauses. */
  private runningMs(): number {
    const { clock, pauses, intervalMs } = this.options;
    const nowMs = clock.monotonicMs();
    return nowMs - pauses.totalMs(intervalMs, nowMs);
  }

  private scheduleSample(): void {
    const { clock, intervalMs, onSample } = this.options;
    const sample = (): void => {
      this.sample();
      this.scheduleSample();
      onSample();
    };
    this.cancelSample = clock.after(intervalMs, sample, 'coarse');
  }
}
