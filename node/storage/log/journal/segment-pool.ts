/**
 * Creates and recycles segment files. They have a fixed size and are zero-filled once. Overwriting
 * allocated blocks flushes only those blocks, whereas growing a file also writes to the file
 * system's journal.
 *
 * An unused file is a spare. To create a segment, we write its first bytes to a spare, flush them,
 * read them back from the device, rename the file and flush the directory. A crash at any step
 * leaves either a spare, whose contents do not matter, or a complete segment.
 */
import path from 'node:path';
import type { Disk, DiskFile, Done, FileDone } from '../disk.ts';
import { DiskFullError, WritesDroppedError } from '../errors.ts';
import { FileRemover } from './file-remover.ts';
import { segmentName } from './segment-header.ts';
import type { SegmentImage } from './segment-image.ts';

export const TEMPORARY_SUFFIX = '.tmp';
export const SPARE_NAME = /^[0-9a-f]{16}\.spare$/;
/** A new file is flushed in pieces, so that journal appends never wait for the whole file. */
const FILL_BYTES_MIN = 256 * 1024;
const PIECES_MAX = 64;
/** The smallest read that bypasses the page cache. */
const DIRECT_READ_BYTES = 4096;

/** The callback methods of a disk. BlockingDisk implements them synchronously. */
export interface CallbackDisk
  extends Pick<Disk, 'open' | 'rename' | 'remove' | 'syncDirectory' | 'readDirect'> {
  /** Free disk space. Checked only at startup, because only BlockingDisk implements this. */
  freeBytes?(directory: string): number;
}

export interface SegmentPoolOptions {
  readonly disk: CallbackDisk;
  readonly directory: string;
  readonly segmentBytes: number;
  /** Called before a new file needs disk space. */
  readonly onAllocate?: (() => void) | undefined;
}

type Step = (done: Done) => void;

export class SegmentPool {
  readonly remover: FileRemover;
  private readonly options: SegmentPoolOptions;
  /** File names of the spares. Their renames are durable, so none can reappear as a segment. */
  private readonly spares: string[];
  private isAbandoned = false;
  private activeOperations = 0;
  private onIdle: (() => void) | null = null;

  constructor(options: SegmentPoolOptions, spares: readonly string[]) {
    this.options = options;
    this.remover = new FileRemover(options.disk);
    this.spares = [...spares];
  }

  get spareNames(): readonly string[] {
    return this.spares;
  }

  /**
   * Creates a segment that starts with `image` and returns it open for durable writes. If `grows`
   * is set, the file is not preallocated: it is new and contains only `image`.
   */
  createSegment(image: SegmentImage, grows: boolean, done: FileDone): void {
    const { disk, directory } = this.options;
    const target = path.join(directory, segmentName(image.seq));
    const finish = this.trackOperation(done);
    const open: FileDone = (openError, file) => {
      if (openError !== null || file === null) return finish(openError, null);
      const steps: Step[] = [
        (next) => file.write([image.bytes], 0, next),
        (next) => this.verifyOnDisk(file, image.bytes, next),
        (next) => disk.rename(file.path, target, next),
        (next) => disk.syncDirectory(directory, next),
      ];
      this.inSeries(steps, (error) => finish(error, error === null ? file : null));
    };
    if (grows) this.createZeroFilled(image.seq, 0, open);
    else this.openSpare(image.seq, open);
  }

  /** Writes the last bytes of a finished (sealed) segment and closes its file. */
  writeAndClose(file: DiskFile, bytes: Buffer, offset: number, done: Done): void {
    const steps: Step[] = [(next) => file.write([bytes], offset, next), (next) => file.close(next)];
    this.inSeries(steps, this.trackOperation(done));
  }

  /** Durably turns a segment into a spare, or deletes it if `sparesMax` spares exist already. */
  recycle(seq: number, sparesMax: number, done: Done): void {
    const { disk, directory } = this.options;
    const finish = this.trackOperation(done);
    const file = path.join(directory, segmentName(seq));
    const spare = segmentName(seq).replace('.seg', '.spare');
    // A damaged file may have bad blocks.
    const isKept = this.spares.length < sparesMax && !this.remover.damaged.has(file);
    const steps: Step[] = [
      (next) => {
        if (isKept) disk.rename(file, path.join(directory, spare), next);
        else this.remover.remove(file, next);
      },
      (next) => disk.syncDirectory(directory, next),
    ];
    this.inSeries(steps, (error) => {
      if (error === null && isKept) this.spares.push(spare);
      finish(error);
    });
  }

