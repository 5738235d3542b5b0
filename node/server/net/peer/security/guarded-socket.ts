/**
 * A connection between servers. The election or quorum port cannot use it until its TLS and SASL
 * handshakes are complete. Before `open`, only the handshake code reads and writes; afterwards,
 * calls and events pass through.
 */
import { EventEmitter } from 'node:events';
import type net from 'node:net';
import type { Socket } from '../../network.ts';

const NO_BYTES: Buffer = Buffer.alloc(0);

export class ClosedError extends Error {
  override readonly name = 'ClosedError';
  override readonly message = 'the connection closed during the handshake';
}

export class GuardedSocket extends EventEmitter implements Socket {
  localAddress: string | undefined;
  remoteAddress: string | undefined;
  remotePort: number | undefined;
  isHandshaking = false;
  isAuthenticated = false;
  checkClaimedSid: NonNullable<Socket['checkClaimedSid']> = () => null;
  /** This side called `destroy`, so a failed handshake must not be blamed on the peer. */
  isAbandoned = false;
  /** Some data has arrived since the last completed handshake. */
  hasReceived = false;
  private inner: net.Socket;
  private state: 'handshake' | 'refused' | 'open' | 'closed' = 'handshake';
  private unread = NO_BYTES;
  private queuedWrites: Array<{
    readonly bytes: Uint8Array;
    readonly done?: (() => void) | undefined;
  }> = [];
  private isEndQueued = false;
  private isInnerClosed = false;
  private error: Error | undefined;
  private wake: () => void = () => undefined;

  constructor(inner: net.Socket) {
    super();
    this.inner = inner;
    this.on('error', () => undefined);
    this.attach(inner);
    if (inner.connecting) inner.once('connect', () => this.onConnected());
    else this.onConnected();
  }

  get writableLength(): number {
    return this.inner.writableLength + (this.queuedWrites[0]?.bytes.length ?? 0);
  }

  get destroyed(): boolean {
    return this.inner.destroyed;
  }

  write(bytes: Uint8Array, done?: () => void): boolean {
    if (this.state === 'open') return this.inner.write(bytes, done);
    this.queuedWrites.push({ bytes, done });
    return true;
  }

  cork(): void {
    this.inner.cork();
  }

  uncork(): void {
    this.inner.uncork();
  }

  end(): void {
    if (this.state === 'open') this.inner.end();
    else this.isEndQueued = true;
  }

  destroy(error?: Error): void {
    this.isAbandoned = true;
    this.inner.destroy(error);
  }

  pause(): void {
    this.inner.pause();
  }

  resume(): void {
    this.inner.resume();
  }

  setNoDelay(isOn: boolean): void {
    this.inner.setNoDelay(isOn);
  }

  setKeepAlive(isOn: boolean, initialDelayMs?: number): void {
    this.inner.setKeepAlive(isOn, initialDelayMs);
  }

  // The methods below are for the handshake code. Their promises reject if the connection closes.

  /** The bytes that have arrived and were not consumed. The port receives them after `open`. */
  get received(): Buffer {
    return this.unread;
  }

  connected(): Promise<void> {
    return this.until(() => this.isHandshaking);
  }

  /** Waits for at least `count` bytes, and returns all that have arrived. */
  async peek(count: number): Promise<Buffer> {
    await this.until(() => this.unread.length >= count);
    return this.unread;
  }

  /** Waits until `read` finds a complete message in the bytes that have arrived. */
  async parse<T>(read: (bytes: Buffer) => T | null): Promise<T> {
    for (;;) {
      const message = read(this.unread);
      if (message !== null) return message;
      await this.peek(this.unread.length + 1);
    }
  }

  take(count: number): Buffer {
    const bytes = this.unread.subarray(0, count);
    this.unread = this.unread.subarray(count);
    return bytes;
  }

  putBack(bytes: Buffer): void {
    this.unread = Buffer.concat([bytes, this.unread]);
  }

