/**
 * Makes a client lose its connection before its session can expire. Most clients trust their locks
 * while their server responds, but a touch renews a session only if it reaches the leader, and no
 * later leader has begun. While no quorum confirms that, ping replies are therefore held back, and
 * so are the reads of a stock client, which trusts any reply. In the end the connection is
 * closed, because watch events reassure a client too, and some clients never time out.
 */

import type { Cancel } from '../../core/clock.ts';
import { SESSION_TIMING } from '../../core/session-timing.ts';
import type { HostedSession, SessionHost } from './session-host.ts';
import type { SessionReplies } from './session-replies.ts';
import type { TouchListener, Upstream } from './upstream.ts';

const TIMING = SESSION_TIMING.server;

export class ExpiryGuard implements TouchListener {
  private readonly session: HostedSession;
  private readonly host: SessionHost;
  private readonly replies: SessionReplies;
  /** The leader restarted the session's timeout at or after this time. */
  private renewedAtMs: number;
  /** Infinity while all touches are confirmed. */
  private unconfirmedSinceMs = Number.POSITIVE_INFINITY;
  private touches = 0;
  private cancelClose: Cancel | null = null;

  constructor(session: HostedSession, host: SessionHost, replies: SessionReplies) {
    this.session = session;
    this.host = host;
    this.replies = replies;
    this.renewedAtMs = host.nowMs();
  }

  /** Whether the client could trust a reply beyond the end of its session. */
  get isInDoubt(): boolean {
    const { timeoutMs } = this.session;
    const nowMs = this.host.nowMs();
    const isLate = nowMs - this.unconfirmedSinceMs > timeoutMs * TIMING.lateConfirmation;
    return isLate && nowMs - this.renewedAtMs > timeoutMs * TIMING.lastReply;
  }

  /** The client counts its timeout from the end of a slow handshake, the leader from its start. */
  start(): void {
    const { session, host } = this;
    if (host.nowMs() - this.renewedAtMs > session.timeoutMs * TIMING.lateConfirmation)
      host.touch(session);
  }

  stop(): void {
    this.cancelClose?.();
    this.cancelClose = null;
  }

  /** `upstream` has received the touch; null for a local session. */
  onTouch(upstream: Upstream | null): void {
    this.touches += 1;
    if (upstream?.confirmTouch?.(this) !== true)
      return this.confirm(this.host.nowMs(), this.touches);
    if (this.cancelClose === null) this.awaitConfirmation(this.host.nowMs());
  }

  onTouchSent(): () => void {
    const { touches } = this;
    const sentAtMs = this.host.nowMs();
    return () => this.confirm(sentAtMs, touches);
  }

  private confirm(sentAtMs: number, touches: number): void {
    this.stop();
    this.renewedAtMs = sentAtMs;
    this.unconfirmedSinceMs = Number.POSITIVE_INFINITY;
    if (touches < this.touches) this.awaitConfirmation(sentAtMs);
    if (this.isInDoubt || this.session.isDisconnected) return;
    this.session.onConfirmed();
    // kazoo counts the time to its next ping from the reply.
    if (this.replies.releasePings()) this.host.touch(this.session);
  }

  private awaitConfirmation(sinceMs: number): void {
    const { connection, timeoutMs, isDisconnected } = this.session;
    if (isDisconnected) return;
    this.unconfirmedSinceMs = sinceMs;
    const closeAtMs = Math.max(
      this.renewedAtMs + timeoutMs * TIMING.close,
      sinceMs + timeoutMs * TIMING.lateConfirmation,
    );
    const delayMs = Math.max(0, Math.ceil(closeAtMs - this.host.nowMs()));
    this.cancelClose = this.host.timers.after(delayMs, () =>
      connection.close('its session could not be renewed at the leader'),
    );
  }
}
