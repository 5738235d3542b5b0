/**
 * One ZooKeeper session under load. Requests are pre-encoded frames; only the xid is patched here.
 * Only the header of a reply is read, in place, so replies allocate nothing. Replies that arrive
 * together are reported together.
 */

import { errorName, RefusedError } from '../../../client/session/client-error.ts';
import { formatHostPort } from '../../../client/session/connect-string.ts';
import type { Endpoint } from '../../../client/session/transport.ts';
import {
  decodeConnectResponse,
  encodeConnectRequest,
  PASSWORD_BYTES,
} from '../../../common/jute/connect.ts';
import { FrameParser } from '../../../common/jute/frame-parser.ts';
import { JuteReader } from '../../../common/jute/reader.ts';
import { readRefusal } from '../../../common/jute/refusal.ts';
import { encodeRequestFrame } from '../../../common/jute/requests.ts';
import { JuteWriter } from '../../../common/jute/writer.ts';
import { Xid } from '../../../common/jute/xids.ts';
import { ErrorCode } from '../../../core/request/error-code.ts';
import { OpCode } from '../../../core/request/op-code.ts';
import type { Request } from '../../../core/request/requests.ts';
import { NO_SESSION } from '../../../core/session-id.ts';
import { LOGIN_HINT } from '../../management/connection/login-hint.ts';
import { LoadSocket } from './load-socket.ts';

const REPLY_BYTES_MAX = 16 * 1024 * 1024;
const SESSION_TIMEOUT_MS = 30_000;
const PING_INTERVAL_MS = 5_000;
const XID_MAX = 2 ** 31 - 1;
const LENGTH_BYTES = 4;
/** The header of a reply: xid, zxid, err. */
const HEADER_BYTES = 16;
const ERR_OFFSET = 12;

export interface LoadSessionEvents {
  ready(): void;
  /** `count` consecutive requests sent with `tag` completed. `error` is null on success. */
  replies(count: number, tag: number, error: string | null): void;
  /** A watch fired. The path ends at offset `end`. `bytes` is valid only during the call. */
  event(bytes: Buffer, end: number): void;
  /** All received frames have been reported. */
  batchDone(): void;
  lost(reason: Error): void;
}

/** Encodes a request as a reusable frame for `LoadSession.send`. */
export function requestFrame(request: Request): Buffer {
  const writer = new JuteWriter();
  encodeRequestFrame(writer, 0, request);
  return writer.take();
}

const PING = requestFrame({ type: OpCode.ping });
const CLOSE = requestFrame({ type: OpCode.closeSession });
/** Ensures that a follower has the znodes that were created for the benchmark. */
const SYNC = requestFrame({ type: OpCode.sync, path: '/' });

export class LoadSession {
  private readonly server: string;
  private readonly socket: LoadSocket;
  private readonly events: LoadSessionEvents;
  /** Reassembles frames that span chunks, except replies with a complete header. */
  private readonly parser = new FrameParser(REPLY_BYTES_MAX);
  /** The header of a reply that spans chunks, and the number of its bytes still to come. */
  private readonly partialReply = { xid: 0, err: 0, missingBytes: 0 };
  private readonly tags = new TagRing();
  private state: 'handshake' | 'syncing' | 'ready' = 'handshake';
  private sentXid = 0;
  private answeredXid = 0;
  /** Number of replies not yet reported. They all have the same tag and error code. */
  private batchCount = 0;
  private batchTag = 0;
  private batchErr = 0;
  private readonly pingTimer: NodeJS.Timeout;

  constructor(server: Endpoint, events: LoadSessionEvents) {
    this.server = formatHostPort(server);
    this.events = events;
    this.socket = new LoadSocket(server, {
      connected: () => this.sendConnectRequest(),
      data: (chunk) => this.onData(chunk),
      lost: (reason) => {
        clearInterval(this.pingTimer);
        events.lost(reason);
      },
    });
    this.pingTimer = setInterval(() => this.ping(), PING_INTERVAL_MS);
  }

  /** Sends the frames between offsets `from` and `to`; by default, all of them. */
  send(frames: Buffer, tag: number, from = 0, to = frames.length): void {
    let offset = this.socket.write(frames, from, to);
    const { pending } = this.socket;
    const end = offset + to - from;
    for (; offset < end; offset += LENGTH_BYTES + pending.readInt32BE(offset)) {
      this.sentXid = nextXid(this.sentXid);
      pending.writeInt32BE(this.sentXid, offset + LENGTH_BYTES);
      this.tags.push(tag);
    }
  }

  flush(): void {
    this.socket.flush();
  }

  close(): Promise<void> {
    clearInterval(this.pingTimer);
    if (this.state !== 'handshake') this.socket.write(CLOSE);
    return this.socket.end();
  }

  private sendConnectRequest(): void {
    const connectRequest = encodeConnectRequest({
      protocolVersion: 0,
      lastZxidSeen: 0,
      timeoutMs: SESSION_TIMEOUT_MS,
      session: NO_SESSION,
      password: new Uint8Array(PASSWORD_BYTES),
      readOnly: false,
      hasReadOnly: true,
    });
    this.socket.write(connectRequest);
    this.socket.flush();
  }

