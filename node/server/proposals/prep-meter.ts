/**
 * Measures request preparation on the leader and counts outstanding changes, under the metric names
 * of ZooKeeper's PrepRequestProcessor.
 */

import type { MetricsRegistry } from '../../common/metrics/metrics.ts';
import type { Clock } from '../../core/clock.ts';
import type { Preparer } from '../../core/request/prepare.ts';
import type { WindowMetrics } from './proposal-window.ts';

/** Reading the clock costs as much as preparing a small write, so a burst is only sampled. */
const REQUESTS_PER_SAMPLE = 8;

export class PrepMetrics implements WindowMetrics {
  private readonly metrics: MetricsRegistry;
  private readonly clock: Pick<Clock, 'monotonicMs'>;
  private readonly preparer: Pick<Preparer, 'pendingChanges'>;
  private changes = 0;
  private burstWallMs = 0;
  private burstRequests = 0;
  private buildMs = 0;
  private proposeMs = 0;

  constructor(
    metrics: MetricsRegistry,
    clock: Pick<Clock, 'monotonicMs'>,
    preparer: Pick<Preparer, 'pendingChanges'>,
  ) {
    this.metrics = metrics;
    this.clock = clock;
    this.preparer = preparer;
  }

  nowMs(): number {
    return this.clock.monotonicMs();
  }

  recordQueued(queueLength: number): void {
    this.metrics.counters.prep_processor_request_queued += 1;
    this.metrics.summaries.prep_processor_queue_size.record(queueLength);
  }

  recordDequeued(waitedMs: number): void {
    this.metrics.detailed.prep_processor_queue_time_ms.record(waitedMs);
  }

  /** The current time, or null if this request is to count with the durations of the last one. */
  start(wallMs: number, mayBeSlow: boolean): number | null {
    if (wallMs !== this.burstWallMs || mayBeSlow) this.burstRequests = 0;
    this.burstWallMs = wallMs;
    const index = this.burstRequests++;
    return index < REQUESTS_PER_SAMPLE || index % REQUESTS_PER_SAMPLE === 0 ? this.nowMs() : null;
  }

  /** Records that a transaction was built; returns the argument for `recordProposed`. */
  recordBuilt(startMs: number | null, closesSession: boolean): number | null {
    const { counters, summaries, detailed } = this.metrics;
    let nowMs: number | null = null;
    if (startMs !== null) {
      nowMs = this.nowMs();
      this.buildMs = nowMs - startMs;
    }
    summaries.prep_process_time.record(this.buildMs);
    if (closesSession) detailed.close_session_prep_time.record(this.buildMs);
    const changes = this.preparer.pendingChanges;
    counters.outstanding_changes_queued += changes - this.changes;
    this.changes = changes;
    return nowMs;
  }

  /** Records that the transaction was passed to the journal and the followers. */
  recordProposed(builtAtMs: number | null): void {
    if (builtAtMs !== null) this.proposeMs = this.nowMs() - builtAtMs;
    this.metrics.summaries.proposal_process_time.record(this.proposeMs);
  }

  recordApplied(): void {
    const changes = this.preparer.pendingChanges;
    this.metrics.counters.outstanding_changes_removed += this.changes - changes;
    this.changes = changes;
  }
}
