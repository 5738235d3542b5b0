/**
 * The journal stores this server's acknowledged transactions and accepted epochs ("promises").
 * `append` queues records, and the `onDurable` callbacks run in order after the flush. One write is
 * in flight at a time; records appended meanwhile form the next batch. `recovery.ts` reads and
 * opens the journal at startup.
 *
 * Acknowledging a record must wait for `onDurable`. A failed write or flush is never retried,
 * because the kernel may have dropped the dirty pages and then report success. After the first
 * failure, `onFailed` is called once and the journal does nothing more.
 */
import path from 'node:path';
import { performance } from 'node:perf_hooks';
import { assertNever, failInvariant, invariant } from '../../../core/invariant.ts';
import type { JournalRecord } from '../../../core/zab/journal-record.ts';
import type { Zxid } from '../../../core/zxid.ts';
import type { DiskFile, Done } from '../disk.ts';
import { DiskFullError, explainDiskError } from '../errors.ts';
import type { LogSize } from '../snapshots/retention.ts';
import { type JournalEnd, snapshotName, snapshotZxid } from '../snapshots/snapshot-format.ts';
import type { BlockLayout } from './batch.ts';
import { EndMarkWriter } from './end-mark.ts';
import type { FileRemover } from './file-remover.ts';
import { Fold, type FoldState } from './fold.ts';
import type { JournalLocation } from './journal-reader.ts';
import { type RecordBody, recordBytes } from './record.ts';
import { encodeRecord } from './record-body.ts';
import { SegmentWriter, type SegmentWriterStart, type StoredSegment } from './segment-writer.ts';

/** 4 MiB: one allocation unit of an SD card. */
export const SEGMENT_BYTES = 4 * 1024 * 1024;
/** Disk blocks are this size or a multiple of it. */
const BLOCK_BYTES = 4096;
/** Bounds the time that one flush takes, and the memory of a batch. */
const BATCH_BYTES_MAX = 1024 * 1024;
const LARGE_RECORD_BYTES = 1024;

let largeBytes = 0;

/** The total size of the large records that this process has appended. It sizes the heap. */
export function largeRecordBytes(): number {
  return largeBytes;
}

export interface BatchReport {
  readonly records: number;
  /** The bytes written, rounded up to whole blocks. */
  readonly bytes: number;
  /** Queue length when the batch was formed, including its own records. */
  readonly queuedRecords: number;
  readonly appends: readonly { readonly appendedAtMs: number }[];
  /** When the batch was formed and when it became durable, by `performance.now()`. */
  readonly startedAtMs: number;
  readonly durableAtMs: number;
  /** Duration of the write, including the flush. */
  readonly flushMs: number;
}

export interface JournalOptions extends JournalLocation {
  /** A 32-bit random number for each new segment. */
  readonly newSeed: () => number;
  /** A write or flush failed, and the server must stop. Called at most once. */
  readonly onFailed: (error: Error) => void;
  /**
   * There is no free space for another segment, but the open one has enough for a clean shutdown.
   * Called at most once. Without this handler, a full disk is an ordinary failure.
   */
  readonly onFull?: (error: Error) => void;
  /** Called before a new segment needs disk space. */
  readonly onAllocate?: () => void;
  /** Takes an obsolete snapshot out of its directory, or else leaves it to `remove`. */
  readonly retire?: (
    zxid: Zxid,
    isDamaged: boolean,
    remove: (done: Done) => void,
    done: Done,
  ) => void;
  readonly onBatch?: (report: BatchReport) => void;
  /** The size of a segment file, a multiple of the block size. */
  readonly segmentBytes?: number;
  /** The last run crashed early. If that repeats, each start must not zero-fill a whole segment. */
  readonly hasCrashedEarly?: boolean;
  readonly blockBytes?: number;
  /**
   * Lets a batch share a block with the previous one. Unsafe on SD cards, where power loss during a
   * write can destroy the whole block, including acknowledged records.
   */
  readonly isPacked?: boolean;
  readonly batchBytesMax?: number;
  /** Minimum time between the starts of two flushes. An isolated write never waits. */
  readonly flushIntervalMs?: number;
  /** Schedules the first write of an idle journal. Default: `setImmediate`. */
  readonly defer?: (run: () => void) => void;
  readonly after?: (delayMs: number, run: () => void) => void;
}

