/**
 * Splits a byte stream into frames with an int32 length prefix. A frame within one chunk is
 * returned as a view. A frame that spans chunks is gathered in a buffer that doubles up to the
 * frame's length, so a bogus length costs no memory and small chunks take linear time. The parser
 * holds at most one frame plus the chunks pushed since `next` last returned null.
 */
import { JuteError } from './errors.ts';

const LENGTH_BYTES = 4;
const EMPTY = Buffer.alloc(0);
const GATHER_BYTES_MIN = 1024;

export class FrameParser {
  private readonly frameBytesMax: number;
  /** Unparsed chunks, starting at index `head` and offset `at`. */
  private chunks: Buffer[] = [];
  private head = 0;
  private at = 0;
  private chunkBytes = 0;
  /** How much of the length field has been read, and its value so far. */
  private lengthBytes = 0;
  private length = 0;
  /** The part of a frame that arrived in earlier chunks. */
  private partialFrame = EMPTY;
  private partialBytes = 0;
  private failure: JuteError | null = null;

  /** `frameBytesMax` limits the frame length, excluding the prefix. */
  constructor(frameBytesMax: number) {
    this.frameBytesMax = frameBytesMax;
  }

  /** Bytes received but not yet returned by `next`. */
  get buffered(): number {
    return this.chunkBytes + this.lengthBytes + this.partialBytes;
  }

  /** Takes ownership of the chunk: the caller must not modify it. */
  push(chunk: Buffer): void {
    if (chunk.length === 0) return;
    this.chunks.push(chunk);
    this.chunkBytes += chunk.length;
  }

  /**
   * Returns the next frame without its prefix, or null until more bytes arrive. Throws JuteError
   * ("Len error N") if the length is negative or above the limit. Every later call throws too,
   * because the frame boundary is lost.
   */
  next(): Buffer | null {
    if (this.failure !== null) throw this.failure;
    for (;;) {
      const isInBody = this.lengthBytes === LENGTH_BYTES;
      if (isInBody && this.partialBytes === this.length) return this.takePartialFrame();
      const chunk = this.chunks[this.head];
      if (chunk === undefined) return null;
      if (!isInBody) this.readLength(chunk);
      else if (this.partialBytes > 0 || chunk.length - this.at < this.length) this.gather(chunk);
      else return this.takeView(chunk);
    }
  }

  private readLength(chunk: Buffer): void {
    let { at } = this;
    while (this.lengthBytes < LENGTH_BYTES && at < chunk.length) {
      this.length = (this.length << 8) | (chunk[at] ?? 0);
      this.lengthBytes += 1;
      at += 1;
    }
    this.advance(chunk, at);
    if (this.lengthBytes < LENGTH_BYTES) return;
    if (this.length >= 0 && this.length <= this.frameBytesMax) return;
    this.failure = new JuteError(`Len error ${this.length}`);
    throw this.failure;
  }

  /** For a frame that is entirely within the chunk. */
  private takeView(chunk: Buffer): Buffer {
    const end = this.at + this.length;
    const frame = chunk.subarray(this.at, end);
    this.advance(chunk, end);
    this.beginFrame();
    return frame;
  }

  /** For a frame that is fully gathered or empty. */
  private takePartialFrame(): Buffer {
    const frame = this.partialFrame.subarray(0, this.length);
    this.partialFrame = EMPTY;
    this.partialBytes = 0;
    this.beginFrame();
    return frame;
  }

  private beginFrame(): void {
    this.lengthBytes = 0;
    this.length = 0;
  }

  /** Copies the part of the frame that the chunk holds. */
  private gather(chunk: Buffer): void {
    const { at, partialBytes } = this;
    const end = Math.min(at + this.length - partialBytes, chunk.length);
    const needed = partialBytes + end - at;
    if (needed > this.partialFrame.length) {
      const doubled = Math.max(needed * 2, GATHER_BYTES_MIN);
      const grown = Buffer.allocUnsafe(Math.min(doubled, this.length));
      this.partialFrame.copy(grown, 0, 0, partialBytes);
      this.partialFrame = grown;
    }
    chunk.copy(this.partialFrame, partialBytes, at, end);
    this.partialBytes = needed;
    this.advance(chunk, end);
  }

  /** Advances to `at` in the first chunk, and releases the chunk once it is consumed. */
  private advance(chunk: Buffer, at: number): void {
    this.chunkBytes -= at - this.at;
    this.at = at;
    if (at < chunk.length) return;
    this.at = 0;
    this.head += 1;
    if (this.head < this.chunks.length) return;
    this.chunks = [];
    this.head = 0;
  }
}
