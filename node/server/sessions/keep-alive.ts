/**
 * Keeps a session and its connection alive while this server delays the client's requests. Clients
 * leave a server that is silent for two thirds of the session timeout, which gains them nothing if
 * all disks are stalled. A ping reply may therefore overtake other replies. Only a client that has
 * opted in gets one without a ping: others may pair replies with requests by their order.
 *
 * A dead client is kept alive too, but only until its own requests have had their turn. A server
 * that cannot renew the session stays silent, so that the client moves (expiry-guard.ts).
 */

import type { Cancel } from '../../core/clock.ts';
import { SESSION_TIMING } from '../../core/session-timing.ts';
import type { HostedSession, SessionHost } from './session-host.ts';
import type { SessionQueue } from './session-queue.ts';
import type { SessionReplies } from './session-replies.ts';

const TIMING = SESSION_TIMING.server;
/** Allows for a delayed TCP acknowledgment between two frames that were sent together. */
const TOGETHER_MS = 100;

export interface KeepAliveOptions {
  readonly session: HostedSession & {
    lastRequestAtMs: number;
    readonly renewsItself: boolean;
    readonly isOptedIn: boolean;
  };
  readonly host: SessionHost;
  readonly pending: SessionQueue;
  readonly replies: SessionReplies;
}

export class KeepAlive {
  private readonly options: KeepAliveOptions;
  private cancel: Cancel | null = null;

  constructor(options: KeepAliveOptions) {
    this.options = options;
  }

  /** Call when a delay may have begun. The checks end with the delay. */
  watch(): void {
    const { session, host, pending } = this.options;
    if (this.cancel !== null || session.isDisconnected) return;
    if (pending.length === 0 && !this.isUnheard) return;
    const { connection } = session;
    const { progress } = connection;
    const sinceMs = host.nowMs();
    this.cancel = host.timers.after(Math.ceil(session.timeoutMs * TIMING.keepAliveCheck), () => {
      this.cancel = null;
      const isDraining = connection.outboundBytes === 0 || connection.progress !== progress;
      if (host.upstream !== null && isDraining && this.isDelayedSince(sinceMs)) {
        session.lastRequestAtMs = host.nowMs();
        if (!session.renewsItself || !connection.isReading) host.touch(session);
        if (!session.expiryGuard.isInDoubt) this.breakSilence(sinceMs);
      }
      this.watch();
    });
  }

  stop(): void {
    this.cancel?.();
  }

  /**
   * Whether a ping may be answered ahead of requests that have waited since `oldestMs`. A client
   * that pairs replies by order pings only when idle, but requests of that instant may go first.
   */
  mayOvertake(pingMs: number, oldestMs = pingMs): boolean {
    return this.options.session.isOptedIn || pingMs - oldestMs >= TOGETHER_MS;
  }

  /** Whether a ping from the client would not reach its session now. */
  private get isUnheard(): boolean {
    const { session, host } = this.options;
    return !session.connection.isReading || host.admission.queuedSinceMs(session) !== undefined;
  }

  private isDelayedSince(sinceMs: number): boolean {
    const { session, pending } = this.options;
    const { head } = pending;
    if (session.isDisconnected) return false;
    return this.isUnheard || (head !== undefined && 'startMs' in head && head.startMs <= sinceMs);
  }

  private breakSilence(lastCheckMs: number): void {
    const { session, host, pending, replies } = this.options;
    let oldestMs: number | undefined;
    for (const item of pending.items()) {
      if ('startMs' in item) oldestMs ??= item.startMs;
      if (item.kind !== 'ping' || item.isAnswered === true || item.startMs > lastCheckMs) continue;
      if (!this.mayOvertake(item.startMs, oldestMs)) continue;
      item.isAnswered = true;
      replies.sendEarlyPing();
    }
    if (!session.isOptedIn || replies.lastAtMs > lastCheckMs) return;
    const isSilent = host.nowMs() - replies.lastAtMs >= session.timeoutMs * TIMING.unaskedReply;
    if (isSilent || this.isUnheard) replies.sendEarlyPing();
  }
}
