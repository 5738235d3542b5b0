/**
 * The requests of the load, encoded before it begins. Those on existing znodes are in random order,
 * one behind the other, so that any number of them is one copy of memory; a create is one frame in
 * which the znode's number and data are set.
 */
import { randomBytes } from 'node:crypto';
import { OpCode } from '../../core/request/op-code.ts';
import { OPEN_ACL_UNSAFE } from '../../core/tree/acl/acl.ts';
import { dealt } from './load-client.ts';
import { type LoadSession, requestFrame } from './load-session.ts';

export interface Requests {
  /** Puts `count` requests into the next flush of `session`. */
  send(session: LoadSession, count: number, tag: number): void;
}

/**
 * The most requests that are encoded, and the most bytes for them; with large data there are fewer.
 */
const FRAMES_MAX = 2000;
const BYTES_MAX = 8 * 1024 * 1024;
/** The most frames copied at a time. */
const RUN_MAX = 64;

const LENGTH_BYTES = 4;
const ZERO = 0x30;
const NINE = 0x39;
const NUMBER_DIGITS = 10;
/**
 * Data repeat after so many bytes, which is too far for the compression of a snapshot to notice.
 */
const POOL_BYTES = 256 * 1024;

/** Makes one frame, with a znode and data of its own choice. */
export type MakeFrame = () => Buffer;

/** Frames in the order in which they were made, from a random place on. */
export class EncodedRequests implements Requests {
  private readonly bytes: Buffer;
  /** Where each frame begins, and where the last one ends. */
  private readonly starts: Float64Array;

  constructor(make: MakeFrame) {
    const frames: Buffer[] = [];
    const starts = [0];
    let end = 0;
    while (frames.length < RUN_MAX || (frames.length < FRAMES_MAX && end < BYTES_MAX)) {
      const frame = make();
      frames.push(frame);
      end += frame.length;
      starts.push(end);
    }
    this.bytes = Buffer.concat(frames);
    this.starts = Float64Array.from(starts);
  }

  send(session: LoadSession, count: number, tag: number): void {
    for (let left = count; left > 0; left -= RUN_MAX) {
      const run = Math.min(left, RUN_MAX);
      const first = Math.floor(Math.random() * (this.starts.length - run));
      session.send(this.bytes, tag, this.starts[first], this.starts[first + run]);
    }
  }
}

/** New znodes below `parent`, numbered from 0. */
export class CreateRequests implements Requests {
  private readonly frame: Buffer;
  /** The last digit of the number in the path. */
  private readonly lastDigit: number;
  private readonly dataAt: number;
  private readonly dataBytes: number;
  private readonly pool: Buffer;
  private poolAt = 0;

  constructor(parent: string, dataBytes: number) {
    const path = `${parent}/${'0'.repeat(NUMBER_DIGITS)}`;
    const data = Buffer.alloc(dataBytes);
    const acl = OPEN_ACL_UNSAFE;
    this.frame = requestFrame({ type: OpCode.create, path, data, acl, flags: 0, ttlMs: 0 });
    const pathEnd = this.frame.indexOf(path) + Buffer.byteLength(path);
    this.lastDigit = pathEnd - 1;
    this.dataAt = pathEnd + LENGTH_BYTES;
    this.dataBytes = dataBytes;
    this.pool = randomBytes(POOL_BYTES + dataBytes);
  }

  send(session: LoadSession, count: number, tag: number): void {
    for (let i = 0; i < count; i += 1) {
      this.pool.copy(this.frame, this.dataAt, this.poolAt, this.poolAt + this.dataBytes);
      this.poolAt = (this.poolAt + this.dataBytes) % POOL_BYTES;
      session.send(this.frame, tag);
      this.countUp();
    }
  }

  private countUp(): void {
    let at = this.lastDigit;
    for (; this.frame[at] === NINE; at -= 1) this.frame[at] = ZERO;
    this.frame[at] = (this.frame[at] ?? ZERO) + 1;
  }
}

/** getData of any of the znodes. */
export function reads(paths: readonly string[]): MakeFrame {
  return () => requestFrame({ type: OpCode.getData, path: anyOf(paths), watch: false });
}

/** setData of any of the znodes, to random data. */
export function writes(paths: readonly string[], dataBytes: number): MakeFrame {
  return () => {
    const data = randomBytes(dataBytes);
    return requestFrame({ type: OpCode.setData, path: anyOf(paths), data, version: -1 });
  };
}

/**
 * `readShare` (0 to 1) of the requests are reads, at random places, but exactly that many in each
 * hundred: otherwise a run with fewer writes would make its servers look faster.
 */
export function mixture(readShare: number, read: MakeFrame, write: MakeFrame): MakeFrame {
  let left = 0;
  let readsLeft = 0;
  return () => {
    if (left === 0) {
      left = 100;
      readsLeft = Math.round(left * readShare);
    }
    const isRead = Math.random() * left < readsLeft;
    left -= 1;
    if (!isRead) return write();
    readsLeft -= 1;
    return read();
  };
}

function anyOf(paths: readonly string[]): string {
  return dealt(paths, Math.floor(Math.random() * paths.length));
}
