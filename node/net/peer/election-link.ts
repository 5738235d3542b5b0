/**
 * An established election connection, with length-prefixed notifications in both directions. Only
 * the newest notification is queued, because an older one would carry an outdated vote.
 *
 * Peers whose votes advertise a heartbeat interval also exchange single-byte ping frames. ZooKeeper
 * servers and earlier Picket versions would reject them and are never sent any.
 */

import type { Notification } from '../../core/zab/election/vote.ts';
import { frameOf } from '../../formats/frames.ts';
import { JuteError } from '../../jute/errors.ts';
import { FrameParser } from '../../jute/frame-parser.ts';
import { decodeNotification, NOTIFICATION_BYTES_MAX, PING_BYTES } from '../../jute/notification.ts';
import type { Socket } from '../network.ts';

export interface ElectionLinkHandlers {
  onNotification(link: ElectionLink, notification: Notification): void;
  /** Called once, unless `close` was called first. */
  onDown(link: ElectionLink, reason: string): void;
}

const PING = 0;
const PONG = 1;

export class ElectionLink {
  readonly sid: number;
  /** Replaced when a connection passes the identity check and is adopted. */
  handlers: ElectionLinkHandlers;
  /** The last notification received on this connection. */
  lastVote: Notification | null = null;
  hasPonged = false;
  /** Calls of `check` since data was last received. */
  private silentChecks = 0;
  private hasAnswered = false;
  private supportsPings = false;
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

  /** Starts reading. `rest` is the data received after the initial message. */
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

  /** `body` is an encoded notification; it replaces any that is still queued. */
  send(body: Buffer): void {
    if (!this.isOpen) return;
    if (this.isWriting) this.waiting = body;
    else this.write(body);
  }

  /** No-op unless the peer has shown on this connection that it supports pings. */
  ping(): void {
    if (this.supportsPings) this.signal(PING);
  }

  /** Starts waiting for a response from the peer. */
  expectAnswer(): void {
    this.silentChecks = 0;
    this.hasAnswered = false;
  }

  /**
   * Pings the peer if it supports pings, and returns the number of consecutive checks without data.
   * Counting checks instead of time keeps a local pause from being blamed on the peer. A peer
   * without ping support may stay idle once it has responded.
   */
  check(mayPing: boolean): number {
    if (mayPing && this.supportsPings) this.ping();
    else if (this.hasAnswered && this.lastVote !== null) return 0;
    this.silentChecks += 1;
    return this.silentChecks;
  }

  /** No handler is called after this. */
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
      this.supportsPings = notification.heartbeatMs !== undefined;
      this.handlers.onNotification(this, notification);
    }
  }

  private parse(): Notification | null {
    try {
      let frame = this.parser.next();
      for (; frame?.length === PING_BYTES; frame = this.parser.next()) {
        this.supportsPings = true;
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
