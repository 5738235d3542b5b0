/** Times each transaction in a batch of commits, under ZooKeeper's metric names. */
import type { MetricsRegistry } from './metrics.ts';

/** In a batch of at least this size, the clock is read only once per COMMITS_PER_SAMPLE commits. */
const LARGE_BATCH = 32;
const COMMITS_PER_SAMPLE = 8;

export class CommitMeter {
  private readonly metrics: MetricsRegistry;
  private readonly nowMs: () => number;
  private total = 0;
  private remaining = 0;
  /** When the commits arrived, when the batch started, and when the clock was last read. */
  private arrivedMs = 0;
  private startedMs = 0;
  private sampledMs = 0;
  /** Commits applied since the last clock reading, and how many came from local clients. */
  private unsampled = 0;
  private localCount = 0;

  constructor(metrics: MetricsRegistry, nowMs: () => number) {
    this.metrics = metrics;
    this.nowMs = nowMs;
  }

  /** Call before applying a batch of commits that arrived at `arrivedMs`. */
  begin(commits: number, arrivedMs: number): void {
    const { summaries, queues } = this.metrics;
    this.total = commits;
    this.remaining = commits;
    this.arrivedMs = arrivedMs;
    this.startedMs = this.nowMs();
    this.sampledMs = this.startedMs;
    summaries.read_commit_proc_req_queued.record(queues.reads);
    summaries.write_commit_proc_req_queued.record(queues.writes);
    summaries.commit_commit_proc_req_queued.record(commits);
    this.metrics.counters.request_commit_queued += commits;
  }

  /** Call after applying a commit and replying to its local client, if any. */
  onApplied(isLocal: boolean): void {
    if (isLocal) this.localCount += 1;
    this.unsampled += 1;
    this.remaining -= 1;
    if (this.remaining > 0 && this.unsampled < COMMITS_PER_SAMPLE && this.total >= LARGE_BATCH)
      return;
    this.sample();
    if (this.remaining === 0) this.end();
  }

  private sample(): void {
    const { detailed } = this.metrics;
    const waitedMs = Math.max(0, this.sampledMs - this.arrivedMs);
    const { localCount, unsampled } = this;
    if (localCount > 0) detailed.local_write_committed_time_ms.record(waitedMs, localCount);
    if (unsampled > localCount)
      detailed.server_write_committed_time_ms.record(waitedMs, unsampled - localCount);
    const nowMs = this.nowMs();
    detailed.write_final_proc_time_ms.record((nowMs - this.sampledMs) / unsampled, unsampled);
    this.sampledMs = nowMs;
    this.unsampled = 0;
    this.localCount = 0;
  }

  private end(): void {
    const { summaries, queues } = this.metrics;
    summaries.write_commit_proc_issued.record(this.total);
    summaries.write_batch_time_in_commit_processor.record(this.sampledMs - this.startedMs);
    summaries.commit_process_time.record(Math.max(0, this.sampledMs - this.arrivedMs));
    summaries.session_queues_drained.record(queues.drained);
    summaries.reads_issued_from_session_queue.record(queues.drainedReads);
    queues.drained = 0;
    queues.drainedReads = 0;
  }
}
