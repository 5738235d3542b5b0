/**
 * Reads one segment, distinguishing a torn tail, damage and the stale contents of a recycled file.
 *
 * Batch n is written only after batch n-1 has been flushed. So power loss can tear only the last
 * batch, whose sectors may reach the disk in any order. A hole is therefore a torn tail if and only
 * if no valid record belongs to a later batch than the hole. Any other hole is damage, because its
 * contents were acknowledged. Neither zeros nor stale bytes mark the end of the journal. Stale
 * records were checksummed with a different seed, so they are treated like empty space.
 */

import { CborError } from '../../formats/cbor.ts';
import { JournalDamagedError } from '../errors.ts';
import { alignUp } from './batch.ts';
import {
  findRecord,
  HEADER_KEY,
  type PlacedRecord,
  type RecordKey,
  RecordType,
  readSegmentRecord,
  recordKey,
} from './record.ts';
import { decodeMark, type Mark } from './record-body.ts';
import {
  decodeSegmentBegin,
  decodeSegmentHeader,
  type SegmentBegin,
  type SegmentHeader,
} from './segment-header.ts';

export interface OpenedSegment {
  readonly path: string;
  readonly bytes: Buffer;
  readonly header: SegmentHeader;
  readonly headerRecord: PlacedRecord;
  readonly key: RecordKey;
  /** Null if the start of the first batch is missing or torn. */
  readonly begin: SegmentBegin | null;
}

export interface ScannedSegment {
  /** All records after the header, in order, including marks and the begin record. */
  readonly records: readonly PlacedRecord[];
  /** Offset after the last record. */
  readonly end: number;
  readonly lastCrc: number;
  readonly batch: number;
  /** The segment's own records prove that it was durable up to this offset. */
  readonly provenEnd: number;
  /** The crc of the last record before `provenEnd`. */
  readonly provenCrc: number;
  /** Detectable size of a torn batch after `end`; 0 after a clean end. */
  readonly tornBytes: number;
  /** Whether the journal continues in the next segment. */
  readonly isSealed: boolean;
}

/** The end of a segment, as recorded by its successor. */
export interface Seal {
  readonly end: number;
  readonly crc: number;
}

/** `content` may be just the start of the file, unless the result is passed to `scanSegment`. */
export function openSegment(path: string, content: Uint8Array): OpenedSegment {
  const bytes = Buffer.from(content.buffer, content.byteOffset, content.length);
  const record = readSegmentRecord(bytes, 0, HEADER_KEY);
  // A segment is renamed only after its header is flushed, so a crash cannot explain a bad header.
  if (record === null || record.type !== RecordType.header || record.batch !== 0) {
    throw new JournalDamagedError(path, 0, 'a segment header');
  }
  const { header, begin } = decoded(path, record, (payload) =>
    decodeSegmentHeader(payload, record.end),
  );
  if (record.prevCrc !== (begin?.previous?.crc ?? 0)) {
    throw new JournalDamagedError(path, 0, 'a header chained to the previous segment');
  }
  const key = header.version === 1 ? { seed: header.seed, mask: 0 } : recordKey(header.seed);
  const opened = { path, bytes, header, headerRecord: record, key };
  return { ...opened, begin: begin ?? findBegin(path, bytes, header, key) };
}

function findBegin(
  path: string,
  bytes: Buffer,
  { start }: SegmentHeader,
  key: RecordKey,
): SegmentBegin | null {
  const mark = readSegmentRecord(bytes, start, key);
  if (mark === null || mark.type !== RecordType.mark) return null;
  const record = readSegmentRecord(bytes, mark.end, key);
  if (record === null || record.type !== RecordType.begin) return null;
  return decoded(path, record, decodeSegmentBegin);
}

export function scanSegment(segment: OpenedSegment, seal: Seal | null): ScannedSegment {
  const walk = new Walk(segment);
  const limit = seal === null ? segment.bytes.length : seal.end;
  while (walk.at < limit && walk.step()) {
    // Each step consumes one record.
  }
  if (seal === null) return walk.classifyTail();
  if (walk.at !== seal.end || walk.lastCrc !== seal.crc) {
    throw new JournalDamagedError(
      segment.path,
      walk.at,
      `a record of this segment, which was flushed up to byte ${seal.end}`,
    );
  }
  return walk.result(0, true);
}

