/**
 * Reads jute, ZooKeeper's record encoding: big-endian, no tags, no padding. Every read is
 * bounds-checked, so a truncated record or a bogus length throws JuteError and never reads other
 * memory.
 *
 *   int 4 bytes · long 8 · boolean 1 (0 or 1) · ustring int32 length (-1 = null) + UTF-8
 *   buffer int32 length (-1 = null) + bytes · vector int32 count (-1 = null) + items
 */
import { int32At, uint32At } from '../../core/int32.ts';
import { SessionId } from '../../core/session-id.ts';
import { JuteError } from './errors.ts';

const WORD = 2 ** 32;

export class JuteReader {
  private readonly bytes: Buffer;
  private at: number;
  private readonly end: number;

  constructor(bytes: Buffer, start = 0, end = bytes.length) {
    this.bytes = bytes;
    this.at = start;
    this.end = end;
  }

  get position(): number {
    return this.at;
  }

  get remaining(): number {
    return this.end - this.at;
  }

  int(): number {
    const at = this.take(4);
    return int32At(this.bytes, at);
  }

  peekInt(): number {
    const value = this.int();
    this.at -= 4;
    return value;
  }

  /** Exact up to 2^53, enough for zxids (epoch < 2^21) and times. Use `session` for ids. */
  long(): number {
    const at = this.take(8);
    return int32At(this.bytes, at) * WORD + uint32At(this.bytes, at + 4);
  }

  /** Reads a session id, or any other long that needs all 64 bits, as two 32-bit halves. */
  session(): SessionId {
    const at = this.take(8);
    return new SessionId(int32At(this.bytes, at), int32At(this.bytes, at + 4));
  }

  boolean(): boolean {
    const value = this.bytes[this.take(1)];
    if (value === 0) return false;
    if (value === 1) return true;
    throw new JuteError(`boolean is ${value}, not 0 or 1`);
  }

  /** Reads a boolean as Java does: any nonzero byte is true. Used for client input. */
  lenientBoolean(): boolean {
    return this.bytes[this.take(1)] !== 0;
  }

  stringOrNull(): string | null {
    const length = this.length('ustring');
    if (length === -1) return null;
    const at = this.take(length);
    return this.bytes.toString('utf8', at, at + length);
  }

  /** Reads null as the empty string. */
  string(): string {
    return this.stringOrNull() ?? '';
  }

  /** A view of the bytes (they are not copied), or null for length -1. */
  bufferOrNull(): Buffer | null {
    const length = this.length('buffer');
    return length === -1 ? null : this.raw(length);
  }

  /** A view of the next `length` bytes. */
  raw(length: number): Buffer {
    const at = this.take(length);
    return this.bytes.subarray(at, at + length);
  }

  /**
   * The count of a vector, or -1 for null. `itemBytesMin` is the minimum item size: a count that
   * cannot fit in the record is rejected before anything is allocated.
   */
  vectorLength(itemBytesMin: number): number {
    const count = this.int();
    if (count < -1) throw new JuteError(`vector count ${count} is negative`);
    if (count * itemBytesMin > this.remaining) {
      throw new JuteError(`vector of ${count} does not fit in ${this.remaining} bytes`);
    }
    return count;
  }

  vectorOrNull<T>(itemBytesMin: number, item: (reader: JuteReader) => T): T[] | null {
    const count = this.vectorLength(itemBytesMin);
    if (count === -1) return null;
    const items: T[] = [];
    for (let i = 0; i < count; i += 1) items.push(item(this));
    return items;
  }

  /** Skips `expected` if exactly those bytes come next. Returns whether they did. */
  skip(expected: Buffer): boolean {
    const { at, bytes } = this;
    const { length } = expected;
    if (at + length > this.end) return false;
    // For a few dozen bytes, a loop is faster than the native call of `Buffer.compare`.
    for (let i = 0; i < length; i += 1) if (bytes[at + i] !== expected[i]) return false;
    this.at = at + length;
    return true;
  }

  /** The remaining bytes, as a view. */
  rest(): Buffer {
    const at = this.at;
    this.at = this.end;
    return this.bytes.subarray(at, this.end);
  }

  /** A copy of the bytes that were read since `position` was `start`. */
  copySince(start: number): Buffer {
    return Buffer.from(this.bytes.subarray(start, this.at));
  }

  finish(record: string): void {
    if (this.at !== this.end) throw new JuteError(`${record} has ${this.remaining} trailing bytes`);
  }

  private length(fieldName: string): number {
    const length = this.int();
    if (length < -1) throw new JuteError(`${fieldName} length ${length} is negative`);
    return length;
  }

  private take(count: number): number {
    const at = this.at;
    if (count > this.end - at) this.throwTruncated(count);
    this.at = at + count;
    return at;
  }

  private throwTruncated(count: number): never {
    throw new JuteError(`record ends at ${this.end}, but ${count} bytes are needed at ${this.at}`);
  }
}
