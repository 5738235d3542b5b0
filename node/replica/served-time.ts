/**
 * Measures how long this server has served, across restarts. Containers and TTL znodes age by this
 * clock. Time without power, without a quorum or with the process paused is excluded, because no
 * client could renew a TTL znode then.
 */
import type { Cancel, Clock } from '../core/clock.ts';

export interface ServedTimeOptions {
  readonly clock: Pick<Clock, 'monotonicMs' | 'after'>;
  /** The time served by earlier incarnations. */
  readonly servedMs: number;
  /** The sampling interval. A process pause counts as at most two intervals. */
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
    this.sampledAtMs = this.options.clock.monotonicMs();
    this.scheduleSample();
  }

  end(): void {
    this.sample();
    this.sampledAtMs = null;
    this.cancelSample?.();
  }

  private sample(): void {
    if (this.sampledAtMs === null) return;
    const { clock, intervalMs } = this.options;
    const nowMs = clock.monotonicMs();
    this.servedMs += Math.min(nowMs - this.sampledAtMs, 2 * intervalMs);
    this.sampledAtMs = nowMs;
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
