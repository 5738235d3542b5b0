/** Totals over all session queues, as ZooKeeper's CommitProcessor counts them. */
export class QueueTotals {
  /** Writes and syncs waiting for their commit, and reads queued behind them. */
  writes = 0;
  reads = 0;
  /** Sessions with a queued request. */
  sessions = 0;
  /** Queues drained by a commit, and the reads released, since the last batch ended. */
  drained = 0;
  drainedReads = 0;
}
