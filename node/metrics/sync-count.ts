/**
 * Counts learner synchronizations in progress as ZooKeeper does: from the first packet until the
 * learner acknowledges NEWLEADER.
 */
import type { MetricsRegistry } from './metrics.ts';

export class SyncCount {
  private readonly metrics: MetricsRegistry;
  private readonly isSnapshot = new Map<number, boolean>();

  constructor(metrics: MetricsRegistry) {
    this.metrics = metrics;
  }

  begun(link: number, isSnapshot: boolean): void {
    const { counters, summaries } = this.metrics;
    this.isSnapshot.set(link, isSnapshot);
    let same = 0;
    for (const kind of this.isSnapshot.values()) if (kind === isSnapshot) same += 1;
    if (isSnapshot) {
      counters.snap_count += 1;
      summaries.inflight_snap_count.note(same);
    } else {
      counters.diff_count += 1;
      summaries.inflight_diff_count.note(same);
    }
  }

  /** The learner on this link has finished synchronizing or has disconnected. */
  over(link: number): void {
    if (this.isSnapshot.size > 0) this.isSnapshot.delete(link);
  }
}
