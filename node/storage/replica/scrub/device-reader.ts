/** Reads a file forward from the device, with one chunk in memory and a pause before each read. */
import { crc32 } from 'node:zlib';
import type { Disk, ReadDone } from '../../log/disk.ts';
import { call, type Task } from './task.ts';

/** A slow SD card reads this in about 6 ms, which is the longest that a flush waits for it. */
export const CHUNK_BYTES = 64 * 1024;

/** The file does not contain what was written. */
export class MismatchError extends Error {}

export class DeviceReader {
  readonly path: string;
  position = 0;
  private readonly disk: Disk;
  private readonly pause: () => Task;
  private readonly buffer = Buffer.allocUnsafeSlow(CHUNK_BYTES);
  /** The part of the file that is in `buffer`. */
  private start = 0;
  private end = 0;

  constructor(disk: Disk, path: string, pause: () => Task) {
    this.disk = disk;
    this.path = path;
    this.pause = pause;
  }

  /** The rest of the chunk at `position`; empty at the end of the file. Throws system errors. */
  *peek(): Task<Buffer> {
    if (this.position >= this.end) {
      yield* this.pause();
      const start = this.position - (this.position % CHUNK_BYTES);
      const [error, bytes] = yield* call((done: ReadDone) =>
        this.disk.readDirect(this.path, start, CHUNK_BYTES, done),
      );
      if (bytes === null) throw error;
      this.buffer.set(bytes);
      this.start = start;
      this.end = start + bytes.length;
    }
    return this.buffer.subarray(this.position - this.start, this.end - this.start);
  }

  /** Consumes a few bytes and returns a copy of them. */
  *take(length: number): Task<Buffer> {
    const parts: Buffer[] = [];
    yield* this.consume(length, (part) => parts.push(Buffer.from(part)));
    return Buffer.concat(parts);
  }

  /** Consumes any number of bytes and returns their checksum. */
  *checksum(length: number, seed: number): Task<number> {
    let crc = seed;
    yield* this.consume(length, (part) => {
      crc = crc32(part, crc);
    });
    return crc;
  }

  *skipToEnd(): Task {
    for (let part = yield* this.peek(); part.length > 0; part = yield* this.peek()) {
      this.position += part.length;
    }
  }

  expect(isTrue: boolean, expected: string): void {
    if (!isTrue) throw new MismatchError(`expected ${expected} near byte ${this.position}`);
  }

  private *consume(length: number, onPart: (part: Buffer) => void): Task {
    const end = this.position + length;
    while (this.position < end) {
      const part = (yield* this.peek()).subarray(0, end - this.position);
      this.expect(part.length > 0, 'more data');
      onPart(part);
      this.position += part.length;
    }
  }
}
