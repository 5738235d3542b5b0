/**
 * A socket for load: everything written in a turn leaves in one piece, and everything that arrives
 * comes in one buffer that all sockets share. A generator that allocates memory for each chunk
 * would take processor time from the servers that it measures.
 */
import net from 'node:net';
import type { HostPort } from '../../client/connect-string.ts';
import { fillMessage } from '../../core/system-error.ts';

const READ_BYTES = 64 * 1024;
const WRITE_BYTES = 16 * 1024;
/**
 * The longest wait from dialling to the first byte, and from the end of this side to that of the
 * other.
 */
const PATIENCE_MS = 5_000;

const received = Buffer.allocUnsafe(READ_BYTES);

export interface LoadSocketEvents {
  connected(): void;
  /** `chunk` is valid until this returns. An error that this throws ends the socket. */
  data(chunk: Buffer): void;
  /** Once, unless `end` was called. */
  lost(reason: Error): void;
}

export class LoadSocket {
  private readonly socket: net.Socket;
  private readonly events: LoadSocketEvents;
  private out = Buffer.allocUnsafe(WRITE_BYTES);
  private length = 0;
  private isAnswered = false;
  private isOver = false;

  constructor(server: HostPort, events: LoadSocketEvents) {
    this.events = events;
    this.socket = net.connect({
      host: server.host,
      port: server.port,
      noDelay: true,
      onread: { buffer: received, callback: (bytes) => this.onRead(bytes) },
    });
    this.socket.setTimeout(PATIENCE_MS, () =>
      this.fail(new Error(`no answer within ${PATIENCE_MS} ms`)),
    );
    this.socket.once('connect', () => events.connected());
    this.socket.on('error', fillMessage).on('error', (error) => this.fail(error));
    this.socket.once('close', () => this.fail(new Error('the server closed the connection')));
  }

  /**
   * Appends a copy of `bytes`, or of the part from `from` to `to`, to the next flush; returns where
   * it stands in `pending`.
   */
  write(bytes: Buffer, from = 0, to = bytes.length): number {
    const at = this.length;
    const end = at + to - from;
    if (end > this.out.length) this.grow(end);
    bytes.copy(this.out, at, from, to);
    this.length = end;
    return at;
  }

  /** The bytes that the next flush will send; the caller may change what `write` has put there. */
  get pending(): Buffer {
    return this.out;
  }

  flush(): void {
    if (this.length === 0 || this.isOver) return;
    this.socket.write(this.out.subarray(0, this.length));
    this.length = 0;
    // The kernel still reads the rest from the old buffer.
    if (this.socket.writableLength > 0) this.out = Buffer.allocUnsafe(WRITE_BYTES);
  }

  /** Sends what is pending, and resolves when the other side has closed, too. */
  end(): Promise<void> {
    this.flush();
    this.isOver = true;
    if (this.socket.destroyed) return Promise.resolve();
    return new Promise((resolve) => {
      this.socket.once('close', () => resolve());
      this.socket.setTimeout(PATIENCE_MS, () => this.socket.destroy());
      this.socket.end();
    });
  }

  private onRead(bytes: number): boolean {
    if (this.isOver) return true;
    if (!this.isAnswered) this.socket.setTimeout(0);
    this.isAnswered = true;
    try {
      this.events.data(received.subarray(0, bytes));
    } catch (error) {
      this.fail(error instanceof Error ? error : new Error(String(error)));
    }
    return true;
  }

  private fail(reason: Error): void {
    if (this.isOver) return;
    this.isOver = true;
    this.socket.destroy();
    this.events.lost(reason);
  }

  private grow(needed: number): void {
    const grown = Buffer.allocUnsafe(Math.max(needed, 2 * this.out.length));
    this.out.copy(grown, 0, 0, this.length);
    this.out = grown;
  }
}
