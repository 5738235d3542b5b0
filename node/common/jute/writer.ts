/**
 * Writes jute records into a growing buffer. A writer is reused: `reset`, write, `take`. Taken
 * bytes are never overwritten: the next record is written after them, or into a new buffer if it
 * does not fit. A gathering writer refers to large immutable values instead of copying them, and is
 * emptied with `takeParts`.
 */

import { putInt32 } from '../../core/int32.ts';
import { invariant } from '../../core/invariant.ts';
import type { SessionId } from '../../core/session-id.ts';
import { WriterFullError } from './errors.ts';

const WORD = 2 ** 32;
const LONG_MAX = 2 ** 63;
/** ASCII strings up to this length are written character by character. */
const SHORT_TEXT_MAX = 64;
/** Below this size, a copy costs less than another part in a gathered write. */
export const SHARED_BYTES_MIN = 4096;
/** Space for the fields after a large value, which would otherwise cause a second copy of it. */
const TAIL_BYTES = 128;

interface SharedValue {
  /** The writer's `length` before the value. */
  readonly position: number;
  readonly bytes: Uint8Array;
}

export class JuteWriter {
  private bytes: Buffer;
  /** The bytes before this offset have been taken. */
  private start = 0;
  private at = 0;
  /** Maximum number of bytes between calls to `take`. Exceeding it throws WriterFullError. */
  limit = Number.POSITIVE_INFINITY;
  private readonly shared: SharedValue[] | null;
  private sharedBytes = 0;

  constructor(capacity = 256, isGathering = false) {
    this.shared = isGathering ? [] : null;
    this.bytes = Buffer.allocUnsafe(capacity);
  }

  get length(): number {
    return this.at - this.start + this.sharedBytes;
  }

  get capacity(): number {
    return this.bytes.length;
  }

  reset(): this {
    return this.truncate(0);
  }

  /** Discards the bytes written after `length`. */
  truncate(length: number): this {
    while (this.sharedBytes > 0 && (this.shared?.at(-1)?.position ?? -1) >= length) {
      this.sharedBytes -= this.shared?.pop()?.bytes.length ?? 0;
    }
    this.at = Math.min(this.at, this.start + length - this.sharedBytes);
    return this;
  }

  int(value: number): this {
    const at = this.reserve(4);
    putInt32(this.bytes, at, value);
    return this;
  }

  /** Writes a 64-bit integer. Pass 2^63 for Long.MAX_VALUE, which a double cannot hold. */
  long(value: number): this {
    const at = this.reserve(8);
    const isMax = value >= LONG_MAX;
    const high = isMax ? 0x7fffffff : Math.floor(value / WORD);
    putInt32(this.bytes, at, high);
    putInt32(this.bytes, at + 4, isMax ? -1 : value - high * WORD);
    return this;
  }

  session(id: SessionId): this {
    const at = this.reserve(8);
    putInt32(this.bytes, at, id.hi);
    putInt32(this.bytes, at + 4, id.lo);
    return this;
  }

  boolean(value: boolean): this {
    const at = this.reserve(1);
    this.bytes[at] = value ? 1 : 0;
    return this;
  }

  string(value: string | null): this {
    if (value === null) return this.int(-1);
    // A UTF-16 unit takes at most three bytes in UTF-8.
    const at = this.reserve(4 + value.length * 3);
    const length = this.putAscii(value, at + 4)
      ? value.length
      : this.bytes.write(value, at + 4, 'utf8');
    putInt32(this.bytes, at, length);
    this.at = at + 4 + length;
    return this;
  }

  /** Writes `length` Latin-1 bytes as a UTF-8 string. */
  latin1(bytes: Uint8Array, start: number, length: number): this {
    const begin = this.reserve(4 + length * 2);
    const target = this.bytes;
    let at = begin + 4;
    for (let i = start; i < start + length; i += 1) {
      const unit = bytes[i] ?? 0;
      if (unit < 0x80) target[at++] = unit;
      else {
        target[at++] = 0xc0 | (unit >> 6);
        target[at++] = 0x80 | (unit & 0x3f);
      }
    }
    putInt32(target, begin, at - begin - 4);
    this.at = at;
    return this;
  }