  private ping(): void {
    if (this.state === 'handshake') return;
    const offset = this.socket.write(PING);
    this.socket.pending.writeInt32BE(Xid.ping, offset + LENGTH_BYTES);
    this.socket.flush();
  }

  private onData(chunk: Buffer): void {
    const offset = this.parser.buffered === 0 ? this.handleInPlace(chunk) : 0;
    if (offset < chunk.length) {
      this.parser.push(chunk.subarray(offset));
      // The chunk's buffer is reused. The last call to `next` copies any partial frame out of it.
      for (let frame = this.parser.next(); frame !== null; frame = this.parser.next()) {
        this.onFrame(frame, 0, frame.length);
      }
    }
    this.reportBatch();
    this.events.batchDone();
  }

  /** Returns the offset of the first frame that needs the parser. */
  private handleInPlace(chunk: Buffer): number {
    const { partialReply } = this;
    let offset = Math.min(partialReply.missingBytes, chunk.length);
    partialReply.missingBytes -= offset;
    if (offset > 0 && partialReply.missingBytes === 0)
      this.onReply(partialReply.xid, partialReply.err);
    while (chunk.length - offset >= LENGTH_BYTES + HEADER_BYTES) {
      const start = offset + LENGTH_BYTES;
      const end = start + chunk.readInt32BE(offset);
      // Leave frames with an invalid length to the parser, which rejects them.
      if (end < start + HEADER_BYTES || end > start + REPLY_BYTES_MAX) break;
      if (end > chunk.length) {
        const xid = chunk.readInt32BE(start);
        if (this.state === 'handshake' || xid < 0) break;
        partialReply.xid = xid;
        partialReply.err = chunk.readInt32BE(start + ERR_OFFSET);
        partialReply.missingBytes = end - chunk.length;
        return chunk.length;
      }
      this.onFrame(chunk, start, end);
      offset = end;
    }
    return offset;
  }

  private onFrame(bytes: Buffer, start: number, end: number): void {
    if (this.state === 'handshake') {
      this.onConnectResponse(bytes.subarray(start, end));
      return;
    }
    const xid = bytes.readInt32BE(start);
    const err = bytes.readInt32BE(start + ERR_OFFSET);
    if (err === ErrorCode.noAuth && this.state === 'syncing') {
      const refusal = readRefusal(new JuteReader(bytes.subarray(start + HEADER_BYTES, end)));
      if (refusal !== undefined) throw new RefusedError(this.server, refusal);
    }
    if (xid >= 0) this.onReply(xid, err);
    else if (xid === Xid.notification) {
      this.reportBatch();
      this.events.event(bytes, end);
    }
  }

  private onConnectResponse(frame: Buffer): void {
    const { timeoutMs } = decodeConnectResponse(frame);
    if (timeoutMs <= 0) throw new Error('the server refused a new session');
    this.state = 'syncing';
    this.send(SYNC, 0);
    this.socket.flush();
  }

  private onReply(xid: number, err: number): void {
    this.answeredXid = nextXid(this.answeredXid);
    if (xid !== this.answeredXid || this.tags.length === 0) {
      throw new Error(`received reply ${xid}, expected ${this.answeredXid}`);
    }
    const tag = this.tags.shift();
    if (this.state === 'syncing') {
      if (err === ErrorCode.sessionClosedRequireSaslAuth)
        throw new Error(`it requires a login${LOGIN_HINT}`);
      if (err !== 0) throw new Error(`sync failed with ${errorName(err)}`);
      this.state = 'ready';
      this.events.ready();
      return;
    }
    if (tag !== this.batchTag || err !== this.batchErr) this.reportBatch();
    this.batchTag = tag;
    this.batchErr = err;
    this.batchCount += 1;
  }

  private reportBatch(): void {
    const count = this.batchCount;
    if (count === 0) return;
    this.batchCount = 0;
    const error = this.batchErr === 0 ? null : errorName(this.batchErr);
    this.events.replies(count, this.batchTag, error);
  }
}

function nextXid(xid: number): number {
  return xid === XID_MAX ? 1 : xid + 1;
}

const CAPACITY_MIN = 64;

/** A queue of numbers in a growable ring buffer. */
class TagRing {
  /** The capacity is a power of two. */
  private tags = new Float64Array(CAPACITY_MIN);
  private head = 0;
  private count = 0;

  get length(): number {
    return this.count;
  }

  push(tag: number): void {
    if (this.count === this.tags.length) this.grow();
    this.tags[(this.head + this.count) & (this.tags.length - 1)] = tag;
    this.count += 1;
  }

  /** The queue must not be empty. */
  shift(): number {
    const tag = this.tags[this.head] ?? 0;
    this.head = (this.head + 1) & (this.tags.length - 1);
    this.count -= 1;
    return tag;
  }

  private grow(): void {
    const larger = new Float64Array(2 * this.tags.length);
    larger.set(this.tags.subarray(this.head));
    larger.set(this.tags.subarray(0, this.head), this.tags.length - this.head);
    this.tags = larger;
    this.head = 0;
  }
}
