/**
 * An established election connection, with length-prefixed notifications in both directions. Only
 * the newest notification is queued, because an older one would carry an outdated vote.
 *
 * Peers whose votes advertise a heartbeat interval also exchange single-byte ping frames. No pings
 * are sent to ZooKeeper servers, which would reject them.
 */

import { encodeLengthPrefixed } from '../../../common/formats/frames.ts';
import { JuteError } from '../../../common/jute/errors.ts';
import { FrameParser } from '../../../common/jute/frame-parser.ts';
import {
  decodeNotification,
  NOTIFICATION_BYTES_MAX,
  PING_BYTES,
} from '../../../common/jute/notification.ts';
import type { Notification } from '../../../core/zab/election/vote.ts';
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
  /** election-port.ts replaces the handlers when it admits an incoming connection. */
  handlers: ElectionLinkHandlers;
  /** The last notification received on this connection. */
  lastVote: Notification | null = null;
  hasPonged = false;
  /** Calls of `check` since data was last received. */
  private missedChecks = 0;
  private hasResponded = false;
  private supportsPings = false;
  private readonly socket: Socket;
  private readonly parser = new FrameParser(NOTIFICATION_BYTES_MAX);
  private queued: Buffer | null = null;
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

  get remoteAddress(): string {
    return this.socket.remoteAddress ?? '';
  }

  get isAuthenticated(): boolean {
    return this.socket.isAuthenticated === true;
  }

  /** Starts reading. `rest` is the data received after the initial message. */
  start(rest: Buffer): void {
    const { socket } = this;
    let reason = 'the peer closed the connection';
    socket.on('error', (error) => {
      reason = error.message;
    });
    socket.on('close', () => this.handleDisconnect(reason));
    socket.on('data', (chunk) => this.read(chunk));
    if (rest.length > 0) this.read(rest);
    socket.resume();
  }

  /** `body` is an encoded notification; it replaces any that is still queued. */
  send(body: Buffer): void {
    if (!this.isOpen) return;
    if (this.isWriting) this.queued = body;
    else this.write(body);
  }

  /** No-op unless the peer has shown on this connection that it supports pings. */
  ping(): void {
    if (this.supportsPings) this.sendControlFrame(PING);
  }

  /** Starts waiting for a response from the peer. */
  expectResponse(): void {
    this.missedChecks = 0;
    this.hasResponded = false;
  }

  /**
   * Pings the peer if it supports pings, and returns the number of consecutive checks without data.
   * Counting checks instead of time keeps a local pause from being blamed on the peer. A peer
   * that is not pinged has no reason to send, so its count stays 0 once it has responded.
   */
  check(mayPing: boolean): number {
    if (mayPing && this.supportsPings) this.ping();
    else if (this.hasResponded && this.lastVote !== null) return 0;
    this.missedChecks += 1;
    return this.missedChecks;
  }

  /** No handler is called after this. */
  close(): void {
    this.isOpen = false;
    this.queued = null;
    this.socket.destroy();
  }

  private sendControlFrame(kind: number): void {
    if (this.socket.writableLength === 0) this.socket.write(encodeLengthPrefixed(Buffer.of(kind)));
  }

  private write(body: Buffer): void {
    this.isWriting = true;
    this.socket.write(encodeLengthPrefixed(body), () => {
      this.isWriting = false;
      const { queued } = this;
      this.queued = null;
      if (queued !== null && this.isOpen) this.write(queued);
    });
  }

  private read(chunk: Buffer): void {
    if (!this.isOpen || this.socket.destroyed) return;
    this.missedChecks = 0;
    this.hasResponded = true;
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
        if (frame[0] === PING) this.sendControlFrame(PONG);
        else this.hasPonged = true;
      }
      return frame === null ? null : decodeNotification(frame);
    } catch (error) {
      if (!(error instanceof JuteError)) throw error;
      this.handleDisconnect(`malformed notification: ${error.message}`);
      return null;
    }
  }

  private handleDisconnect(reason: string): void {
    if (!this.isOpen) return;
    this.close();
    this.handlers.onDown(this, reason);
  }
}
