/**
 * Reads one segment, distinguishing a torn tail, damage and the stale contents of a recycled file.
 *
 * Batch n is written only after batch n-1 has been flushed. So power loss can tear only the last
 * batch, whose sectors may reach the disk in any order. A hole (a missing or invalid record) is
 * therefore a torn tail if and only if no valid record of a later batch follows it. Any other hole
 * is damage, because its contents were acknowledged. The scan therefore continues past zeros and
 * stale bytes. Stale records were checksummed with a different seed, so they count as empty space.
 */

import { CborError } from '../../../common/formats/cbor.ts';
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
  readonly headerRecord: Pick<PlacedRecord, 'offset' | 'end' | 'crc' | 'batch'>;
  readonly key: RecordKey;
  /** Null if the start of the first batch is missing or torn. */
  readonly begin: SegmentBegin | null;
}

export interface ScannedSegment {
  /** All records after the header, in order, including marks and the begin record (record.ts). */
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

export type ScannedRecords = Pick<ScannedSegment, 'records' | 'end'>;

/** The end of a segment, as recorded by its successor. */
export interface Seal {
  readonly end: number;
  readonly crc: number;
}

/** `content` may be just the start of the file, unless the result is passed to `scanSegment`. */
export function openSegment(path: string, content: Uint8Array): OpenedSegment {
  const bytes = Buffer.from(content.buffer, content.byteOffset, content.length);
  const record = readSegmentRecord(bytes, 0, HEADER_KEY);
  // A segment gets its final name only after its header is flushed, so a bad header is damage, not
  // the result of a crash.
  if (record === null || record.type !== RecordType.header || record.batch !== 0) {
    throw new JournalDamagedError(path, 0, 'a segment header');
  }
  const { header, begin } = decodePayload(path, record, (payload) =>
    decodeSegmentHeader(payload, record.end),
  );
  if (record.prevCrc !== (begin?.previous?.crc ?? 0)) {
    throw new JournalDamagedError(path, 0, 'a header chained to the previous segment');
  }
  const key = header.version === 1 ? { seed: header.seed, mask: 0 } : recordKey(header.seed);
  const opened = { path, bytes, header, headerRecord: record, key };
  return { ...opened, begin: begin ?? findBegin(path, bytes, header, key) };
}

export function beginOf({ begin, path, header }: OpenedSegment): SegmentBegin {
  if (begin !== null) return begin;
  throw new JournalDamagedError(path, header.start, 'a begin record');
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
  return decodePayload(path, record, decodeSegmentBegin);
}

/** `onBatch` takes the records of each complete batch, which the result then omits. */
export function scanSegment(
  segment: OpenedSegment,
  seal: Seal | null,
  onBatch?: (batch: ScannedRecords) => void,
): ScannedSegment {
  const scanner = new SegmentScanner(segment);
  const limit = seal === null ? segment.bytes.length : seal.end;
  while (scanner.position < limit && scanner.step()) {
    if (scanner.isBetweenBatches) onBatch?.(scanner.takeRecords());
  }
  if (seal === null) return scanner.classifyTail();
  if (scanner.position !== seal.end || scanner.lastCrc !== seal.crc) {
    throw new JournalDamagedError(
      segment.path,
      scanner.position,
      `a record of this segment, which was flushed up to byte ${seal.end}`,
    );
  }
  return scanner.result(0, true);
}

/** Decodes a payload. Its checksum was valid, so a decoding error is damage. */
export function decodePayload<T>(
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

class SegmentScanner {
  /** Where the next record is expected. */
  position: number;
  lastCrc: number;
  isBetweenBatches = true;
  private readonly segment: OpenedSegment;
  private readonly records: PlacedRecord[] = [];
  private batch: number;
  private batchEnd = 0;
  private provenEnd: number;
  private provenCrc: number;

  constructor(segment: OpenedSegment) {
    this.segment = segment;
    this.position = segment.header.start;
    this.lastCrc = segment.headerRecord.crc;
    this.batch = segment.headerRecord.batch;
    this.provenEnd = this.position;
    this.provenCrc = this.lastCrc;
  }

  /** Consumes the record at `position`. Returns false if there is none. */
  step(): boolean {
    const { bytes, header, key } = this.segment;
    const record = readSegmentRecord(bytes, this.position, key);
    if (record === null || record.type === RecordType.sealed) return false;
    if (record.prevCrc !== this.lastCrc) this.throwDamaged('a record chained to the previous one');
    if (this.isBetweenBatches) this.beginBatch(record);
    else if (record.type === RecordType.mark || record.batch !== this.batch) {
      this.throwDamaged(`a record of batch ${this.batch}`);
    }
    if (record.type === RecordType.header) this.throwDamaged('a record, not a second header');
    if (record.end > this.batchEnd) this.throwDamaged(`a record that ends within its batch`);
    this.records.push(record);
    this.lastCrc = record.crc;
    this.isBetweenBatches = record.end === this.batchEnd;
    this.position = this.isBetweenBatches ? alignUp(record.end, header.alignment) : record.end;
    if (record.end === header.written) this.markDurable();
    return true;
  }

  takeRecords(): ScannedRecords {
    return { records: this.records.splice(0), end: this.position };
  }

  /** Classifies the bytes after the last record of the last segment. */
  classifyTail(): ScannedSegment {
    const { bytes, header, key } = this.segment;
    if (bytes.length < header.fileBytes) {
      this.throwDamaged(`a file of at least ${header.fileBytes} bytes, not ${bytes.length}`);
    }
    if (this.position < header.written) {
      this.throwDamaged(`a record, because the segment was created with ${header.written} bytes`);
    }
    // The hole is in the current batch or, if that is complete, in the next one.
    const holeBatch = this.isBetweenBatches ? this.batch + 1 : this.batch;
    let tornEnd = this.isBetweenBatches ? this.position : this.batchEnd;
    let found = findRecord(bytes, this.position, key);
    while (found !== null && found.type !== RecordType.sealed) {
      if (found.batch !== holeBatch || found.type === RecordType.mark) {
        this.throwDamaged(
          `a record, because a record of batch ${found.batch} follows at byte ${found.offset}`,
        );
      }
      tornEnd = Math.max(tornEnd, found.end);
      found = findRecord(bytes, found.end, key);
    }
    return this.result(tornEnd - this.position, found !== null);
  }

  result(tornBytes: number, isSealed: boolean): ScannedSegment {
    return {
      records: this.records,
      end: this.position,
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
      this.throwDamaged(`the mark of batch ${this.batch + 1}`);
    }
    const mark: Mark = decodePayload(this.segment.path, record, decodeMark);
    if (mark.durableUpTo !== this.position || mark.batchEnd < record.end) {
      this.throwDamaged('a mark that matches its position');
    }
    this.markDurable();
    this.batch = record.batch;
    this.batchEnd = mark.batchEnd;
  }

  private markDurable(): void {
    this.provenEnd = this.position;
    this.provenCrc = this.lastCrc;
  }

  private throwDamaged(expected: string): never {
    throw new JournalDamagedError(this.segment.path, this.position, expected);
  }
}
