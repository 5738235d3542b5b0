/**
 * Holds connections to the election port until their initial message is complete. Each has a
 * deadline, and the number of slots is limited. When all slots are in use, a new connection evicts
 * the oldest one, so idle connections cannot lock a peer out.
 */

import { JuteError } from '../../../common/jute/errors.ts';
import { type InitialMessage, readInitialMessage } from '../../../common/jute/initial-message.ts';
import type { Cancel, Timers } from '../../../core/clock.ts';
import type { Socket } from '../network.ts';
import { configureSocket } from '../sockets.ts';

export interface ElectionGateHandlers {
  /** `rest` is the data after the message. The socket is paused and has an error listener. */
  onInitialMessage(message: InitialMessage, socket: Socket, rest: Buffer): void;
  onRefused(socket: Socket, reason: string): void;
}

const PENDING_MAX = 64;
/** A peer sends its message immediately, so a connection this old can be evicted. */
const EVICTABLE_AFTER_MS = 1000;

interface PendingConnection {
  readonly sinceMs: number;
  readonly cancelDeadline: Cancel;
}

export class ElectionGate {
  private readonly deadlineMs: number;
  private readonly timers: Timers;
  private readonly handlers: ElectionGateHandlers;
  /** Oldest first. */
  private readonly pending = new Map<Socket, PendingConnection>();
  private isClosed = false;

  constructor(deadlineMs: number, timers: Timers, handlers: ElectionGateHandlers) {
    this.deadlineMs = deadlineMs;
    this.timers = timers;
    this.handlers = handlers;
  }

  add(socket: Socket): void {
    socket.on('error', () => undefined);
    if (this.isClosed) {
      socket.destroy();
      return;
    }
    if (this.pending.size >= PENDING_MAX && !this.evictOldest()) {
      this.refuse(socket, `${PENDING_MAX} connections have not sent their initial message yet`);
      return;
    }
    configureSocket(socket);
    const cancelDeadline = this.timers.after(this.deadlineMs, () => {
      this.refuse(socket, `no initial message within ${this.deadlineMs} ms`);
    });
    this.pending.set(socket, { sinceMs: this.timers.nowMs(), cancelDeadline });
    let bytes = Buffer.alloc(0);
    const onData = (chunk: Buffer): void => {
      bytes = Buffer.concat([bytes, chunk]);
      const message = this.read(socket, bytes);
      if (message === null) return;
      socket.off('data', onData);
      socket.pause();
      this.removePending(socket);
      this.handlers.onInitialMessage(message, socket, bytes.subarray(message.bytesUsed));
    };
    socket.on('data', onData);
    socket.on('close', () => this.removePending(socket));
  }

  close(): void {
    this.isClosed = true;
    for (const [socket, { cancelDeadline }] of this.pending) {
      cancelDeadline();
      socket.destroy();
    }
    this.pending.clear();
  }

  private evictOldest(): boolean {
    const [oldest] = this.pending;
    if (oldest === undefined) return false;
    const [socket, { sinceMs }] = oldest;
    if (this.timers.nowMs() - sinceMs < EVICTABLE_AFTER_MS) return false;
    this.refuse(socket, 'it has not sent an initial message, and its slot is needed');
    return true;
  }

  private read(socket: Socket, bytes: Buffer): InitialMessage | null {
    try {
      return readInitialMessage(bytes);
    } catch (error) {
      if (!(error instanceof JuteError)) throw error;
      this.refuse(socket, error.message);
      return null;
    }
  }

  private refuse(socket: Socket, reason: string): void {
    this.removePending(socket);
    this.handlers.onRefused(socket, reason);
    socket.destroy();
  }

  private removePending(socket: Socket): void {
    this.pending.get(socket)?.cancelDeadline();
    this.pending.delete(socket);
  }
}
