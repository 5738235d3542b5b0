/** Derives rates from the request summaries, which adds no cost per request. */
import type { ServerLoad } from '../../core/boards/server-stats.ts';
import type { MetricsRegistry } from './metrics.ts';
import type { Summary } from './summary.ts';

export interface MeasuredLoad extends ServerLoad {
  /** Transactions of all clients of the ensemble. */
  readonly commitsPerSecond: number;
}

type Totals = Pick<Summary, 'count' | 'sum'>;

const ZERO: Totals = { count: 0, sum: 0 };

export class LoadMeter {
  private readonly metrics: MetricsRegistry;
  private readonly totals = new Map<Summary, Totals>();
  private measuredAtMs: number;

  constructor(metrics: MetricsRegistry, nowMs: number) {
    this.metrics = metrics;
    this.measuredAtMs = nowMs;
  }

  /** The load since the last call. */
  measure(nowMs: number): MeasuredLoad {
    const { detailed } = this.metrics;
    const seconds = (nowMs - this.measuredAtMs) / 1000;
    this.measuredAtMs = nowMs;
    const writes = this.increaseOf(detailed.write_commitproc_time_ms);
    return {
      commitsPerSecond: this.increaseOf(detailed.propagation_latency).count / seconds,
      readsPerSecond: this.increaseOf(detailed.read_final_proc_time_ms).count / seconds,
      writesPerSecond: writes.count / seconds,
      writeLatencyMs: writes.count === 0 ? null : writes.sum / writes.count,
    };
  }

  private increaseOf(summary: Summary): Totals {
    const { count, sum } = summary;
    const previous = this.totals.get(summary) ?? ZERO;
    this.totals.set(summary, { count, sum });
    // A decrease means that the four-letter word `srst` has reset the summaries.
    const base = count < previous.count || sum < previous.sum ? ZERO : previous;
    return { count: count - base.count, sum: sum - base.sum };
  }
}
