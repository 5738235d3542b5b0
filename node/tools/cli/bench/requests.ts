/**
 * The benchmark's requests, encoded in advance. Requests on existing znodes are stored contiguously
 * in random order, so sending any number of them is a single memory copy. All creates reuse one
 * frame, whose znode number and data are overwritten for each request.
 */
import { randomBytes } from 'node:crypto';
import { OpCode } from '../../../core/request/op-code.ts';
import { OPEN_ACL_UNSAFE } from '../../../core/tree/acl/acl.ts';
import { roundRobin } from './load-client.ts';
import { type LoadSession, requestFrame } from './load-session.ts';

export interface Requests {
  /** Queues `count` requests for the next flush of `session`. */
  send(session: LoadSession, count: number, tag: number): void;
}

/** Limits on the number and the total size of the pre-encoded requests. */
const FRAMES_MAX = 2000;
const BYTES_MAX = 8 * 1024 * 1024;
/** Maximum number of frames per copy. */
const BATCH_MAX = 64;

const LENGTH_BYTES = 4;
const ZERO = 0x30;
const NINE = 0x39;
const NUMBER_DIGITS = 10;
/** Create requests cycle through this much random data, too much for snapshots to compress. */
const POOL_BYTES = 256 * 1024;

/** Encodes one frame, choosing the znode and the data. */
export type FrameFactory = () => Buffer;

/** Sends consecutive pre-encoded frames, starting at a random position. */
export class EncodedRequests implements Requests {
  private readonly bytes: Buffer;
  /** The offset of each frame, followed by the end of the last one. */
  private readonly starts: Float64Array;

  constructor(createFrame: FrameFactory) {
    const frames: Buffer[] = [];
    const starts = [0];
    let end = 0;
    while (frames.length < BATCH_MAX || (frames.length < FRAMES_MAX && end < BYTES_MAX)) {
      const frame = createFrame();
      frames.push(frame);
      end += frame.length;
      starts.push(end);
    }
    this.bytes = Buffer.concat(frames);
    this.starts = Float64Array.from(starts);
  }

  send(session: LoadSession, count: number, tag: number): void {
    for (let remaining = count; remaining > 0; remaining -= BATCH_MAX) {
      const batchSize = Math.min(remaining, BATCH_MAX);
      const first = Math.floor(Math.random() * (this.starts.length - batchSize));
      session.send(this.bytes, tag, this.starts[first], this.starts[first + batchSize]);
    }
  }
}

/** Creates znodes under `parent`, numbered from 0. */
export class CreateRequests implements Requests {
  private readonly frame: Buffer;
  /** Offset of the last digit of the number in the path. */
  private readonly lastDigit: number;
  private readonly dataOffset: number;
  private readonly dataBytes: number;
  private readonly pool: Buffer;
  private poolOffset = 0;

  constructor(parent: string, dataBytes: number) {
    const path = `${parent}/${'0'.repeat(NUMBER_DIGITS)}`;
    const data = Buffer.alloc(dataBytes);
    const acl = OPEN_ACL_UNSAFE;
    this.frame = requestFrame({ type: OpCode.create, path, data, acl, flags: 0, ttlMs: 0 });
    const pathEnd = this.frame.indexOf(path) + Buffer.byteLength(path);
    this.lastDigit = pathEnd - 1;
    this.dataOffset = pathEnd + LENGTH_BYTES;
    this.dataBytes = dataBytes;
    this.pool = randomBytes(POOL_BYTES + dataBytes);
  }

  send(session: LoadSession, count: number, tag: number): void {
    for (let i = 0; i < count; i += 1) {
      const end = this.poolOffset + this.dataBytes;
      this.pool.copy(this.frame, this.dataOffset, this.poolOffset, end);
      this.poolOffset = end % POOL_BYTES;
      session.send(this.frame, tag);
      this.incrementNumber();
    }
  }

  private incrementNumber(): void {
    let at = this.lastDigit;
    for (; this.frame[at] === NINE; at -= 1) this.frame[at] = ZERO;
    this.frame[at] = (this.frame[at] ?? ZERO) + 1;
  }
}

export function createReadFactory(paths: readonly string[]): FrameFactory {
  return () => requestFrame({ type: OpCode.getData, path: pickRandom(paths), watch: false });
}

export function createWriteFactory(paths: readonly string[], dataBytes: number): FrameFactory {
  return () => {
    const data = randomBytes(dataBytes);
    return requestFrame({ type: OpCode.setData, path: pickRandom(paths), data, version: -1 });
  };
}

/**
 * Mixes reads and writes in random order. The fraction of reads is exactly `readShare` in every
 * hundred requests; otherwise a run with fewer writes would make the servers look faster.
 */
export function createMixedFactory(
  readShare: number,
  read: FrameFactory,
  write: FrameFactory,
): FrameFactory {
  let remaining = 0;
  let readsLeft = 0;
  return () => {
    if (remaining === 0) {
      remaining = 100;
      readsLeft = Math.round(remaining * readShare);
    }
    const isRead = Math.random() * remaining < readsLeft;
    remaining -= 1;
    if (!isRead) return write();
    readsLeft -= 1;
    return read();
  };
}

function pickRandom(paths: readonly string[]): string {
  return roundRobin(paths, Math.floor(Math.random() * paths.length));
}
