/**
 * Decodes snappy-java's SnappyOutputStream, which ZooKeeper uses for snapshots: a 16-byte header,
 * then blocks prefixed with their compressed length.
 */

import { Transform, type TransformCallback } from 'node:stream';
import { snappyUncompressor } from 'hysnappy';
import { JuteError } from '../../common/jute/errors.ts';
import { InputBuffer } from '../../common/jute/input-buffer.ts';
import { errorMessage } from '../../core/system-error.ts';
import { toError } from '../log/errors.ts';

const MAGIC = Buffer.from('\x82SNAPPY\0', 'latin1');
/** The magic and two versions. */
const HEADER_BYTES = 16;
/** A generous upper bound: by default, a block holds 32 KiB before compression. */
const BLOCK_BYTES_MAX = 64 * 1024 * 1024;

export class SnappyDecoder extends Transform {
  private readonly input = new InputBuffer();
  private readonly uncompress = snappyUncompressor();
  private hasHeader = false;

  override _transform(chunk: Buffer, _encoding: string, done: TransformCallback): void {
    this.input.push(chunk);
    try {
      this.readBlocks();
      done();
    } catch (error) {
      done(toError(error));
    }
  }

  override _flush(done: TransformCallback): void {
    const isComplete = this.hasHeader && this.input.length === 0;
    done(isComplete ? null : new JuteError('the compressed data ends in the middle of a block'));
  }

  private readBlocks(): void {
    const { input } = this;
    if (!this.hasHeader) {
      if (input.length < HEADER_BYTES) return;
      if (!input.take(HEADER_BYTES).subarray(0, MAGIC.length).equals(MAGIC)) {
        throw new JuteError('the file does not have a snappy-java header');
      }
      this.hasHeader = true;
    }
    while (input.length >= 4) {
      const length = input.bytes.readInt32BE(input.start);
      if (length < 1 || length > BLOCK_BYTES_MAX) {
        throw new JuteError(`invalid compressed block length ${length}`);
      }
      if (input.length < 4 + length) return;
      const block = input.take(4 + length).subarray(4);
      this.push(this.inflate(block));
    }
  }

  private inflate(block: Buffer): Buffer {
    const bytes = readUncompressedLength(block);
    try {
      return Buffer.from(this.uncompress(block, bytes));
    } catch (error) {
      throw new JuteError(`a block cannot be decompressed (${errorMessage(error)})`);
    }
  }
}

/** A block starts with its uncompressed length as a little-endian varint. */
function readUncompressedLength(block: Buffer): number {
  let length = 0;
  for (const [index, byte] of block.subarray(0, 5).entries()) {
    length += (byte & 0x7f) * 2 ** (7 * index);
    if (byte < 0x80) {
      if (length <= BLOCK_BYTES_MAX) return length;
      break;
    }
  }
  throw new JuteError('a compressed block has an invalid uncompressed length');
}
