/**
 * A peer's memory on disk: opens journal and snapshots, rebuilds the tree from the transactions
 * that are known to be committed, and takes snapshots when the journal has grown enough. All of the
 * runtime's disk work goes through here.
 */

import { randomInt } from 'node:crypto';
import path from 'node:path';
import { performance } from 'node:perf_hooks';
import type { JournalConfig } from '../config/peer-config.ts';
import type { Timers } from '../core/clock.ts';
import type { Log } from '../core/log-sink.ts';
import type { DataTree } from '../core/tree/data-tree.ts';
import type { TreeWalk } from '../core/tree/tree-walk.ts';
import type { HistoryState } from '../core/zab/history.ts';
import type { JournalRecord } from '../core/zab/journal-record.ts';
import { formatZxid, type Zxid } from '../core/zxid.ts';
import type { Disk } from '../log/disk.ts';
import type { BatchReport, Journal, JournalOptions } from '../log/journal/journal.ts';
import { recoverJournal } from '../log/journal/recovery.ts';
import { snapshotIsDue } from '../log/snapshots/retention.ts';
import type { SnapshotSource } from '../log/snapshots/snapshot-format.ts';
import { writeSnapshot } from '../log/snapshots/snapshot-writer.ts';
import type { MetricsRegistry } from '../metrics/metrics.ts';
import { RecoveredTree } from './recovered-tree.ts';
import { SnapshotHeldError, SnapshotPace } from './snapshot-pace.ts';
import { type Append, TurnAppends } from './turn-appends.ts';

export interface StoreOptions {
  readonly disk: Disk;
  readonly dataDir: string;
  readonly dataLogDir: string;
  readonly sid: number;
  readonly journal: JournalConfig;
  readonly log: Log;
  /** A write or flush has failed: the peer must halt. Called once. */
  readonly onFailed: (error: Error) => void;
  /** The medium has only room left to stop in good order. Called once. */
  readonly onFull: (error: Error) => void;
  /** A snapshot could not be written: the peer must halt, though its journal is whole. */
  readonly onSnapshotFailed: (error: Error) => void;
  readonly metrics: MetricsRegistry;
  readonly onFlushed?: (flushMs: number) => void;
  readonly newSeed: (() => number) | undefined;
  /** No snapshot is due before so much has been logged; LOG_BYTES_MIN unless given. */
  readonly snapshotLogBytesMin?: number | undefined;
  /** Runs when the input of this turn has been read. */
  readonly defer: (run: () => void) => void;
  readonly timers: Timers;
  /** The append with this token, and all before it, are on the medium. */
  readonly onDurable: (token: number) => void;
}

export interface OpenedStore {
  readonly store: Store;
  readonly tree: DataTree;
  readonly history: HistoryState;
}

const CLOSED = new SnapshotHeldError('this peer stops');

/** Room for so many files of the journal is left when snapshots cannot wait any longer. */
const SPARE_SEGMENTS = 8;

export class Store {
  private readonly options: StoreOptions;
  private readonly journal: Journal;
  private readonly appends: TurnAppends;
  private readonly pace: SnapshotPace;
  private snapshotBytes: number;
  private isSnapshotting = false;
  private isClosed = false;
  private isAbandoned = false;
  private snapshotsUnderWay = 0;
  private onSnapshotsEnded: (() => void) | null = null;

  private constructor(options: StoreOptions, journal: Journal, snapshotBytes: number) {
    this.options = options;
    this.journal = journal;
    this.appends = new TurnAppends({ ...options, journal });
    this.snapshotBytes = snapshotBytes;
    this.pace = new SnapshotPace(options.timers);
  }