export function blockLayoutOf({ blockBytes, isPacked }: JournalOptions): BlockLayout {
  return { blockBytes: blockBytes ?? BLOCK_BYTES, isPacked: isPacked ?? false };
}

/** The state that recovery passes to the journal. */
export interface JournalStart extends SegmentWriterStart {
  readonly state: FoldState;
  readonly sinceSnapshot: LogSize;
  /** The end mark, open for durable writes. */
  readonly markFile: DiskFile;
}

interface Append {
  readonly records: readonly JournalRecord[];
  readonly bodies: readonly RecordBody[];
  readonly bytes: number;
  readonly committed: Zxid;
  readonly startsSegment: boolean;
  readonly onDurable: () => void;
  readonly appendedAtMs: number;
}

type Phase = 'idle' | 'deferred' | 'busy' | 'failed' | 'closed';

export class Journal {
  private readonly options: JournalOptions;
  private readonly batchBytesMax: number;
  private readonly segmentBytes: number;
  private readonly segments: SegmentWriter;
  private readonly marks: EndMarkWriter;
  /** Starts a mark that waits for the batch in flight. */
  private pendingMark: (() => void) | null = null;
  private phase: Phase = 'idle';
  private queue: Append[] = [];
  private queuedByteCount = 0;
  private queuedRecords = 0;
  private lastBatchAtMs = Number.NEGATIVE_INFINITY;
  /** The state after all appended records. Used to reject any record that recovery would reject. */
  private readonly accepted: Fold;
  /** The state after all records submitted to the disk. A new segment starts with a copy of it. */
  private readonly written: Fold;
  /** Transactions up to this zxid may be purged, because durable snapshots cover them. */
  private durablePurgeableZxid: Zxid;
  private logSize: LogSize;
  private isPurging = false;
  private onClosed: (() => void) | null = null;

  /** Use `recoverJournal` to create a journal. */
  constructor(options: JournalOptions, start: JournalStart) {
    this.options = options;
    this.segmentBytes = options.segmentBytes ?? SEGMENT_BYTES;
    this.batchBytesMax = options.batchBytesMax ?? BATCH_BYTES_MAX;
    const { disk, directory, sid, newSeed, onAllocate } = options;
    const files = { disk, directory, sid, newSeed, onAllocate, segmentBytes: this.segmentBytes };
    const onNextFailed = (error: Error): void => this.onNextSegmentFailed(error);
    this.segments = new SegmentWriter({ ...files, ...blockLayoutOf(options), onNextFailed }, start);
    this.marks = new EndMarkWriter(start.markFile);
    this.accepted = new Fold(start.state);
    this.written = new Fold(start.state);
    this.durablePurgeableZxid = this.written.purgeableZxid;
    this.logSize = start.sinceSnapshot;
  }

  /** Journal size since the last snapshot record, as input for `isSnapshotDue`. */
  get sinceSnapshot(): LogSize {
    return this.logSize;
  }

  /** Bytes appended but not yet submitted to the disk. */
  get queuedBytes(): number {
    return this.queuedByteCount;
  }

  /** The journal is durable up to this position. */
  get end(): JournalEnd {
    return this.segments.end;
  }

  get segmentCount(): number {
    return this.segments.count;
  }

  /** The last zxid appended, durable or not. */
  get last(): Zxid {
    return this.accepted.last;
  }

  get storedSegments(): readonly StoredSegment[] {
    return this.segments.stored;
  }

  /** The snapshots from which a restart could replay the segments, oldest first. */
  get storedSnapshots(): readonly Zxid[] {
    const { snapshots } = this.written.state;
    const { precedingZxid } = this.segments;
    return snapshots.filter((zxid) => zxid >= precedingZxid || zxid === snapshots.at(-1));
  }