/** Decodes a payload. Its checksum was valid, so a decoding error is damage. */
export function decoded<T>(
  path: string,
  record: PlacedRecord,
  decode: (payload: Uint8Array) => T,
): T {
  try {
    return decode(record.payload);
  } catch (error) {
    if (!(error instanceof CborError)) throw error;
    throw new JournalDamagedError(path, record.offset, error.message);
  }
}

class Walk {
  /** Where the next record is expected. */
  at: number;
  lastCrc: number;
  private readonly segment: OpenedSegment;
  private readonly records: PlacedRecord[] = [];
  private isBetweenBatches = true;
  private batch = 0;
  private batchEnd = 0;
  private provenEnd: number;
  private provenCrc: number;

  constructor(segment: OpenedSegment) {
    this.segment = segment;
    this.at = segment.header.start;
    this.lastCrc = segment.headerRecord.crc;
    this.provenEnd = this.at;
    this.provenCrc = this.lastCrc;
  }

  /** Consumes the record at `at`. Returns false if there is none. */
  step(): boolean {
    const { bytes, header, key } = this.segment;
    const record = readSegmentRecord(bytes, this.at, key);
    if (record === null || record.type === RecordType.sealed) return false;
    if (record.prevCrc !== this.lastCrc) this.damaged('a record chained to the previous one');
    if (this.isBetweenBatches) this.beginBatch(record);
    else if (record.type === RecordType.mark || record.batch !== this.batch) {
      this.damaged(`a record of batch ${this.batch}`);
    }
    if (record.type === RecordType.header) this.damaged('a record, not a second header');
    if (record.end > this.batchEnd) this.damaged(`a record that ends within its batch`);
    this.records.push(record);
    this.lastCrc = record.crc;
    this.isBetweenBatches = record.end === this.batchEnd;
    this.at = this.isBetweenBatches ? alignUp(record.end, header.alignment) : record.end;
    if (record.end === header.written) this.prove();
    return true;
  }

  /** Classifies the bytes after the last record of the last segment. */
  classifyTail(): ScannedSegment {
    const { bytes, header, key } = this.segment;
    if (bytes.length < header.fileBytes) {
      this.damaged(`a file of at least ${header.fileBytes} bytes, not ${bytes.length}`);
    }
    if (this.at < header.written) {
      this.damaged(`a record, because the segment was created with ${header.written} bytes`);
    }
    // The hole is in the current batch or, if that is complete, in the next one.
    const holeBatch = this.isBetweenBatches ? this.batch + 1 : this.batch;
    let tornEnd = this.isBetweenBatches ? this.at : this.batchEnd;
    let found = findRecord(bytes, this.at, key);
    while (found !== null && found.type !== RecordType.sealed) {
      if (found.batch !== holeBatch || found.type === RecordType.mark) {
        this.damaged(
          `a record, because a record of batch ${found.batch} follows at byte ${found.offset}`,
        );
      }
      tornEnd = Math.max(tornEnd, found.end);
      found = findRecord(bytes, found.end, key);
    }
    return this.result(tornEnd - this.at, found !== null);
  }

  result(tornBytes: number, isSealed: boolean): ScannedSegment {
    return {
      records: this.records,
      end: this.at,
      lastCrc: this.lastCrc,
      batch: this.batch,
      provenEnd: this.provenEnd,
      provenCrc: this.provenCrc,
      tornBytes,
      isSealed,
    };
  }

  private beginBatch(record: PlacedRecord): void {
    if (record.type !== RecordType.mark || record.batch !== this.batch + 1) {
      this.damaged(`the mark of batch ${this.batch + 1}`);
    }
    const mark: Mark = decoded(this.segment.path, record, decodeMark);
    if (mark.durableUpTo !== this.at || mark.batchEnd < record.end) {
      this.damaged('a mark that matches its position');
    }
    this.prove();
    this.batch = record.batch;
    this.batchEnd = mark.batchEnd;
  }

  private prove(): void {
    this.provenEnd = this.at;
    this.provenCrc = this.lastCrc;
  }

  private damaged(expected: string): never {
    throw new JournalDamagedError(this.segment.path, this.at, expected);
  }
}
