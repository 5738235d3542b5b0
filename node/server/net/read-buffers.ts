/**
 * Supplies the memory for a socket's reads. By default, Node.js allocates a buffer of at most 64
 * KiB for each read, so a larger packet must be copied together. Here, each read continues where
 * the last one ended. Bytes that have been read are never overwritten.
 */
const BUFFER_BYTES_MIN = 8 * 1024;
const BUFFER_BYTES_MAX = 512 * 1024;
/** A new buffer has space for this many reads like the largest one into the last buffer. */
const READS_PER_BUFFER = 4;

export class ReadBuffers {
  private free = Buffer.alloc(0);
  private largestReadBytes = 0;

  /** The space for the next read. */
  next(): Buffer {
    if (this.free.length > 0) return this.free;
    const bytes = Math.max(BUFFER_BYTES_MIN, READS_PER_BUFFER * this.largestReadBytes);
    this.free = Buffer.allocUnsafeSlow(Math.min(bytes, BUFFER_BYTES_MAX));
    this.largestReadBytes = 0;
    return this.free;
  }

  /** The bytes that a read has put into `next()`. */
  take(length: number): Buffer {
    const { free } = this;
    this.largestReadBytes = Math.max(this.largestReadBytes, length);
    this.free = free.subarray(length);
    return free.subarray(0, length);
  }
}
