/**
 * Writes batches to the open segment, each with one durable write. The next segment is prepared
 * when the open one is half full. A new segment's `begin` record, which says where the previous one
 * ends, is written with its first batch, so rolling over does not delay writes.
 */
import { invariant } from '../../../core/invariant.ts';
import type { Zxid } from '../../../core/zxid.ts';
import type { Disk, DiskFile, Done } from '../disk.ts';
import { DiskFullError, explainDiskError } from '../errors.ts';
import type { JournalEnd } from '../snapshots/snapshot-format.ts';
import {
  alignmentOf,
  alignUp,
  type BlockLayout,
  batchBytes,
  type ChainState,
  encodeBatch,
} from './batch.ts';
import type { SegmentPosition } from './end-mark.ts';
import type { FileRemover } from './file-remover.ts';
import { type FoldState, lastZxidOf } from './fold.ts';
import type { SegmentInfo } from './journal-reader.ts';
import { type RecordBody, recordKey } from './record.ts';
import { beginBody, buildSealedBlock, buildSegment, sealedBlockOffset } from './segment-image.ts';
import { SegmentPool, type SegmentPoolOptions } from './segment-pool.ts';
import type { Seal } from './segment-reader.ts';

/** The reusable batch buffer grows in these steps. Above its limit, batches are allocated singly. */
const SCRATCH_STEP_BYTES = 128 * 1024;
const SCRATCH_BYTES_MAX = 9 * SCRATCH_STEP_BYTES;
/**
 * Above this average batch size, new files are not preallocated. Preallocating writes a file twice,
 * whereas growing it costs about five blocks of file system journal per flush.
 */
const LARGE_BATCH_BLOCKS = 8;
/** A small batch that grows a file also preallocates this many blocks. */
const PREALLOCATED_BLOCKS = 64;

export interface SegmentWriterOptions extends BlockLayout, Pick<SegmentPoolOptions, 'onAllocate'> {
  readonly disk: Disk;
  readonly directory: string;
  readonly sid: number;
  /** A 32-bit random number for each new segment. */
  readonly newSeed: () => number;
  readonly segmentBytes: number;
  /** Preparing or sealing another segment failed. The open one is still writable. */
  readonly onNextFailed: (error: Error) => void;
}

export interface SegmentWriterStart {
  /** Open for durable writes. */
  readonly file: DiskFile;
  readonly chain: ChainState;
  /** The open file is not preallocated. */
  readonly grows: boolean;
  /** Oldest first; the last one is open. */
  readonly segments: readonly SegmentInfo[];
  /** Names of the files available for reuse. */
  readonly spares: readonly string[];
}

/** A segment file that a restart would read. Its records are durable up to `end`. */
export interface StoredSegment extends Seal {
  readonly seq: number;
  readonly isSealed: boolean;
}

interface ReadySegment {
  readonly seq: number;
  readonly grows: boolean;
  readonly file: DiskFile;
  readonly chain: ChainState;
}

/** A segment to seal as soon as the next one has a batch. */
interface FullSegment {
  readonly file: DiskFile;
  readonly chain: ChainState;
  /** The file has been written up to here. */
  readonly allocatedEnd: number;
}

export class SegmentWriter {
  private readonly options: SegmentWriterOptions;
  private readonly pool: SegmentPool;
  private readonly segments: SegmentInfo[];
  private scratch = Buffer.alloc(0);
  private file: DiskFile;
  private chain: ChainState;
  /** The open file is allocated up to here; writing further grows it. */
  private allocatedEnd: number;
  /** The begin record, if the open segment has no batch yet. */
  private begin: RecordBody | null = null;
  /** Whether a record was written since startup. Older data needs no seal: recovery flushed it. */
  private hasWritten = false;
  private full: FullSegment | null = null;
  /** A batch was submitted and is not durable. This stays true if its write fails. */
  private isWriting = false;
  private isShuttingDown = false;
  /** Number of files whose sealing write is in progress. */
  private pendingSeals = 0;
  private onSealed: (() => void) | null = null;
  private next: ReadySegment | Error | 'none' | 'preparing' = 'none';
  /** The last segment whose purge has started. */
  private purgedSeq = 0;
  private onNext: (() => void) | null = null;