  /** The recorded snapshots, except a leader's that may hold uncommitted transactions. */
  get confirmedSnapshots(): readonly Zxid[] {
    const { snapshots, confirmed } = this.accepted.state;
    return snapshots.filter((zxid) => zxid <= confirmed);
  }

  get sealedZxid(): Zxid {
    return this.segments.sealedZxid;
  }

  get remover(): FileRemover {
    return this.segments.remover;
  }

  /** False while a purge is running, when `purge` does nothing. */
  get canPurge(): boolean {
    return !this.isPurging;
  }

  get isWriting(): boolean {
    return this.phase === 'busy';
  }

  /**
   * Queues `records` as one unit. `committed` is the current commit point; it is stored with the
   * batch and needs no extra flush. A record that recovery would reject is an invariant violation.
   * After a failure or `close`, this does nothing and `onDurable` never runs.
   */
  append(
    records: readonly JournalRecord[],
    committed: Zxid,
    onDurable: () => void,
    startsSegment = false,
  ): void {
    // Drop late records without acknowledging them. A snapshot can finish during shutdown.
    if (this.phase === 'failed' || this.phase === 'closed' || this.onClosed !== null) return;
    const bodies: RecordBody[] = [];
    let bytes = 0;
    for (const record of records) {
      const problem = this.accepted.problem(record);
      if (problem !== null) failInvariant('an appended record continues the journal', { problem });
      this.accepted.apply(record);
      const body = encodeRecord(record);
      bodies.push(body);
      bytes += recordBytes(body.payload.length);
      if (body.payload.length >= LARGE_RECORD_BYTES) largeBytes += body.payload.length;
      if (record.type === 'snapshot') this.logSize = { writtenBytes: 0, allocatedBytes: 0 };
    }
    this.accepted.commit(committed);
    const appendedAtMs = performance.now();
    this.queue.push({
      records,
      bodies,
      bytes,
      committed,
      startsSegment,
      onDurable,
      appendedAtMs,
    });
    this.queuedByteCount += bytes;
    this.queuedRecords += records.length;
    if (this.phase !== 'idle') return;
    this.phase = 'deferred';
    (this.options.defer ?? setImmediate)(() => {
      if (this.phase === 'deferred') this.writeNext();
    });
  }

  /**
   * Records the durable end in the end mark. Appends never wait for it. Call this again only after
   * `done`, which does not run after a failure or `close`.
   */
  mark(done: () => void): void {
    if (this.phase === 'failed' || this.phase === 'closed') return;
    const start = (): void => {
      this.pendingMark = null;
      this.writeMark(false, (error) => {
        if (error !== null) this.fail(error, this.options.snapshotDirectory);
        else if (this.phase !== 'failed' && this.phase !== 'closed') done();
      });
    };
    // Only between two batches does `written` describe the durable end.
    if (this.phase === 'busy') this.pendingMark = start;
    else start();
  }

  /**
   * Appends an empty batch to an idle journal. It stores the commit point, and proves that the
   * previous batch was flushed. It is not worth a new segment.
   */
  seal(committed: Zxid): void {
    if (this.phase !== 'idle' || this.segments.remainingBytes < 0) return;
    this.append([], committed, () => {});
  }

  /** Returns true once an append with `startsSegment` would not make later appends wait. */
  prepareSegment(): boolean {
    return this.segments.prepare();
  }