  /** Blocks. Throws the errors of recovery, each with its remedy. */
  static open(options: StoreOptions): OpenedStore {
    const { summaries } = options.metrics;
    const startMs = performance.now();
    const rebuilt = new RecoveredTree(options.disk, snapshotDirectory(options));
    const journalOptions: JournalOptions = {
      disk: options.disk,
      directory: path.join(options.dataLogDir, 'journal'),
      snapshotDirectory: snapshotDirectory(options),
      sid: options.sid,
      newSeed: options.newSeed ?? (() => randomInt(2 ** 32)),
      // The appends of a turn have been gathered already.
      defer: (run) => run(),
      after: (delayMs, run) => options.timers.after(delayMs, run),
      ...options.journal,
      onFailed: options.onFailed,
      onFull: options.onFull,
      onBatch: (report) => {
        noteBatch(options.metrics, report);
        options.onFlushed?.(report.flushMs);
      },
    };
    const recovered = recoverJournal(journalOptions, rebuilt);
    const { tree } = rebuilt;
    rebuilt.note(options.metrics);
    for (const damage of recovered.damagedSnapshots) options.log.warn(damage);
    if (recovered.tornBytesDropped > 0) {
      options.log.warn('cut a torn tail off the journal: what stood after the last valid record', {
        bytes: recovered.tornBytesDropped,
      });
    }
    summaries.dbinittime.note(Math.floor(performance.now() - startMs));
    const history: HistoryState = {
      acceptedEpoch: recovered.promisedEpoch,
      currentEpoch: recovered.currentEpoch,
      ancestry: recovered.epochs,
      committed: recovered.committed,
      confirmed: recovered.confirmed,
      base: rebuilt.base,
      entries: [...rebuilt.txns, ...recovered.txns],
      hasVote: recovered.hasVote,
    };
    options.log.info('recovered', {
      snapshot: formatZxid(recovered.snapshotZxid),
      committed: formatZxid(recovered.committed),
      logged: formatZxid(recovered.txns.at(-1)?.zxid ?? recovered.committed),
      znodes: tree.nodeCount,
    });
    const store = new Store(options, recovered.journal, recovered.snapshotBytes);
    return { store, tree, history };
  }

  append(append: Append): void {
    if (this.isClosed) return;
    this.options.metrics.counters.sync_processor_request_queued += append.records.length;
    noteTxns(this.options.metrics, append.records);
    this.appends.add(append);
  }

  /** Hands the journal what this turn has gathered, before it ends. */
  flush(): void {
    this.appends.flush();
  }

  /** Starts a snapshot of `tree` when enough has been logged since the last one. */
  snapshotIfDue(tree: DataTree, committed: () => Zxid): void {
    if (this.isSnapshotting || this.isClosed || this.pace.isHeld) return;
    const { snapshotLogBytesMin } = this.options;
    const { sinceSnapshot } = this.journal;
    if (!snapshotIsDue(sinceSnapshot, this.snapshotBytes, snapshotLogBytesMin)) return;
    this.isSnapshotting = true;
    const walk = tree.startWalk();
    const { zxid } = walk;
    const pace: SnapshotSource['pace'] = (bytes, done) => this.pace.next(bytes, walk.backlog, done);
    this.writeWalk(walk, { pace }, (error) => {
      this.isSnapshotting = false;
      if (this.isClosed) return;
      if (error instanceof SnapshotHeldError) {
        return this.options.log.info(`gave up a snapshot: ${error.message}`);
      }
      if (error !== null) return this.options.onSnapshotFailed(error);
      const record: JournalRecord = { type: 'snapshot', zxid, isReset: false };
      this.log(record, committed(), () => this.journal.purge());
    });
  }

  /** Appends a record that the core has not asked for; `done` runs when it is on the medium. */
  log(record: JournalRecord, committed: Zxid, done: () => void): void {
    this.appends.flush();
    this.journal.append([record], committed, done);
  }

  /**
   * No snapshot is taken from now on, and one that is under way is given up, until the same reason
   * is released: the board is too hot, say, or its voltage is low.
   */
  holdSnapshots(reason: string): void {
    this.pace.hold(reason);
  }

  releaseSnapshots(reason: string): void {
    this.pace.release(reason);
  }

  /**
   * Whether the medium fills: files of the journal are used again only after a snapshot, and a full
   * medium ends the peer.
   */
  get isSpaceShort(): boolean {
    const { disk, dataDir, dataLogDir, journal } = this.options;
    const freeBytes = Math.min(disk.freeBytesSync(dataDir), disk.freeBytesSync(dataLogDir));
    return freeBytes < 2 * this.snapshotBytes + SPARE_SEGMENTS * journal.segmentBytes;
  }