  constructor(options: SegmentWriterOptions, start: SegmentWriterStart) {
    this.options = options;
    this.pool = new SegmentPool(options, start.spares);
    this.segments = [...start.segments];
    this.file = start.file;
    this.chain = start.chain;
    // The file exceeds `segmentBytes` if its first batch was larger than a segment.
    this.allocatedEnd = Math.max(
      start.grows ? 0 : options.segmentBytes,
      alignUp(start.chain.offset, options.blockBytes),
    );
  }

  get remover(): FileRemover {
    return this.pool.remover;
  }

  get count(): number {
    return this.segments.length;
  }

  /** The journal is durable up to this position. */
  get end(): JournalEnd {
    return { seq: this.openSegment.seq, offset: this.isEmpty ? 0 : this.chain.offset };
  }

  /** Like `end`. The open segment must have a batch. */
  get position(): SegmentPosition {
    const { options, openSegment, chain } = this;
    return { sid: options.sid, seq: openSegment.seq, alignment: alignmentOf(options), ...chain };
  }

  /** Oldest first, including the next segment if it is ready. */
  get stored(): StoredSegment[] {
    const unsealed = (seq: number, { offset, lastCrc }: ChainState): StoredSegment => ({
      seq,
      end: offset,
      crc: lastCrc,
      isSealed: false,
    });
    const { next, segments } = this;
    const stored = segments.map(({ seq }, index) => {
      const seal = segments[index + 1]?.previous;
      return seal ? { ...seal, seq, isSealed: true } : unsealed(seq, this.chain);
    });
    if (typeof next !== 'string' && !(next instanceof Error))
      stored.push(unsealed(next.seq, next.chain));
    return stored.filter(({ seq }) => seq > this.purgedSeq);
  }

  /** The segments hold every transaction after this zxid. */
  get precedingZxid(): Zxid {
    return this.segments[0]?.precedingZxid ?? 0;
  }

  /** A snapshot of this zxid makes all sealed segments obsolete. */
  get sealedZxid(): Zxid {
    return this.segments.reduce((max, { precedingZxid }) => Math.max(max, precedingZxid), 0);
  }

  /** Space left in the open segment for the records of the next batch. */
  get remainingBytes(): number {
    const overhead = batchBytes(this.begin === null ? [] : [this.begin]);
    const { segmentBytes, blockBytes } = this.options;
    return segmentBytes - blockBytes - this.chain.offset - overhead;
  }

  /** Whether the open segment has no batch yet. It then accepts a batch of any size by growing. */
  get isEmpty(): boolean {
    return this.chain.batch === 0;
  }

  /** Calls `done` with the bytes written, in whole blocks, once they are durable. */
  write(
    bodies: readonly RecordBody[],
    committed: Zxid,
    done: (error: Error | null, bytes: number) => void,
  ): void {
    // Recovery relies on this to tell a torn tail from damage: see segment-reader.ts.
    invariant(!this.isWriting, 'a batch is written only after the previous one is durable');
    this.isWriting = true;
    const records = this.begin === null ? bodies : [this.begin, ...bodies];
    const allocate = (bytes: number) => this.allocate(bytes);
    const batch = encodeBatch(records, committed, this.chain, this.options, allocate);
    const padding = this.grow(this.chain.offset + batch.bytes.length, batch.bytes.length);
    this.file.write([batch.bytes, ...padding], this.chain.offset, (error) => {
      if (error !== null) return done(error, 0);
      this.isWriting = false;
      this.chain = batch.chain;
      this.begin = null;
      this.hasWritten = bodies.length > 0 || this.hasWritten;
      this.sealFullSegment();
      const isNextDue = this.next === 'none' && this.chain.offset * 2 >= this.options.segmentBytes;
      const diskFullError =
        isNextDue && this.nextGrows && this.isNearlyFull()
          ? new DiskFullError(this.options.directory)
          : null;
      if (diskFullError !== null) this.next = diskFullError;
      else if (isNextDue) this.prepareNext();
      done(null, batch.bytes.length);
      // Called after `done`, because this batch is durable regardless.
      if (diskFullError !== null) this.options.onNextFailed(diskFullError);
    });
  }