  /**
   * Removes the segments and snapshots that the two newest durable snapshots make obsolete.
   * `verifiedZxid` names a durably recorded snapshot that needs no older one to fall back on.
   */
  purge(done: () => void = () => {}, verifiedZxid: Zxid = 0): void {
    if (this.isPurging || this.phase === 'failed' || this.phase === 'closed') return done();
    this.isPurging = true;
    const purgeable = this.durablePurgeableZxid;
    // Spares would keep the space that the next snapshot needs.
    const sparesMax = verifiedZxid > 0 ? 1 : Number.POSITIVE_INFINITY;
    this.segments.purge(Math.max(purgeable, verifiedZxid), sparesMax, (segmentsError) => {
      if (segmentsError !== null) return this.fail(segmentsError);
      const oldest = Math.max(purgeable, Math.min(verifiedZxid, this.segments.precedingZxid));
      // After the segments, so that no segment is left without its base snapshot.
      const isObsolete = (zxid: Zxid): boolean => zxid < oldest;
      this.removeSnapshots(isObsolete, (snapshotsError) => {
        if (snapshotsError !== null) return this.fail(snapshotsError);
        this.isPurging = false;
        done();
      });
    });
  }

  /** No snapshot may be in progress or have a record that is not durable. Requires `canPurge`. */
  removeUnusedSnapshots(done: Done): void {
    const { snapshots } = this.written.state;
    this.removeSnapshots((zxid) => !snapshots.includes(zxid), done);
  }

  /** Stops accepting records. `done` runs once the file is flushed and closed, or on failure. */
  close(done: () => void): void {
    if (this.phase === 'failed' || this.phase === 'closed') return done();
    this.onClosed = done;
    if (this.phase === 'idle') this.finishClose();
    else if (this.phase === 'deferred') this.writeNext();
  }

  /** Stops all writes and callbacks. Called when the server halts. */
  abandon(): void {
    if (this.phase === 'failed') return;
    this.phase = 'closed';
    this.segments.abandon();
    this.marks.abandon();
    this.queue = [];
    this.queuedByteCount = 0;
    this.queuedRecords = 0;
  }

  private removeSnapshots(isObsolete: (zxid: Zxid) => boolean, done: Done): void {
    const { disk, snapshotDirectory, retire } = this.options;
    disk.list(snapshotDirectory, (listError, all) => {
      const zxids = all.flatMap((name) => snapshotZxid(name) ?? []).filter(isObsolete);
      const removeNext: Done = (error) => {
        const zxid = zxids.shift();
        const hasEnded = this.phase === 'failed' || this.phase === 'closed';
        if (error !== null || zxid === undefined || hasEnded) return done(error);
        const file = path.join(snapshotDirectory, snapshotName(zxid));
        const remove = (next: Done): void => this.remover.remove(file, next);
        const onRemoved: Done = (removeError) => {
          if (removeError !== null) return done(removeError);
          disk.syncDirectory(snapshotDirectory, removeNext);
        };
        if (retire === undefined) remove(onRemoved);
        else retire(zxid, this.remover.damaged.has(file), remove, onRemoved);
      };
      removeNext(listError);
    });
  }

  private writeNext(): void {
    const [first] = this.queue;
    if (first === undefined) {
      invariant(this.queuedByteCount === 0, 'an idle journal has written every append');
      this.phase = 'idle';
      if (this.onClosed !== null) this.finishClose();
      return;
    }
    const waitMs = this.lastBatchAtMs + (this.options.flushIntervalMs ?? 0) - performance.now();
    if (waitMs > 0 && this.onClosed === null) return this.writeLater(waitMs);
    this.phase = 'busy';
    const { segments } = this;
    const hasSpace = first.bytes <= segments.remainingBytes || segments.isEmpty;
    if (hasSpace && !first.startsSegment) return this.write();
    segments.roll(this.written.state, (error) => {
      if (this.phase !== 'busy') return;
      if (error !== null) return this.fail(error);
      const { writtenBytes, allocatedBytes } = this.logSize;
      this.logSize = { writtenBytes, allocatedBytes: allocatedBytes + this.segmentBytes };
      this.write();
    });
  }

  private writeLater(waitMs: number): void {
    this.phase = 'deferred';
    const after = this.options.after ?? ((delayMs, run) => void setTimeout(run, delayMs));
    after(waitMs, () => {
      if (this.phase === 'deferred') this.writeNext();
    });
  }

