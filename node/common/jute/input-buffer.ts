/**
 * A contiguous buffer of received, unparsed bytes. If it is empty, a new chunk is used without
 * copying. Otherwise the chunk is appended, and the capacity doubles as needed to keep the total
 * copying time linear. Consumed bytes are never overwritten, so views of them stay valid.
 */
const EMPTY = Buffer.alloc(0);
const CAPACITY_MIN = 1024;

export class InputBuffer {
  /** The unparsed bytes are those from `start` to `end`. */
  bytes: Buffer = EMPTY;
  start = 0;
  end = 0;

  get length(): number {
    return this.end - this.start;
  }

  /**
   * Takes ownership of the chunk: the caller must not modify it. `expectedBytes` is the length that
   * the unparsed bytes are likely to reach.
   */
  push(chunk: Buffer, expectedBytes = 0): void {
    const unreadBytes = this.length;
    if (unreadBytes === 0) {
      this.bytes = chunk;
      this.start = 0;
      this.end = chunk.length;
      return;
    }
    // Only a buffer that we allocated can have spare capacity; a caller's chunk has none.
    if (this.bytes.length - this.end < chunk.length) {
      const capacity = Math.max(
        unreadBytes + chunk.length,
        expectedBytes || unreadBytes * 2,
        CAPACITY_MIN,
      );
      const grown = Buffer.allocUnsafe(capacity);
      this.bytes.copy(grown, 0, this.start, this.end);
      this.bytes = grown;
      this.start = 0;
      this.end = unreadBytes;
    }
    chunk.copy(this.bytes, this.end);
    this.end += chunk.length;
  }

  /** Like `push`, but only if the chunk follows the unparsed bytes in memory. It copies nothing. */
  extend(chunk: Buffer): boolean {
    const { bytes, start, end, length } = this;
    if (length === 0 || chunk.buffer !== bytes.buffer) return false;
    if (chunk.byteOffset !== bytes.byteOffset + end) return false;
    this.clear();
    this.push(Buffer.from(bytes.buffer, bytes.byteOffset + start, length + chunk.length));
    return true;
  }

  /** Consumes the next `count` bytes and returns a view of them. */
  take(count: number): Buffer {
    const view = this.bytes.subarray(this.start, this.start + count);
    this.skip(count);
    return view;
  }

  skip(count: number): void {
    this.start += count;
    if (this.start < this.end) return;
    this.bytes = EMPTY;
    this.start = 0;
    this.end = 0;
  }

  clear(): void {
    this.skip(this.length);
  }
}