  /** Switches to the next segment once it is ready. `state` covers everything written so far. */
  roll(state: FoldState, done: Done): void {
    const { next } = this;
    if (next instanceof Error) return done(next);
    if (next === 'none' || next === 'preparing') {
      this.onNext = () => this.roll(state, done);
      if (next === 'none') this.prepareNext();
      return;
    }
    const { seq } = this.openSegment;
    invariant(!this.isWriting && !this.isEmpty, 'a segment ends with a durable batch', { seq });
    invariant(next.seq === seq + 1, 'segments are consecutive', { seq, next: next.seq });
    const { offset: end, lastCrc: crc } = this.chain;
    this.full = { file: this.file, chain: this.chain, allocatedEnd: this.allocatedEnd };
    this.begin = beginBody({ previous: { seq, end, crc }, state });
    this.segments.push({ seq: next.seq, precedingZxid: lastZxidOf(state), previous: { end, crc } });
    this.file = next.file;
    this.chain = next.chain;
    this.allocatedEnd = next.grows ? next.chain.offset : this.options.segmentBytes;
    this.next = 'none';
    done(null);
  }

  /** Prepares the next segment early. Returns true once `roll` would not have to wait. */
  prepare(): boolean {
    if (this.next === 'none') this.prepareNext();
    return this.next !== 'preparing';
  }

  /** Recycles obsolete segments, oldest first and each durably, so power loss leaves no gap. */
  purge(purgeableZxid: Zxid, sparesMax: number, done: Done): void {
    if (this.pendingSeals > 0) {
      // A pending sealing write must not land in a recycled file.
      this.onSealed = () => this.purge(purgeableZxid, sparesMax, done);
      return;
    }
    const [oldest, next] = this.segments;
    // The oldest segment is obsolete only if its successor starts at or below `purgeableZxid`.
    if (oldest === undefined || next === undefined || next.precedingZxid > purgeableZxid) {
      return done(null);
    }
    // Until the open segment has a batch, only its predecessor holds the journal's state.
    if (next === this.openSegment && this.isEmpty) return done(null);
    this.purgedSeq = oldest.seq;
    // Keep at most as many spare files as there are segments: that is enough until the next purge.
    this.pool.recycle(oldest.seq, Math.min(sparesMax, this.segments.length), (error) => {
      if (error !== null) return done(error);
      this.segments.shift();
      this.purge(purgeableZxid, sparesMax, done);
    });
  }

  /**
   * For a clean shutdown: starts the next segment, whose begin record proves that this one is fully
   * durable. Otherwise, later damage to the last batch would look like a torn write, and the batch
   * would be dropped silently.
   */
  sealForShutdown(state: FoldState, done: Done): void {
    const doneUnlessFull: Done = (error) => {
      // Ignore a full disk: no data is lost without the next segment, so the shutdown succeeds.
      const explained = error === null ? null : explainDiskError(error, this.options.directory);
      done(explained instanceof DiskFullError ? null : error);
    };
    if (!this.hasWritten) return done(null);
    this.isShuttingDown = true;
    this.roll(state, (error) => {
      if (error !== null) return doneUnlessFull(error);
      this.write([], state.committed, doneUnlessFull);
    });
  }

