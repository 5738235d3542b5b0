/**
 * The load generator's socket. It coalesces the writes of an event-loop iteration, and reads into
 * one buffer that all sockets share. Allocating per chunk would take CPU time from the servers
 * under test.
 */

import type net from 'node:net';
import type { Endpoint, Transport } from '../../../client/session/transport.ts';
import { connectTcp } from '../../../common/names/resolver.ts';
import { toError } from '../../../storage/log/errors.ts';

const READ_BYTES = 512 * 1024;
const WRITE_BYTES = 16 * 1024;
/** How long to wait for the server's first byte, and for the server to close after `end`. */
const TIMEOUT_MS = 5_000;

const readBuffer = Buffer.allocUnsafe(READ_BYTES);

export interface LoadSocketEvents {
  connected(): void;
  /** `chunk` is valid only during the call. Throwing an error closes the socket. */
  data(chunk: Buffer): void;
  /** Called at most once, and never after `end`. */
  lost(reason: Error): void;
}

export class LoadSocket {
  private readonly socket: Transport;
  /** The same socket, if it is plain TCP. Undefined if the endpoint has `dial`, as for TLS. */
  private readonly rawSocket: net.Socket | undefined;
  private readonly closed: Promise<void>;
  private readonly timer: NodeJS.Timeout;
  private readonly events: LoadSocketEvents;
  private writeBuffer = Buffer.allocUnsafe(WRITE_BYTES);
  /** The bytes of `writeBuffer` before this offset may belong to an unfinished write. */
  private flushed = 0;
  private length = 0;
  private hasReceived = false;
  private isClosed = false;

  constructor(server: Endpoint, events: LoadSocketEvents) {
    this.events = events;
    const { host, port, dial } = server;
    if (dial === undefined) {
      const callback = (bytes: number): boolean => this.onRead(readBuffer.subarray(0, bytes));
      const onread = { buffer: readBuffer, callback };
      this.rawSocket = connectTcp({ host, port, noDelay: true, onread });
      this.socket = this.rawSocket;
    } else {
      this.socket = dial(server);
      this.socket.on('data', (chunk) => this.onRead(chunk));
    }
    this.timer = setTimeout(
      () => this.fail(new Error(`no answer within ${TIMEOUT_MS} ms`)),
      TIMEOUT_MS,
    );
    this.socket.once('connect', () => events.connected());
    this.socket.on('error', (error) => this.fail(error));
    this.socket.on('close', () => this.fail(new Error('the server closed the connection')));
    this.closed = new Promise((resolve) => this.socket.on('close', resolve));
  }

  /** Queues a copy of `bytes[from..to)` for the next flush. Returns its offset in `pending`. */
  write(bytes: Buffer, from = 0, to = bytes.length): number {
    if (this.flushed === this.length && this.rawSocket?.writableLength === 0) {
      this.flushed = 0;
      this.length = 0;
    }
    if (this.length + to - from > this.writeBuffer.length) this.makeRoom(to - from);
    const offset = this.length;
    this.length += bytes.copy(this.writeBuffer, offset, from, to);
    return offset;
  }

  /** The bytes for the next flush. The caller may patch the bytes of the last `write`. */
  get pending(): Buffer {
    return this.writeBuffer;
  }

  flush(): void {
    if (this.length === this.flushed || this.isClosed) return;
    this.socket.write(this.writeBuffer.subarray(this.flushed, this.length));
    this.flushed = this.length;
  }

  /** Flushes and closes. Resolves when the remote side has closed too. */
  async end(): Promise<void> {
    this.flush();
    this.isClosed = true;
    clearTimeout(this.timer);
    // A socket from `dial` is not half-closed: the server closes it after closing the session.
    if (this.rawSocket !== undefined) this.rawSocket.end();
    else if (!this.hasReceived) this.socket.destroy();
    const timer = setTimeout(() => this.socket.destroy(), TIMEOUT_MS);
    await this.closed;
    clearTimeout(timer);
  }

  private onRead(chunk: Buffer): boolean {
    if (this.isClosed) return true;
    if (!this.hasReceived) clearTimeout(this.timer);
    this.hasReceived = true;
    try {
      this.events.data(chunk);
    } catch (error) {
      this.fail(toError(error));
    }
    return true;
  }

  private fail(reason: Error): void {
    if (this.isClosed) return;
    this.isClosed = true;
    clearTimeout(this.timer);
    this.socket.destroy();
    this.events.lost(reason);
  }

  private makeRoom(bytes: number): void {
    const needed = this.length - this.flushed + bytes;
    const next = Buffer.allocUnsafe(Math.max(2 * needed, this.writeBuffer.length));
    this.length = this.writeBuffer.copy(next, 0, this.flushed, this.length);
    this.flushed = 0;
    this.writeBuffer = next;
  }
}