  send(bytes: Uint8Array): void {
    this.inner.write(bytes);
  }

  /** Removes and returns the first write that is waiting for `open`. */
  takeFirstWrite(): Uint8Array {
    return this.queuedWrites.shift()?.bytes ?? NO_BYTES;
  }

  /** Returns the raw TCP socket, with its unread bytes restored, so that TLS can wrap it. */
  detach(): net.Socket {
    const raw = this.inner;
    if (raw.destroyed || raw.readableEnded) throw this.error ?? new ClosedError();
    raw.pause().off('data', this.onData);
    if (this.unread.length > 0) raw.unshift(this.take(this.unread.length));
    this.hasReceived = false;
    return raw;
  }

  /** Switches to `socket`, such as the TLS socket that wraps the detached one. */
  attach(socket: net.Socket): void {
    this.inner = socket;
    socket.on('data', this.onData);
    socket.on('drain', () => this.emit('drain'));
    socket.on('error', (error) => {
      if (socket !== this.inner) return;
      if (this.state === 'open') this.emit('error', error);
      else this.error ??= error;
      // Node leaves a TLS socket open after some errors.
      socket.destroy();
      this.wake();
    });
    socket.on('close', () => {
      if (socket !== this.inner) return;
      this.isInnerClosed = true;
      if (this.state === 'handshake') this.wake();
      else this.emitClose();
    });
  }

  async dialTls(connect: (raw: net.Socket) => net.Socket): Promise<void> {
    let isSecure = false;
    const socket = connect(this.detach()).once('secureConnect', () => {
      isSecure = true;
      this.wake();
    });
    this.attach(socket);
    await this.until(() => isSecure);
  }

  /** Ends the handshake and hands the connection to the port. */
  open(): void {
    const { queuedWrites: held, unread } = this;
    this.state = 'open';
    this.isHandshaking = false;
    this.queuedWrites = [];
    this.hasReceived = unread.length > 0;
    this.unread = NO_BYTES;
    for (const { bytes, done } of held) this.inner.write(bytes, done);
    if (this.isEndQueued) this.inner.end();
    if (unread.length > 0) this.emit('data', unread);
    if (this.isInnerClosed) this.emitClose();
  }

  /**
   * Sends the refusal notice and half-closes. Further input is read and discarded, because closing
   * fully now could lose the notice.
   */
  refuse(notice: Uint8Array): void {
    this.state = 'refused';
    this.isHandshaking = false;
    this.unread = NO_BYTES;
    if (this.inner.writable) this.inner.end(notice);
    else this.fail();
  }

  /** Ends a handshake that did not succeed. */
  fail(error?: Error): void {
    this.inner.destroy();
    if (this.state === 'closed') return;
    this.state = 'closed';
    const cause = this.isAbandoned ? this.error : error;
    if (cause !== undefined) this.emit('error', cause);
    this.emit('close');
  }

  private async until(isDone: () => boolean): Promise<void> {
    while (!isDone()) {
      if (this.isInnerClosed || this.error !== undefined) throw this.error ?? new ClosedError();
      await new Promise<void>((resolve) => {
        this.wake = resolve;
      });
    }
  }

  private onConnected(): void {
    const { localAddress, remoteAddress, remotePort } = this.inner;
    Object.assign(this, { localAddress, remoteAddress, remotePort, isHandshaking: true });
    // Nagle's algorithm would hold the last handshake message until the peer's delayed ACK.
    this.inner.setNoDelay(true);
    this.wake();
  }

  private readonly onData = (chunk: Buffer): void => {
    this.hasReceived = true;
    if (this.state === 'open') this.emit('data', chunk);
    else if (this.state === 'handshake') {
      this.unread = Buffer.concat([this.unread, chunk]);
      this.wake();
    }
  };

  private emitClose(): void {
    if (this.state === 'closed') return;
    this.state = 'closed';
    this.emit('close');
  }
}