  buffer(value: Uint8Array | null): this {
    if (value === null) return this.int(-1);
    this.int(value.length);
    return this.raw(value);
  }

  vector<T>(items: readonly T[] | null, item: (writer: JuteWriter, value: T) => void): this {
    if (items === null) return this.int(-1);
    this.int(items.length);
    for (const value of items) item(this, value);
    return this;
  }

  /** Writes bytes without a length prefix. */
  raw(value: Uint8Array): this {
    const at = this.reserve(value.length);
    this.bytes.set(value, at);
    return this;
  }

  /** Like `raw`. From SHARED_BYTES_MIN on, the bytes must never change afterwards. */
  sharedRaw(bytes: Uint8Array): this {
    if (bytes.length < SHARED_BYTES_MIN || this.shared === null) return this.raw(bytes);
    if (this.length + bytes.length > this.limit) throw new WriterFullError(this.limit);
    this.shared.push({ position: this.length, bytes });
    this.sharedBytes += bytes.length;
    return this;
  }

  /** Like `buffer`, with the condition of `sharedRaw`. */
  sharedBuffer(value: Uint8Array | null): this {
    return value === null ? this.int(-1) : this.int(value.length).sharedRaw(value);
  }

  /** Reserves four bytes for `patchInt` and returns their position. */
  reserveInt(): number {
    return this.reserve(4) - this.start + this.sharedBytes;
  }

  patchInt(position: number, value: number): this {
    let sharedBefore = this.sharedBytes;
    for (let i = -1; sharedBefore > 0; i -= 1) {
      const later = this.shared?.at(i);
      if (later === undefined || later.position < position) break;
      sharedBefore -= later.bytes.length;
    }
    putInt32(this.bytes, this.start + position - sharedBefore, value);
    return this;
  }

  /** The bytes written since `take`, as a view that the next write may change. */
  view(): Buffer {
    invariant(this.sharedBytes === 0, 'shared values are taken as parts');
    return this.bytes.subarray(this.start, this.at);
  }

  /** Returns the bytes written since the last `take`, for the caller to keep. */
  take(): Buffer {
    const bytes = this.view();
    this.start = this.at;
    return bytes;
  }

  /** Like `take`, with each shared value as a part of its own. */
  takeParts(): Uint8Array[] {
    if (this.sharedBytes === 0) return [this.take()];
    const parts: Uint8Array[] = [];
    let taken = 0;
    for (const { position, bytes } of this.shared?.splice(0) ?? []) {
      const end = this.start + position - taken;
      parts.push(this.bytes.subarray(this.start, end), bytes);
      this.start = end;
      taken = position + bytes.length;
    }
    this.sharedBytes = 0;
    if (this.length > 0) parts.push(this.take());
    return parts;
  }

  /** Returns false for a long or non-ASCII string; the bytes written are then invalid. */
  private putAscii(text: string, start: number): boolean {
    if (text.length > SHORT_TEXT_MAX) return false;
    const { bytes } = this;
    for (let i = 0; i < text.length; i += 1) {
      const unit = text.charCodeAt(i);
      if (unit >= 0x80) return false;
      bytes[start + i] = unit;
    }
    return true;
  }

  /** Reserves `count` bytes and returns their offset. */
  private reserve(count: number): number {
    if (this.at + count > this.bytes.length) this.grow(count);
    const { at } = this;
    this.at = at + count;
    return at;
  }

  private grow(count: number): void {
    const length = this.at - this.start;
    const needed = length + count;
    if (needed + this.sharedBytes > this.limit) throw new WriterFullError(this.limit);
    // Double the buffer only if the current record needs it, not if earlier ones filled it.
    const capacity = length * 2 > this.bytes.length ? this.bytes.length * 2 : this.bytes.length;
    const tailBytes = count >= SHARED_BYTES_MIN ? TAIL_BYTES : 0;
    const grown = Buffer.allocUnsafe(Math.min(Math.max(needed + tailBytes, capacity), this.limit));
    this.bytes.copy(grown, 0, this.start, this.at);
    this.bytes = grown;
    this.start = 0;
    this.at = length;
  }
}
