/**
 * Reads an Apache ZooKeeper transaction log record by record:
 *
 *   FileHeader  int "ZKLG" · int 2 · long
 *   records     long Adler-32 of the payload · int length · payload · byte 'B'
 *
 * Zeros follow up to the preallocated size. A killed server can leave a torn last record. After a
 * restart, it writes to a new file and may reuse that record's zxid. An invalid record at the end
 * of any file is therefore ignored as torn. If a valid record follows it, however, the invalid
 * record was acknowledged and later damaged, and must not be skipped.
 */
import fs from 'node:fs';
import { InputBuffer } from '../../common/jute/input-buffer.ts';
import { TXN_HEADER_BYTES } from '../../common/jute/txns.ts';
import { adler32 } from './adler32.ts';
import { ApacheDataDamagedError, NotApacheDataError } from './errors.ts';

const LOG_MAGIC = 0x5a4b4c47;
const FILE_HEADER_BYTES = 16;
/** Checksum and length. */
const RECORD_HEADER_BYTES = 12;
const END_OF_RECORD = 0x42;
const READ_BYTES = 1024 * 1024;
/** Larger than any realistic jute.maxbuffer. A longer record or tail counts as damage. */
const RECORD_BYTES_MAX = 256 * 1024 * 1024;

const REPAIR_REMEDY =
  "Use the data of another server in that ensemble, or truncate the log with ZooKeeper's " +
  'zkTxnLogToolkit.sh --recover, which discards the rest of it';

export class ApacheLogReader {
  /** Size of the torn last record. Valid once `next` has returned null. */
  tornBytes = 0;
  /** Offset of the next record. */
  offset = 0;
  private readonly file: string;
  private readonly fd: number;
  private readonly onBytes: (count: number) => void;
  private readonly input = new InputBuffer();
  private readOffset = 0;

  constructor(file: string, onBytes: (count: number) => void = () => {}) {
    this.file = file;
    this.onBytes = onBytes;
    this.fd = fs.openSync(file, 'r');
  }

  /** Returns the next transaction, or null at the end. Throws ApacheDataDamagedError. */
  next(): Buffer | null {
    if (this.offset === 0 && !this.readHeader()) return null;
    if (!this.fill(RECORD_HEADER_BYTES)) return this.classifyTail();
    const length = this.input.bytes.readInt32BE(this.input.start + 8);
    const recordBytes = RECORD_HEADER_BYTES + length + 1;
    const isPlausible = length >= TXN_HEADER_BYTES && length <= RECORD_BYTES_MAX;
    if (!isPlausible || !this.fill(recordBytes)) return this.classifyTail();
    const { bytes, start } = this.input;
    if (!isRecord(bytes, start, start + recordBytes)) return this.classifyTail();
    const record = this.input.take(recordBytes);
    this.offset += recordBytes;
    return record.subarray(RECORD_HEADER_BYTES, recordBytes - 1);
  }

  close(): void {
    fs.closeSync(this.fd);
  }

  /** Returns false for a file without a header, which a server leaves when the disk is full. */
  private readHeader(): boolean {
    const isComplete = this.fill(FILE_HEADER_BYTES);
    if (!isComplete || this.input.bytes.readInt32BE(this.input.start) === 0) {
      this.classifyTail();
      return false;
    }
    if (this.input.take(FILE_HEADER_BYTES).readInt32BE(0) !== LOG_MAGIC) {
      throw new NotApacheDataError(
        `${this.file} does not have a ZooKeeper log header`,
        'If that file is not a log, move it out of the directory',
      );
    }
    this.offset = FILE_HEADER_BYTES;
    return true;
  }

  /** Reads until `count` bytes are buffered. Returns false at the end of the file. */
  private fill(count: number): boolean {
    while (this.input.length < count) {
      const chunk = this.read(this.readOffset, Math.max(READ_BYTES, count - this.input.length));
      if (chunk.length === 0) return false;
      this.input.push(chunk);
      this.readOffset += chunk.length;
      this.onBytes(chunk.length);
    }
    return true;
  }

  private read(from: number, count: number): Buffer {
    const remainingBytes = Math.max(0, fs.fstatSync(this.fd).size - from);
    const chunk = Buffer.allocUnsafe(Math.min(count, remainingBytes));
    return chunk.subarray(0, fs.readSync(this.fd, chunk, 0, chunk.length, from));
  }

  /** Classifies the bytes after the last valid record as padding, a torn tail or damage. */
  private classifyTail(): null {
    const dataEnd = this.findLastNonZero() + 1;
    this.tornBytes = Math.max(0, dataEnd - this.offset);
    if (this.tornBytes === 0) return null;
    const tail = this.read(this.offset, Math.min(this.tornBytes, RECORD_BYTES_MAX));
    const recordOffset = findRecord(tail);
    if (recordOffset === null && this.tornBytes <= RECORD_BYTES_MAX) return null;
    throw new ApacheDataDamagedError(
      `${this.file} is damaged at byte ${this.offset}, and more data follows`,
      REPAIR_REMEDY,
    );
  }

  /** The offset of the last nonzero byte at or after `offset`, or -1. */
  private findLastNonZero(): number {
    let last = -1;
    for (let from = this.offset; ; ) {
      const chunk = this.read(from, READ_BYTES);
      if (chunk.length === 0) return last;
      let position = chunk.length - 1;
      while (position >= 0 && chunk[position] === 0) position -= 1;
      if (position >= 0) last = from + position;
      from += chunk.length;
    }
  }
}

/** Whether the bytes from `start` to `end` are one record with a valid checksum. */
function isRecord(bytes: Buffer, start: number, end: number): boolean {
  if (bytes[end - 1] !== END_OF_RECORD || bytes.readUInt32BE(start) !== 0) return false;
  const payload = bytes.subarray(start + RECORD_HEADER_BYTES, end - 1);
  return adler32(payload) === bytes.readUInt32BE(start + 4);
}

/** The offset of a valid record after the first record in `tail`, or null. */
function findRecord(tail: Buffer): number | null {
  for (let start = 1; start + RECORD_HEADER_BYTES + TXN_HEADER_BYTES < tail.length; start += 1) {
    const length = tail.readInt32BE(start + 8);
    const end = start + RECORD_HEADER_BYTES + length + 1;
    if (length >= TXN_HEADER_BYTES && end <= tail.length && isRecord(tail, start, end))
      return start;
  }
  return null;
}
