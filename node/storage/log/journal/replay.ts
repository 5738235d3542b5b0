/**
 * Replays segments to rebuild the journal's state (see fold.ts). Committed transactions above the
 * base snapshot are streamed to a `CommittedSink`, if there is one. Only the rest are kept in
 * memory, because a journal may hold a million transactions.
 */
import { invariant } from '../../../core/invariant.ts';
import type { HistoryEntry } from '../../../core/zab/history.ts';
import type { Zxid } from '../../../core/zxid.ts';
import { formatZxid } from '../../../core/zxid.ts';
import type { Disk } from '../disk.ts';
import { JournalDamagedError, SnapshotDamagedError } from '../errors.ts';
import type { LogSize } from '../snapshots/retention.ts';
import { verifySnapshot } from '../snapshots/snapshot-reader.ts';
import { EMPTY_STATE, Fold, type FoldState, lastZxidOf } from './fold.ts';
import { type PlacedRecord, type RecordKey, RecordType } from './record.ts';
import { decodeMark, decodeRecord } from './record-body.ts';
import { findIntactRecords, salvageTxns } from './salvage.ts';
import type { PreviousSegment } from './segment-header.ts';
import {
  decodePayload,
  type OpenedSegment,
  type ScannedRecords,
  type Seal,
  scanSegment,
} from './segment-reader.ts';

/** Receives the committed part of the history while the journal is being read. */
export interface CommittedSink {
  /** Start at the oldest transaction that the journal has, instead of at a snapshot. */
  readonly wantsAll?: boolean;
  onProgress?(fraction: number): void;
  /** Called first, with the zxid of the verified base snapshot; 0 for the empty tree. */
  begin(snapshotZxid: Zxid): void;
  /** The next transaction. Its bytes are valid only during the call. */
  apply(txn: HistoryEntry): void;
}

/** For verifying: keeping the transactions could take as much memory as the tree. */
export const DISCARDING_SINK: CommittedSink = { begin() {}, apply() {} };

/** The snapshot from which replay starts. */
export interface BaseSnapshot {
  /** 0 for the empty tree. */
  readonly zxid: Zxid;
  /** Size of the snapshot file; 0 without one. */
  readonly bytes: number;
  /** Error messages for newer snapshots that are damaged. */
  readonly damaged: readonly string[];
}

/** Selects the newest valid snapshot. `snapshots` is sorted oldest first. */
export function chooseBaseSnapshot(
  disk: Disk,
  directory: string,
  snapshots: readonly Zxid[],
): BaseSnapshot {
  const damaged: string[] = [];
  for (const zxid of snapshots.toReversed()) {
    try {
      const { bytes } = verifySnapshot(disk, directory, zxid);
      return { zxid, bytes, damaged };
    } catch (error) {
      if (!(error instanceof SnapshotDamagedError)) throw error;
      damaged.push(error.message);
    }
  }
  return { zxid: 0, bytes: 0, damaged };
}

export class Replay {
  fold: Fold;
  readonly base: BaseSnapshot;
  private readonly sink: CommittedSink | null;
  /** The journal contains every transaction after this zxid. */
  private contiguousAfter: Zxid;
  /** Transactions above the base that have not been passed to the sink. */
  private txns: HistoryEntry[] = [];
  /** The committed zxid in the current batch's mark, the record that starts every batch. */
  private markCommitted: Zxid = 0;
  private size: LogSize = { writtenBytes: 0, allocatedBytes: 0 };
  /** The read position in the current segment. */
  private position = { seq: 0, end: 0 };
  /** True after a record has been rejected whose checksum is valid. That cannot be skipped. */
  private isWithinBatch = false;

  /** `state` is null if the head of the first segment is damaged. */
  constructor(base: BaseSnapshot, state: FoldState | null, sink: CommittedSink | null) {
    this.base = base;
    this.sink = sink;
    this.fold = new Fold(state ?? EMPTY_STATE);
    this.contiguousAfter = state === null ? Number.POSITIVE_INFINITY : this.fold.last;
  }

  get sinceSnapshot(): LogSize {
    return this.size;
  }

  /** Goes batch by batch: the records of a whole segment would outlive the young generation. */
  replaySealed(segment: OpenedSegment, seal: Seal | null): void {
    const rest = scanSegment(segment, seal, (batch) => this.replayRecords(segment, batch));
    this.replaySegment(segment, rest);
  }

  /** Replays a segment or its next part. */
  replaySegment(segment: OpenedSegment, scan: ScannedRecords): void {
    this.replayRecords(segment, scan);
    this.detach(segment.bytes.buffer);
  }

