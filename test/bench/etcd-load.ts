/**
 * A load connection to etcd, so that one generator drives all kinds of server. It implements just
 * enough HTTP/2 and gRPC for Put and Range: each request is a pre-encoded pair of frames in which
 * only the stream id changes. etcd's JSON gateway would need less code, but its overhead would
 * dominate the measurement.
 */

import type { HostPort } from '../../node/client/session/connect-string.ts';
import type { LoadClient, LoadEvents } from '../../node/tools/cli/bench/load-client.ts';
import { LoadSocket } from '../../node/tools/cli/bench/load-socket.ts';

const FRAME_HEAD_BYTES = 9;
/** Offset of the stream id in a frame header. */
const STREAM_ID_OFFSET = 5;
const FrameType = {
  data: 0,
  headers: 1,
  settings: 4,
  ping: 6,
  goAway: 7,
  windowUpdate: 8,
} as const;
const Flag = { endStream: 1, ack: 1, endHeaders: 4 } as const;

/** A gRPC message is prefixed with a compression flag and its length. */
const MESSAGE_HEAD_BYTES = 5;
/**
 * etcd's flow-control window per connection, replenished when a quarter is used. With less than
 * half of it in flight it is never exhausted, so no accounting is needed.
 */
const SEND_WINDOW_BYTES = 65_535;
/** Our receive window; no run comes close to exhausting it. */
const RECEIVE_WINDOW_BYTES = 2 ** 31 - 1;

/** The frames of one call, ready to be sent on any stream. */
export interface EtcdRequest {
  readonly frames: Buffer;
  /** Offset of the second frame. */
  readonly dataOffset: number;
}

export function putRequest(key: string, value: Uint8Array): EtcdRequest {
  return call('/etcdserverpb.KV/Put', Buffer.concat([field(1, Buffer.from(key)), field(2, value)]));
}

/** A local read, like a ZooKeeper read. With `isLinearizable` it goes through the leader. */
export function rangeRequest(key: string, isLinearizable = false): EtcdRequest {
  const serializable = Buffer.from([7 << 3, 1]);
  const parts = [field(1, Buffer.from(key)), ...(isLinearizable ? [] : [serializable])];
  return call('/etcdserverpb.KV/Range', Buffer.concat(parts));
}

const PREFACE = Buffer.concat([
  Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n'),
  // Disable server push; use the maximum stream window.
  frame(FrameType.settings, 0, Buffer.from([0, 2, 0, 0, 0, 0, 0, 4, 0x7f, 0xff, 0xff, 0xff])),
  frame(FrameType.windowUpdate, 0, int32(RECEIVE_WINDOW_BYTES - 65_535)),
]);
const SETTINGS_ACK = frame(FrameType.settings, Flag.ack, new Uint8Array());
/** Succeeds only if the server has a leader. */
const PROBE = rangeRequest('picket-bench', true);
const PROBE_DUE_MS = -1;

export class EtcdLoad implements LoadClient {
  private readonly socket: LoadSocket;
  private readonly next: () => EtcdRequest;
  private readonly events: LoadEvents;
  /** By stream id: when the request was due, and whether a message has arrived. */
  private readonly calls = new Map<number, { readonly dueMs: number; hasMessage: boolean }>();
  private rest: Buffer = Buffer.alloc(0);
  private stream = 1;

  constructor(server: HostPort, next: () => EtcdRequest, events: LoadEvents) {
    this.next = next;
    this.events = events;
    this.socket = new LoadSocket(server, {
      connected: () => {
        this.socket.write(PREFACE);
        this.request(PROBE, PROBE_DUE_MS);
        this.socket.flush();
      },
      data: (chunk) => this.onData(chunk),
      lost: (reason) => events.lost(reason),
    });
  }

  send(count: number, dueMs: number): void {
    for (let i = 0; i < count; i += 1) this.request(this.next(), dueMs);
  }

  flush(): void {
    this.socket.flush();
  }

  close(): Promise<void> {
    return this.socket.end();
  }

