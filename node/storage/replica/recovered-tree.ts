/**
 * Builds the startup state while the journal is being read: the tree with all transactions known to
 * be committed, and the most recent of them for the history window, from which a leader sends
 * DIFFs.
 */
import { performance } from 'node:perf_hooks';
import { TxnReplay } from '../../common/jute/txn-replay.ts';
import type { MetricsRegistry } from '../../common/metrics/metrics.ts';
import { DataTree } from '../../core/tree/data-tree.ts';
import { TreeImage } from '../../core/tree/tree-image.ts';
import { DEFAULT_WINDOW_LIMITS, type HistoryEntry } from '../../core/zab/history.ts';
import { TxnWindow } from '../../core/zab/txn-window.ts';
import type { Zxid } from '../../core/zxid.ts';
import type { Disk } from '../log/disk.ts';
import type { CommittedSink } from '../log/journal/replay.ts';
import { loadSnapshot } from '../log/snapshots/snapshot-reader.ts';
import { HASH_KEY } from './hash-key.ts';

export class RecoveredTree implements CommittedSink {
  /** The zxid just before the first transaction of the window. */
  base: Zxid = 0;
  private replay = new TxnReplay(new DataTree(HASH_KEY));
  private readonly window = new TxnWindow();
  private readonly disk: Disk;
  private readonly snapshotDirectory: string;
  private loadMs = 0;
  private loadedAtMs = performance.now();
  private appliedCount = 0;

  constructor(disk: Disk, snapshotDirectory: string) {
    this.disk = disk;
    this.snapshotDirectory = snapshotDirectory;
  }

  begin(snapshotZxid: Zxid): void {
    const startMs = performance.now();
    this.base = snapshotZxid;
    if (snapshotZxid !== 0) {
      const image = new TreeImage(HASH_KEY);
      loadSnapshot(this.disk, this.snapshotDirectory, snapshotZxid, image);
      this.replay = new TxnReplay(image.finish(snapshotZxid));
    }
    this.loadedAtMs = performance.now();
    this.loadMs = this.loadedAtMs - startMs;
  }

  apply({ zxid, txn }: HistoryEntry): void {
    this.replay.apply(txn);
    this.appliedCount += 1;
    this.window.push(zxid, txn);
    this.base = this.window.trim(DEFAULT_WINDOW_LIMITS) ?? this.base;
  }

  get tree(): DataTree {
    return this.replay.finish();
  }

  /** Oldest first. */
  get txns(): readonly HistoryEntry[] {
    return this.window.entriesAfter(this.base);
  }

  /**
   * Records startup metrics. As in ZooKeeper, the transaction time includes reading the journal.
   */
  recordMetrics({ summaries }: MetricsRegistry): void {
    summaries.startup_snap_load_time.record(Math.floor(this.loadMs));
    summaries.startup_txns_load_time.record(Math.floor(performance.now() - this.loadedAtMs));
    summaries.startup_txns_loaded.record(this.appliedCount);
  }
}