  /** Dequeues as many whole appends as fit the batch limit and the segment, but at least one. */
  private takeBatch(): Append[] {
    const bytesMax = Math.min(this.batchBytesMax, this.segments.remainingBytes);
    let bytes = 0;
    let count = 0;
    for (const append of this.queue) {
      if (count > 0 && (bytes + append.bytes > bytesMax || append.startsSegment)) break;
      bytes += append.bytes;
      count += 1;
    }
    this.queuedByteCount -= bytes;
    return this.queue.splice(0, count);
  }

  private write(): void {
    invariant(this.phase === 'busy', 'a failed or closed journal writes no records');
    const { queuedRecords } = this;
    const startedAtMs = performance.now();
    this.lastBatchAtMs = startedAtMs;
    const appends = this.takeBatch();
    const bodies = collectBodies(appends);
    this.queuedRecords -= bodies.length;
    const committed = appends.reduce((max, append) => Math.max(max, append.committed), 0);
    this.segments.write(bodies, committed, (error, bytes) => {
      if (this.phase !== 'busy') return;
      if (error !== null) return this.fail(error);
      this.durablePurgeableZxid = this.written.purgeableZxid;
      const { writtenBytes, allocatedBytes } = this.logSize;
      this.logSize = { writtenBytes: writtenBytes + bytes, allocatedBytes };
      const durableAtMs = performance.now();
      const times = { startedAtMs, durableAtMs, flushMs: durableAtMs - startedAtMs };
      this.options.onBatch?.({ appends, queuedRecords, records: bodies.length, bytes, ...times });
      this.pendingMark?.();
      // The disk is the bottleneck, so submit the next batch before running this one's callbacks.
      this.writeNext();
      for (const append of appends) append.onDurable();
    });
    for (const append of appends) for (const record of append.records) this.written.apply(record);
    this.written.commit(committed);
  }

  private writeMark(isFinal: boolean, done: Done): void {
    this.marks.write({ ...this.segments.position, state: this.written.state, isFinal }, done);
  }

  private onNextSegmentFailed(error: Error): void {
    const { onFull, directory } = this.options;
    const explained = explainDiskError(error, directory);
    if (onFull === undefined || !(explained instanceof DiskFullError)) return this.fail(error);
    if (this.phase !== 'failed' && this.phase !== 'closed') onFull(explained);
  }

  private fail(error: Error, directory = this.options.directory): void {
    switch (this.phase) {
      case 'failed':
      case 'closed':
        return;
      case 'idle':
      case 'deferred':
      case 'busy':
        this.phase = 'failed';
        this.segments.abandon();
        this.marks.abandon();
        this.queue = [];
        this.queuedByteCount = 0;
        this.options.onFailed(explainDiskError(error, directory));
        // Complete a pending `close`: a failed journal counts as closed.
        this.onClosed?.();
        return;
      default:
        assertNever(this.phase, 'journal phase');
    }
  }

  private finishClose(): void {
    invariant(this.queue.length === 0, 'a journal is sealed after its last append');
    const done = this.onClosed;
    this.phase = 'closed';
    const finish: Done = (writeError) =>
      this.segments.close((segmentError) =>
        this.marks.close((markError) => {
          const error = writeError ?? segmentError ?? markError;
          if (error !== null) this.options.onFailed(error);
          done?.();
        }),
      );
    this.writeMark(true, (error) => {
      // Like the seal, the mark is not worth failing a shutdown on a full disk.
      const isFailure = error !== null && !(explainDiskError(error, '') instanceof DiskFullError);
      if (isFailure) finish(error);
      else this.segments.sealForShutdown(this.written.state, finish);
    });
  }
}

function collectBodies(appends: readonly Append[]): readonly RecordBody[] {
  const [first] = appends;
  if (first !== undefined && appends.length === 1) return first.bodies;
  const bodies: RecordBody[] = [];
  for (const append of appends) for (const body of append.bodies) bodies.push(body);
  return bodies;
}