  /**
   * Writes a snapshot of `tree` as it is now, without pauses and in spite of holds, because a peer
   * waits for it. `done` runs when it is on the medium, unless the store is closed before.
   */
  writeTree(tree: DataTree, done: (error: Error | null) => void): { readonly zxid: Zxid } {
    const walk = tree.startWalk();
    this.writeWalk(walk, {}, (error) => {
      if (!this.isClosed) done(error);
    });
    return { zxid: walk.zxid };
  }

  private writeWalk(
    walk: TreeWalk,
    pace: Pick<SnapshotSource, 'pace'>,
    done: (error: Error | null) => void,
  ): void {
    const { disk, sid, log, metrics } = this.options;
    const startMs = performance.now();
    this.snapshotsUnderWay += 1;
    writeSnapshot(
      disk,
      snapshotDirectory(this.options),
      sid,
      { ...this.sourceOf(walk), ...pace, journal: this.journal.end },
      (error, report) => {
        walk.close();
        if (report !== null) {
          this.snapshotBytes = report.bytes;
          metrics.summaries.snapshottime.note(Math.floor(performance.now() - startMs));
          log.info('wrote a snapshot', {
            zxid: formatZxid(report.zxid),
            bytes: report.bytes,
            znodes: report.nodes,
          });
        }
        done(error);
        this.snapshotsUnderWay -= 1;
        if (this.snapshotsUnderWay === 0) this.onSnapshotsEnded?.();
      },
    );
  }

  /** The peer has halted: no write begins any more, of the journal or of a snapshot. */
  abandon(): void {
    this.isClosed = true;
    this.isAbandoned = true;
    this.journal.abandon();
  }

  /**
   * Takes no more appends and gives up a snapshot that is under way. `done` runs when all that was
   * appended is durable and nothing is being written.
   */
  close(done: () => void): void {
    this.isClosed = true;
    this.pace.hold(CLOSED.message);
    this.appends.flush();
    this.journal.close(() => {
      if (this.snapshotsUnderWay === 0 || this.isAbandoned) done();
      else this.onSnapshotsEnded = done;
    });
  }

  private sourceOf(walk: TreeWalk): SnapshotSource {
    return {
      zxid: walk.zxid,
      *sessions() {
        for (const { id, timeoutMs } of walk.sessions) yield [id, timeoutMs] as const;
      },
      next: (limit) => walk.next(limit),
      problem: () => (this.isClosed ? CLOSED : null),
      isGivenUp: () => this.isAbandoned,
    };
  }
}

function noteTxns({ journal }: MetricsRegistry, records: readonly JournalRecord[]): void {
  for (const record of records) {
    if (record.type !== 'txn') continue;
    journal.txns += 1;
    journal.txnBytes += record.txn.length;
  }
}

/** The way of a transaction to the medium, under the names of ZooKeeper's SyncRequestProcessor. */
function noteBatch(metrics: MetricsRegistry, batch: BatchReport): void {
  const { summaries, detailed, journal } = metrics;
  journal.flushes += 1;
  journal.journalBytes += batch.bytes;
  const { takenAtMs, durableAtMs } = batch;
  summaries.fsynctime.note(batch.flushMs);
  metrics.longest.flush.note(batch.flushMs);
  summaries.sync_processor_batch_size.note(batch.records);
  summaries.sync_processor_queue_size.note(batch.queuedRecords);
  summaries.sync_process_time.note(durableAtMs - takenAtMs);
  detailed.sync_processor_queue_flush_time_ms.note(batch.flushMs);
  for (const { appendedAtMs } of batch.appends) {
    detailed.sync_processor_queue_time_ms.note(takenAtMs - appendedAtMs);
    detailed.sync_processor_queue_and_flush_time_ms.note(durableAtMs - appendedAtMs);
  }
}

function snapshotDirectory(options: StoreOptions): string {
  return path.join(options.dataDir, 'snapshots');
}
