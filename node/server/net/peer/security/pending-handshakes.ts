/**
 * Limits the incoming connections that have not completed their handshakes. A new connection is
 * never refused: it evicts another one, so idle connections cannot lock out a real peer.
 */
import type { Cancel, Timers } from '../../../../core/clock.ts';
import type { Socket } from '../../network.ts';

export const HANDSHAKES_MAX = 64;
/** A real server's handshake takes milliseconds, so one this old is evicted first. */
const STALE_AFTER_MS = 1000;

type IncomingSocket = Pick<Socket, 'remoteAddress'>;

export class PendingHandshakes<T extends IncomingSocket> {
  private readonly deadlineMs: number;
  private readonly timers: Timers;
  private readonly drop: (socket: T, reason: string) => void;
  /** Oldest first. */
  private readonly pending = new Map<T, { readonly sinceMs: number; readonly cancel: Cancel }>();

  constructor(deadlineMs: number, timers: Timers, drop: (socket: T, reason: string) => void) {
    this.deadlineMs = deadlineMs;
    this.timers = timers;
    this.drop = drop;
  }

  add(socket: T): void {
    const victim = this.pending.size < HANDSHAKES_MAX ? undefined : this.chooseVictim();
    if (victim !== undefined)
      this.evict(victim, 'its handshake is incomplete, and its slot is needed');
    const cancel = this.timers.after(this.deadlineMs, () => {
      this.evict(socket, `no handshake within ${this.deadlineMs} ms`);
    });
    this.pending.set(socket, { sinceMs: this.timers.nowMs(), cancel });
  }

  /** Returns false if the socket was no longer pending. */
  delete(socket: T): boolean {
    this.pending.get(socket)?.cancel();
    return this.pending.delete(socket);
  }

  /** Removes and returns all pending sockets. */
  clear(): T[] {
    return [...this.pending.keys()].filter((socket) => this.delete(socket));
  }

  private evict(socket: T, reason: string): void {
    this.delete(socket);
    this.drop(socket, reason);
  }

  /** A stale handshake, or else the oldest one from the address with the most handshakes. */
  private chooseVictim(): T | undefined {
    const byAddress = new Map<string | undefined, T[]>();
    for (const [socket, { sinceMs }] of this.pending) {
      if (this.timers.nowMs() - sinceMs >= STALE_AFTER_MS) return socket;
      const sockets = byAddress.get(socket.remoteAddress) ?? [];
      byAddress.set(socket.remoteAddress, sockets);
      sockets.push(socket);
    }
    return [...byAddress.values()].sort((a, b) => b.length - a.length)[0]?.[0];
  }
}