  /**
   * Takes what is intact from the rest of a damaged segment, and continues with `state`, the state
   * at its end. `isContiguous` then tells whether a transaction above the base may be missing.
   */
  skipDamage(
    damage: Error,
    { bytes, key }: { readonly bytes: Buffer; readonly key: RecordKey | null },
    end: PreviousSegment,
    state: FoldState,
  ): void {
    if (this.isWithinBatch) throw damage;
    const { last, committed } = this.fold;
    const known = { base: this.base.zxid, txns: this.isContiguous ? this.txns : null };
    const offset = this.position.seq === end.seq ? this.position.end : 0;
    const records = findIntactRecords(bytes, offset, end, key);
    const txns = salvageTxns({ ...known, last, committed }, records, lastZxidOf(state));
    this.fold = new Fold(state);
    this.markCommitted = 0;
    this.txns = txns ?? [];
    this.contiguousAfter = txns === null ? this.fold.last : this.base.zxid;
    this.drainToSink();
    this.detach(bytes.buffer);
  }

  /** Throws unless `state`, a segment's initial state, is the state after the previous segments. */
  expectState(path: string, state: FoldState): void {
    if (JSON.stringify(state) === JSON.stringify(this.fold.state)) return;
    throw new JournalDamagedError(path, 0, 'a header that matches the previous segments');
  }

  /** Returns the transactions not passed to the sink. Throws if there is a gap after the base. */
  finish(directory: string): readonly HistoryEntry[] {
    if (this.isContiguous) return this.txns;
    const expected = `a valid snapshot at or above ${formatZxid(this.contiguousAfter)}`;
    const reasons = this.base.damaged.map((damage) => ` (${damage})`).join('');
    throw new JournalDamagedError(directory, 0, expected + reasons);
  }

  get isContiguous(): boolean {
    return this.base.zxid >= this.contiguousAfter;
  }

  private replayRecords(segment: OpenedSegment, scan: ScannedRecords): void {
    this.isWithinBatch = true;
    for (const record of scan.records) this.replayRecord(segment.path, record);
    this.isWithinBatch = false;
    this.fold.commit(this.markCommitted);
    this.drainToSink();
    this.updateLogSize(segment, scan);
  }

  /** Passes committed transactions to the sink. No valid record can undo them later. */
  private drainToSink(): void {
    if (this.sink === null || !this.isContiguous) return;
    const firstUncommitted = this.txns.findIndex(({ zxid }) => zxid > this.fold.committed);
    const count = firstUncommitted === -1 ? this.txns.length : firstUncommitted;
    for (const txn of this.txns.splice(0, count)) {
      invariant(txn.zxid <= this.fold.committed, 'recovery applies only committed transactions');
      this.sink.apply(txn);
    }
  }

  /** Copies the retained transactions, so that they do not keep the segment's buffer alive. */
  private detach(segment: ArrayBufferLike): void {
    const first = this.txns.findLastIndex(({ txn }) => txn.buffer !== segment) + 1;
    const sharedTxns = this.txns.splice(first);
    const bytes = sharedTxns.reduce((sum, { txn }) => sum + txn.length, 0);
    let buffer = Buffer.allocUnsafeSlow(bytes);
    for (const { zxid, txn } of sharedTxns) {
      buffer.set(txn);
      this.txns.push({ zxid, txn: buffer.subarray(0, txn.length) });
      buffer = buffer.subarray(txn.length);
    }
  }

  private updateLogSize({ header, bytes }: OpenedSegment, { records, end }: ScannedRecords): void {
    const isNew = this.position.seq !== header.seq;
    const start = isNew ? header.start : this.position.end;
    this.position = { seq: header.seq, end };
    const snapshot = records.findLast(({ type }) => type === RecordType.snapshot);
    if (snapshot !== undefined) {
      this.size = { writtenBytes: Math.max(0, end - snapshot.end), allocatedBytes: 0 };
      return;
    }
    const { writtenBytes, allocatedBytes } = this.size;
    this.size = {
      writtenBytes: writtenBytes + end - start,
      allocatedBytes: allocatedBytes + (isNew ? bytes.length : 0),
    };
  }

  private replayRecord(path: string, placed: PlacedRecord): void {
    if (placed.type === RecordType.mark) {
      // A mark may commit transactions of its own batch, so apply it only when that batch ends.
      this.fold.commit(this.markCommitted);
      this.markCommitted = decodePayload(path, placed, decodeMark).committed;
      return;
    }
    // Skip the begin record: `expectState` has already checked the state in it.
    if (placed.type === RecordType.begin) return;
    const record = decodePayload(path, placed, () => decodeRecord(placed));
    const problem = this.fold.problem(record);
    if (problem !== null) throw new JournalDamagedError(path, placed.offset, problem);
    this.fold.apply(record);
    switch (record.type) {
      case 'txn':
        if (record.zxid > this.base.zxid) this.txns.push(record);
        break;
      case 'truncate':
        while ((this.txns.at(-1)?.zxid ?? 0) > record.zxid) this.txns.pop();
        break;
      case 'snapshot':
        if (!record.isReset) break;
        this.txns = [];
        this.contiguousAfter = record.zxid;
        break;
      default:
        break;
    }
  }
}