  private request({ frames, dataOffset }: EtcdRequest, dueMs: number): void {
    const offset = this.socket.write(frames);
    this.socket.pending.writeInt32BE(this.stream, offset + STREAM_ID_OFFSET);
    this.socket.pending.writeInt32BE(this.stream, offset + dataOffset + STREAM_ID_OFFSET);
    this.calls.set(this.stream, { dueMs, hasMessage: false });
    if (this.calls.size * (frames.length - dataOffset) > SEND_WINDOW_BYTES / 2) {
      throw new Error('too many bytes outstanding on one connection to etcd');
    }
    this.stream += 2;
  }

  private onData(chunk: Buffer): void {
    const bytes = this.rest.length === 0 ? chunk : Buffer.concat([this.rest, chunk]);
    let offset = 0;
    while (bytes.length - offset >= FRAME_HEAD_BYTES) {
      const end = offset + FRAME_HEAD_BYTES + bytes.readUIntBE(offset, 3);
      if (end > bytes.length) break;
      const stream = bytes.readInt32BE(offset + STREAM_ID_OFFSET);
      const body = bytes.subarray(offset + FRAME_HEAD_BYTES, end);
      this.onFrame(bytes.readUInt8(offset + 3), bytes.readUInt8(offset + 4), stream, body);
      offset = end;
    }
    // Copy, because the socket reuses the chunk.
    this.rest = Buffer.from(bytes.subarray(offset));
    this.events.batchDone();
  }

  private onFrame(type: number, flags: number, stream: number, body: Buffer): void {
    if (type === FrameType.data || type === FrameType.headers) {
      const pendingCall = this.calls.get(stream);
      if (pendingCall === undefined) return;
      if (type === FrameType.data && body.length >= MESSAGE_HEAD_BYTES)
        pendingCall.hasMessage = true;
      if ((flags & Flag.endStream) !== 0) this.onEnd(stream, pendingCall);
    } else if (type === FrameType.settings && (flags & Flag.ack) === 0) {
      this.socket.write(SETTINGS_ACK);
    } else if (type === FrameType.ping && (flags & Flag.ack) === 0) {
      this.socket.write(frame(FrameType.ping, Flag.ack, body));
    } else if (type === FrameType.goAway) {
      throw new Error('etcd closed the connection');
    }
  }

  /** A call without a message has failed. */
  private onEnd(stream: number, call: { readonly dueMs: number; hasMessage: boolean }): void {
    this.calls.delete(stream);
    if (call.dueMs !== PROBE_DUE_MS) {
      this.events.done(1, call.dueMs, call.hasMessage ? null : 'refused');
      this.events.free(1);
    } else if (call.hasMessage) this.events.ready();
    else throw new Error('etcd has no leader');
  }
}

function call(path: string, message: Uint8Array): EtcdRequest {
  const headers = Buffer.concat([
    // :method POST and :scheme http, as indexes into the HPACK static table.
    Buffer.from([0x83, 0x86]),
    Buffer.concat([Buffer.from([0x04]), text(path)]),
    Buffer.concat([Buffer.from([0x01]), text('localhost')]),
    Buffer.concat([Buffer.from([0x0f, 0x10]), text('application/grpc')]),
    Buffer.concat([Buffer.from([0x00]), text('te'), text('trailers')]),
  ]);
  const head = frame(FrameType.headers, Flag.endHeaders, headers);
  const prefixed = Buffer.concat([Buffer.from([0]), int32(message.length), message]);
  const frames = Buffer.concat([head, frame(FrameType.data, Flag.endStream, prefixed)]);
  return { frames, dataOffset: head.length };
}

/** The stream id is 0; the sender overwrites it. */
function frame(type: number, flags: number, body: Uint8Array): Buffer {
  const head = Buffer.alloc(FRAME_HEAD_BYTES);
  head.writeUIntBE(body.length, 0, 3);
  head.writeUInt8(type, 3);
  head.writeUInt8(flags, 4);
  return Buffer.concat([head, body]);
}

/** An HPACK string literal of less than 127 bytes, without Huffman coding. */
function text(value: string): Buffer {
  return Buffer.concat([Buffer.from([value.length]), Buffer.from(value)]);
}

/** A length-delimited Protocol Buffers field. */
function field(number: number, value: Uint8Array): Buffer {
  return Buffer.concat([Buffer.from([(number << 3) | 2, ...varint(value.length)]), value]);
}

function varint(value: number): number[] {
  return value < 128 ? [value] : [(value & 127) | 128, ...varint(value >>> 7)];
}

function int32(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeInt32BE(value);
  return bytes;
}
