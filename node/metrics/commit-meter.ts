/**
 * Times each transaction in a batch of commits, under the metric names of ZooKeeper's
 * CommitProcessor and FinalRequestProcessor.
 */
import type { MetricsRegistry } from './metrics.ts';

/** In a batch of at least `LARGE` commits, the clock is read once per `TOGETHER` commits. */
const LARGE = 32;
const TOGETHER = 8;

export class CommitMeter {
  private readonly metrics: MetricsRegistry;
  private readonly nowMs: () => number;
  private total = 0;
  private left = 0;
  /** When the commits arrived, when the batch started, and when the clock was last read. */
  private cameMs = 0;
  private beganMs = 0;
  private turnMs = 0;
  /** Commits applied since the last clock reading, and how many came from local clients. */
  private unread = 0;
  private locals = 0;

  constructor(metrics: MetricsRegistry, nowMs: () => number) {
    this.metrics = metrics;
    this.nowMs = nowMs;
  }

  /** Call before applying a batch of commits that arrived at `cameMs`. */
  begin(commits: number, cameMs: number): void {
    const { summaries, queues } = this.metrics;
    this.total = commits;
    this.left = commits;
    this.cameMs = cameMs;
    this.beganMs = this.nowMs();
    this.turnMs = this.beganMs;
    summaries.read_commit_proc_req_queued.note(queues.reads);
    summaries.write_commit_proc_req_queued.note(queues.writes);
    summaries.commit_commit_proc_req_queued.note(commits);
    this.metrics.counters.request_commit_queued += commits;
  }

  /** Call after applying a commit and replying to its local client, if any. */
  applied(isLocal: boolean): void {
    if (isLocal) this.locals += 1;
    this.unread += 1;
    this.left -= 1;
    if (this.left > 0 && this.unread < TOGETHER && this.total >= LARGE) return;
    this.read();
    if (this.left === 0) this.end();
  }

  private read(): void {
    const { detailed } = this.metrics;
    const waitedMs = Math.max(0, this.turnMs - this.cameMs);
    const { locals, unread } = this;
    if (locals > 0) detailed.local_write_committed_time_ms.note(waitedMs, locals);
    if (unread > locals) detailed.server_write_committed_time_ms.note(waitedMs, unread - locals);
    const nowMs = this.nowMs();
    detailed.write_final_proc_time_ms.note((nowMs - this.turnMs) / unread, unread);
    this.turnMs = nowMs;
    this.unread = 0;
    this.locals = 0;
  }

  private end(): void {
    const { summaries, queues } = this.metrics;
    summaries.write_commit_proc_issued.note(this.total);
    summaries.write_batch_time_in_commit_processor.note(this.turnMs - this.beganMs);
    summaries.commit_process_time.note(Math.max(0, this.turnMs - this.cameMs));
    summaries.session_queues_drained.note(queues.drained);
    summaries.reads_issued_from_session_queue.note(queues.drainedReads);
    queues.drained = 0;
    queues.drainedReads = 0;
  }
}