  /** Calls `done` once no operation is in progress. */
  whenIdle(done: () => void): void {
    if (this.activeOperations === 0) done();
    else this.onIdle = done;
  }

  /** Starts no further steps and drops the callbacks of those in progress. */
  abandon(): void {
    this.isAbandoned = true;
  }

  /** Counts an operation as active until the returned wrapper of `done` is called. */
  private trackOperation<T extends unknown[]>(
    done: (...result: T) => void,
  ): (...result: T) => void {
    this.activeOperations += 1;
    return (...result) => {
      this.activeOperations -= 1;
      done(...result);
      if (this.activeOperations > 0) return;
      this.onIdle?.();
      this.onIdle = null;
    };
  }

  private inSeries(steps: readonly Step[], done: Done): void {
    const [first, ...rest] = steps;
    if (this.isAbandoned) return;
    if (first === undefined) return done(null);
    first((error) => {
      if (error === null) this.inSeries(rest, done);
      else done(error);
    });
  }

  private openSpare(seq: number, done: FileDone): void {
    const { disk, directory, segmentBytes } = this.options;
    const name = this.spares.shift();
    if (name === undefined) return this.createZeroFilled(seq, segmentBytes, done);
    const spare = path.join(directory, name);
    disk.open(spare, 'durable', (openError, file) => {
      if (openError !== null || file === null) return done(openError, null);
      // This reads exactly one byte only if the file has the configured segment size.
      file.read(Buffer.alloc(2), segmentBytes - 1, (readError, bytes) => {
        if (readError !== null) return done(readError, null);
        if (bytes === 1) return done(null, file);
        this.inSeries([(next) => file.close(next), (next) => disk.remove(spare, next)], (error) => {
          if (error === null) this.openSpare(seq, done);
          else done(error, null);
        });
      });
    });
  }

  /** Creates a zero-filled file of `bytes` bytes. */
  private createZeroFilled(seq: number, bytes: number, done: FileDone): void {
    const { disk, directory } = this.options;
    const temporary = path.join(directory, segmentName(seq) + TEMPORARY_SUFFIX);
    this.options.onAllocate?.();
    // Check for space first, or a restart loop would wear out a full disk with failing writes.
    const isFull = (disk.freeBytes?.(directory) ?? bytes) < bytes;
    if (isFull) return done(new DiskFullError(temporary), null);
    const pieceBytes = Math.max(FILL_BYTES_MIN, Math.ceil(bytes / PIECES_MAX));
    const zeros = Buffer.alloc(Math.min(pieceBytes, bytes));
    disk.open(temporary, 'create', (openError, file) => {
      if (openError !== null || file === null) return done(openError, null);
      const steps: Step[] = [];
      for (let offset = 0; offset < bytes; offset += zeros.length) {
        const piece = zeros.subarray(0, bytes - offset);
        steps.push((next) => file.write([piece], offset, next));
        steps.push((next) => file.datasync(next));
      }
      steps.push((next) => file.close(next));
      this.inSeries(steps, (error) => {
        if (error === null) return disk.open(temporary, 'durable', done);
        // Remove the partial file, which would waste space on a full disk.
        file.close(() => disk.remove(temporary, () => done(error, null)));
      });
    });
  }

  /**
   * Verifies that the device stored the write. The old contents of a recycled file cannot match,
   * because each segment has its own checksum seed (see record.ts).
   */
  private verifyOnDisk(file: DiskFile, written: Buffer, done: Done): void {
    this.options.disk.readDirect(file.path, 0, DIRECT_READ_BYTES, (error, bytes) => {
      if (error !== null || bytes === null) return done(error);
      const length = Math.min(bytes.length, written.length);
      const isSame = length > 0 && written.compare(bytes, 0, length, 0, length) === 0;
      done(isSame ? null : new WritesDroppedError(file.path));
    });
  }
}