  /** Call only when no batch is being written. `done` runs once all I/O has finished. */
  close(done: Done): void {
    this.pool.whenIdle(() => {
      const { next } = this;
      this.file.close((error) => {
        if (error !== null || typeof next === 'string' || next instanceof Error) return done(error);
        next.file.close(done);
      });
    });
  }

  abandon(): void {
    this.pool.abandon();
  }

  /**
   * Writes the block that marks the previous segment as having a successor. Except at shutdown, the
   * file is first padded with zeros to the segment size, as only full-size files can be recycled.
   */
  private sealFullSegment(): void {
    if (this.full === null) return;
    const { file, chain, allocatedEnd } = this.full;
    this.full = null;
    const fileBytes = this.isShuttingDown ? 0 : this.options.segmentBytes;
    const at = sealedBlockOffset(chain.offset, fileBytes, this.options);
    const from = Math.min(at, allocatedEnd);
    const bytes = buildSealedBlock(recordKey(chain.seed), this.options, at - from);
    this.pendingSeals += 1;
    this.pool.writeAndClose(file, bytes, from, (error) => {
      this.pendingSeals -= 1;
      if (error !== null) this.options.onNextFailed(error);
      const callback = this.onSealed;
      this.onSealed = null;
      callback?.();
    });
  }

  private get openSegment(): SegmentInfo {
    const open = this.segments.at(-1);
    invariant(open !== undefined, 'a segment is open');
    return open;
  }

  private prepareNext(): void {
    const { sid, newSeed, segmentBytes, onNextFailed } = this.options;
    this.next = 'preparing';
    const seq = this.openSegment.seq + 1;
    const grows = this.nextGrows;
    const identity = { sid, seq, seed: newSeed(), fileBytes: grows ? 0 : segmentBytes };
    const image = buildSegment(identity, this.options, null);
    this.pool.createSegment(image, grows, (error, file) => {
      const failure = error ?? (file === null ? new Error('no segment file') : null);
      const callback = this.onNext;
      this.onNext = null;
      if (failure !== null || file === null) {
        this.next = failure ?? 'none';
        if (callback === null && failure !== null) onNextFailed(failure);
      } else this.next = { seq, grows, file, chain: image.chain };
      callback?.();
    });
  }

  /** Whether the next file is created without preallocation: see LARGE_BATCH_BLOCKS. */
  private get nextGrows(): boolean {
    const { offset, batch } = this.chain;
    const batchBlocks = offset / Math.max(1, batch) / this.options.blockBytes;
    const shouldPreallocate = batchBlocks <= LARGE_BATCH_BLOCKS && !this.isShuttingDown;
    return !shouldPreallocate && this.pool.spareNames.length === 0;
  }

  /**
   * Whether fewer than two segments fit on the disk. A file that is not preallocated reserves no
   * space, so the server must shut down while the open and the next segment still fit.
   */
  private isNearlyFull(): boolean {
    const { disk, directory, segmentBytes } = this.options;
    return disk.freeBytesSync(directory) < 2 * segmentBytes;
  }

  /** The zeros to preallocate after a batch that ends at `end`. */
  private grow(end: number, batchBytes: number): Buffer[] {
    if (end <= this.allocatedEnd) return [];
    this.allocatedEnd = end;
    const { blockBytes, segmentBytes } = this.options;
    const remainingBytes = segmentBytes - end;
    if (batchBytes > LARGE_BATCH_BLOCKS * blockBytes || remainingBytes <= 0) return [];
    const zeros = Buffer.alloc(Math.min(PREALLOCATED_BLOCKS * blockBytes, remainingBytes));
    this.allocatedEnd += zeros.length;
    return [zeros];
  }

  private allocate(bytes: number): Buffer {
    if (bytes > SCRATCH_BYTES_MAX) return Buffer.allocUnsafe(bytes);
    if (bytes > this.scratch.length)
      this.scratch = Buffer.alloc(alignUp(bytes, SCRATCH_STEP_BYTES));
    return this.scratch.subarray(0, bytes);
  }
}
