/**
 * The locks that the application may believe it holds. A write does not say which lock it relies
 * on, so every write of the client is bound to the oldest of their sessions.
 */
import { SESSION_TIMING } from '../../core/session-timing.ts';
import type { Session } from './session.ts';

export interface Holder {
  readonly session: Session;
  /** The path that the application gave. Not set for a callback, which counts until it ends. */
  root?: string;
  hasSignal?: true;
  isLost?: true;
  /** When it was told that its session has ended. */
  toldAtMs?: number;
}

/**
 * The session for a write that starts now. A program need not release a lost lock, so one without
 * a callback stops counting a grace period after its signal, or a refused write, has told of the
 * session's end.
 */
export function sessionForWrite(holders: Set<Holder>, nowMs: number): Session | undefined {
  let oldest: Session | undefined;
  for (const holder of holders) {
    const { session } = holder;
    if (session.endedAtMs === undefined) return oldest ?? session;
    holder.toldAtMs ??= holder.hasSignal ? session.endedAtMs : nowMs;
    const graceMs = session.client.sessionTimeoutMs * SESSION_TIMING.library.holderGrace;
    if (holder.root === undefined || nowMs < holder.toldAtMs + graceMs) oldest ??= session;
    else holders.delete(holder);
  }
  return oldest;
}
