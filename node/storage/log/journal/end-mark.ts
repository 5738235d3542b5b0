/**
 * The end mark records, outside the segments, how far the journal was durable. A segment cannot
 * prove that about its own end, so damage there would look like a torn write.
 *
 * The file is one block with one frame in the snapshot format, and is overwritten in place. It only
 * ever lags behind the journal, so a torn or missing mark causes no error.
 *
 * It is named like the start marker of segment 0 (high-water-mark.ts). Every start and every repair
 * removes all start markers but its own, so no mark outlives a change to the journal.
 */
import path from 'node:path';
import {
  CborError,
  cborInteger,
  decodeCbor,
  encodeCbor,
  readBoolean,
  readInteger,
  readMap,
} from '../../../common/formats/cbor.ts';
import { errorCode } from '../../../core/system-error.ts';
import type { Disk, DiskFile, Done } from '../disk.ts';
import { FRAME_HEADER_BYTES, frameHeader } from '../snapshots/snapshot-format.ts';
import type { ChainState } from './batch.ts';
import type { FoldState } from './fold.ts';
import { decodeSegmentBegin, encodeSegmentBegin } from './segment-header.ts';

export const END_MARK_NAME = '0000000000000000.start';
export const END_MARK_BYTES = 4096;
const END_MARK_VERSION = 1;
/** The rest of the block is enough for the other fields. */
const STATE_BYTES_MAX = END_MARK_BYTES - 256;

/** A position between two batches. */
export interface SegmentPosition extends ChainState {
  readonly sid: number;
  readonly seq: number;
  /** As in the segment's header. */
  readonly alignment: number;
}

export interface EndMark extends SegmentPosition {
  /** The journal's state at the position. Null if it is too large for the block. */
  readonly state: FoldState | null;
  /** The server was shutting down, and appended nothing after the position. */
  readonly isFinal: boolean;
}

/** Null if there is no file. */
export function readEndMark(disk: Disk, directory: string): EndMark | 'torn' | null {
  try {
    return decodeEndMark(Buffer.from(disk.readFileSync(path.join(directory, END_MARK_NAME))));
  } catch (error) {
    if (errorCode(error) === 'ENOENT') return null;
    if (error instanceof CborError || errorCode(error) === 'EIO') return 'torn';
    throw error;
  }
}

/** Creates the file, which must not exist. Returns it open for durable writes. */
export function createEndMark(disk: Disk, directory: string, mark: EndMark): DiskFile {
  const target = path.join(directory, END_MARK_NAME);
  const file = disk.openSync(target, 'create');
  try {
    file.writeSync([encodeEndMark(mark)], 0);
    file.syncSync();
  } finally {
    file.closeSync();
  }
  disk.syncDirectorySync(directory);
  return disk.openSync(target, 'durable');
}

/** Writes marks one after another, so that an older one cannot overwrite a newer one. */
export class EndMarkWriter {
  private readonly file: DiskFile;
  private readonly queue: (() => void)[] = [];

  constructor(file: DiskFile) {
    this.file = file;
  }

  write(mark: EndMark, done: Done): void {
    const start = (): void =>
      this.file.write([encodeEndMark(mark)], 0, (error) => {
        if (this.queue.shift() === undefined) return;
        this.queue[0]?.();
        done(error);
      });
    if (this.queue.push(start) === 1) start();
  }

  /** Call only when no write is in progress. */
  close(done: Done): void {
    this.file.close(done);
  }

  /** Starts no further writes, and drops the callback of one in progress. */
  abandon(): void {
    this.queue.length = 0;
  }
}

function encodeEndMark({ sid, seq, state, ...fields }: EndMark): Buffer {
  const stateBytes = state && encodeSegmentBegin({ previous: null, state });
  const payload = encodeCbor({
    version: END_MARK_VERSION,
    sid: cborInteger(sid),
    seq: cborInteger(seq),
    ...fields,
    state: stateBytes !== null && stateBytes.length <= STATE_BYTES_MAX ? stateBytes : null,
  });
  return Buffer.concat([frameHeader(payload, 0), payload], END_MARK_BYTES);
}

export function decodeEndMark(bytes: Buffer): EndMark {
  const header = bytes.subarray(0, FRAME_HEADER_BYTES);
  const length = header.length === FRAME_HEADER_BYTES ? header.readUInt32BE(0) : 0;
  const payload = bytes.subarray(FRAME_HEADER_BYTES, FRAME_HEADER_BYTES + length);
  if (length === 0 || !frameHeader(payload, 0).equals(header)) throw new CborError('a valid frame');
  const map = readMap(decodeCbor(payload), 'end mark');
  readInteger(map.get('version'), 'version', END_MARK_VERSION, END_MARK_VERSION);
  const read = (name: string): number => readInteger(map.get(name), name, 0);
  const state = map.get('state');
  return {
    sid: readInteger(map.get('sid'), 'sid'),
    seq: read('seq'),
    alignment: read('alignment'),
    seed: read('seed'),
    offset: read('offset'),
    lastCrc: read('lastCrc'),
    batch: read('batch'),
    state: state instanceof Uint8Array ? decodeSegmentBegin(state).state : null,
    isFinal: readBoolean(map.get('isFinal'), 'isFinal'),
  };
}
