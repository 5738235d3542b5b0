/**
 * One established connection of the election port: length-prefixed notifications both ways. Only
 * the newest notification waits to be sent, because an older one would tell the peer an outdated
 * vote.
 *
 * Peers whose votes state a heartbeat interval also exchange pings: frames of a single byte. Apache
 * servers and earlier versions would reject those, and never get one.
 */
import type { Notification } from '../../core/zab/election/vote.ts';
import { JuteError } from '../../jute/errors.ts';
import { FrameParser } from '../../jute/frame-parser.ts';
import { decodeNotification, NOTIFICATION_BYTES_MAX, PING_BYTES } from '../../jute/notification.ts';
import type { Socket } from '../network.ts';

export interface ElectionLinkHandlers {
  onNotification(link: ElectionLink, notification: Notification): void;
  /** Once, unless `close` was called. */
  onDown(link: ElectionLink, reason: string): void;
}

const PING = 0;
const PONG = 1;

export class ElectionLink {
  readonly sid: number;
  /** Replaced when a connection that had to be checked first is put to use. */
  handlers: ElectionLinkHandlers;
  /** The last notification that has arrived over this connection. */
  lastVote: Notification | null = null;
  hasPonged = false;
  /** Calls of `check` since anything arrived. */
  private silentChecks = 0;
  private hasAnswered = false;
  private takesPings = false;
  private readonly socket: Socket;
  private readonly parser = new FrameParser(NOTIFICATION_BYTES_MAX);
  private waiting: Buffer | null = null;
  private isWriting = false;
  isOpen = true;

  constructor(sid: number, socket: Socket, handlers: ElectionLinkHandlers) {
    this.sid = sid;
    this.socket = socket;
    this.handlers = handlers;
  }

  get localAddress(): string | undefined {
    return this.socket.localAddress;
  }

  /** Begins to read; `rest` are bytes that came in behind the initial message. */
  start(rest: Buffer): void {
    const { socket } = this;
    let reason = 'the peer closed the connection';
    socket.on('error', (error) => {
      reason = error.message;
    });
    socket.on('close', () => this.goDown(reason));
    socket.on('data', (chunk) => this.read(chunk));
    if (rest.length > 0) this.read(rest);
    socket.resume();
  }

  /** `body` is an encoded notification; it replaces one that still waits. */
  send(body: Buffer): void {
    if (!this.isOpen) return;
    if (this.isWriting) this.waiting = body;
    else this.write(body);
  }

  /** Does nothing unless the peer has shown on this connection that it takes pings. */
  ping(): void {
    if (this.takesPings) this.signal(PING);
  }

  /** From now on the peer is expected to send something. */
  expectAnswer(): void {
    this.silentChecks = 0;
    this.hasAnswered = false;
  }

  /**
   * Pings the peer if it takes pings, and returns how many checks in a row have found it silent.
   * Checks are counted instead of time, so a pause of this process is not held against the peer.
   * A peer that takes no pings may stay idle once it has answered.
   */
  check(mayPing: boolean): number {
    if (mayPing && this.takesPings) this.ping();
    else if (this.hasAnswered && this.lastVote !== null) return 0;
    this.silentChecks += 1;
    return this.silentChecks;
  }

  /** Nothing is delivered and nothing is called any more. */
  close(): void {
    this.isOpen = false;
    this.waiting = null;
    this.socket.destroy();
  }

  private signal(kind: number): void {
    if (this.socket.writableLength === 0) this.socket.write(frameOf(Buffer.of(kind)));
  }

  private write(body: Buffer): void {
    this.isWriting = true;
    this.socket.write(frameOf(body), () => {
      this.isWriting = false;
      const { waiting } = this;
      this.waiting = null;
      if (waiting !== null && this.isOpen) this.write(waiting);
    });
  }

  private read(chunk: Buffer): void {
    if (!this.isOpen) return;
    this.silentChecks = 0;
    this.hasAnswered = true;
    this.parser.push(chunk);
    while (this.isOpen) {
      const notification = this.parse();
      if (notification === null) return;
      this.lastVote = notification;
      this.takesPings = notification.heartbeatMs !== undefined;
      this.handlers.onNotification(this, notification);
    }
  }

  private parse(): Notification | null {
    try {
      let frame = this.parser.next();
      for (; frame?.length === PING_BYTES; frame = this.parser.next()) {
        this.takesPings = true;
        if (frame[0] === PING) this.signal(PONG);
        else this.hasPonged = true;
      }
      return frame === null ? null : decodeNotification(frame);
    } catch (error) {
      if (!(error instanceof JuteError)) throw error;
      this.goDown(`malformed notification: ${error.message}`);
      return null;
    }
  }

  private goDown(reason: string): void {
    if (!this.isOpen) return;
    this.close();
    this.handlers.onDown(this, reason);
  }
}

export function frameOf(body: Buffer): Buffer {
  const frame = Buffer.allocUnsafe(4 + body.length);
  frame.writeInt32BE(body.length, 0);
  body.copy(frame, 4);
  return frame;
}
