/**
 * Local sessions exist only on this server. No transaction creates or closes them, so they cannot
 * own ephemerals or move to another server. This server expires them, using the same buckets as a
 * leader uses for global sessions.
 *
 * Unlike ZooKeeper's, they survive a leader change: nothing expires while the server is not
 * serving, and each session gets its full timeout when serving resumes.
 */
import type { Cancel, Clock } from '../../core/clock.ts';
import { type SessionId, SessionMap } from '../../core/session-id.ts';
import { SessionTracker } from '../../core/tree/sessions/session-tracker.ts';

export interface LocalSessionsOptions {
  readonly tickTimeMs: number;
  readonly clock: Clock;
  /** Called after an expired session has been removed. */
  readonly onExpired: (session: SessionId) => void;
}

/** Sessions that expire together, and when, in milliseconds since 1970. */
export interface SessionSet {
  readonly expiresAtMs: number;
  readonly ids: readonly SessionId[];
}

const EXPIRED_PER_ITERATION = 256;

export class LocalSessions {
  private readonly options: LocalSessionsOptions;
  private readonly timeouts = new SessionMap<number>();
  /** Sessions whose upgrade to global is in flight. */
  private readonly upgrading = new SessionMap<number>();
  private readonly tracker: SessionTracker;
  private cancelExpiry: Cancel | null = null;

  constructor(options: LocalSessionsOptions) {
    this.options = options;
    this.tracker = new SessionTracker(options.tickTimeMs);
  }

  get size(): number {
    return this.timeouts.size;
  }

  /** The expiry buckets for the `dump` command, the next to expire first. */
  get sets(): readonly SessionSet[] {
    return buildSessionSets(this.tracker, this.options.clock);
  }

  has(id: SessionId): boolean {
    return this.timeouts.has(id);
  }

  /**
   * Starts expiry when serving starts. A session whose upgrade was in flight becomes local again,
   * unless `isGlobal` finds it in the tree, which means that the upgrade was committed.
   */
  begin(isGlobal: (id: SessionId) => boolean): void {
    for (const [id, timeoutMs] of [...this.upgrading.entries()]) this.timeouts.set(id, timeoutMs);
    this.upgrading.clear();
    for (const [id, timeoutMs] of [...this.timeouts.entries()]) {
      if (isGlobal(id)) this.timeouts.delete(id);
      else this.tracker.track(id, timeoutMs, this.nowMs());
    }
    this.scheduleExpiry();
  }

  /** Suspends expiry when serving stops, since clients cannot renew their sessions. */
  end(): void {
    this.cancelExpiry?.();
    this.cancelExpiry = null;
    this.tracker.clear();
  }

  open(id: SessionId, timeoutMs: number): void {
    this.timeouts.set(id, timeoutMs);
    this.tracker.track(id, timeoutMs, this.nowMs());
  }

  /** Renews a session. False if there is no such local session. */
  touch(id: SessionId, timeoutMs: number): boolean {
    return this.tracker.touch(id, timeoutMs, this.nowMs());
  }

  close(id: SessionId): void {
    this.timeouts.delete(id);
    this.tracker.remove(id);
  }

  /** Starts an upgrade to global and returns the session's timeout; null if it is not local. */
  upgrade(id: SessionId): number | null {
    const timeoutMs = this.timeouts.get(id);
    if (timeoutMs === undefined) return null;
    this.close(id);
    this.upgrading.set(id, timeoutMs);
    return timeoutMs;
  }

  /** Completes an upgrade, even one whose transaction was sent in an earlier epoch. */
  completeUpgrade(id: SessionId): void {
    this.upgrading.delete(id);
    this.close(id);
  }

  private scheduleExpiry(): void {
    const { clock, tickTimeMs } = this.options;
    this.cancelExpiry?.();
    // Read pending input first: pings that arrived during a process pause renew their sessions.
    const expire = (): void => clock.afterIteration(() => this.expire());
    this.cancelExpiry = clock.after(tickTimeMs / 2, expire, 'coarse');
  }

  private expire(): void {
    if (this.cancelExpiry === null) return;
    this.closeExpired(this.tracker.takeExpired(this.nowMs()));
    this.scheduleExpiry();
  }

  /** Works in batches: closing thousands of connections would block the event loop. */
  private closeExpired(ids: readonly SessionId[]): void {
    for (const id of ids.slice(0, EXPIRED_PER_ITERATION)) {
      this.close(id);
      this.options.onExpired(id);
    }
    if (ids.length <= EXPIRED_PER_ITERATION) return;
    this.options.clock.afterIteration(() => {
      // Serving may have stopped in the meantime, which suspends expiry.
      if (this.cancelExpiry !== null) this.closeExpired(ids.slice(EXPIRED_PER_ITERATION));
    });
  }

  private nowMs(): number {
    return Math.floor(this.options.clock.monotonicMs());
  }
}

/** A tracker's expiry buckets, in wall-clock time. */
export function buildSessionSets(tracker: SessionTracker, clock: Clock): SessionSet[] {
  const offsetMs = clock.wallMs() - clock.monotonicMs();
  return tracker.expiryBuckets.map(({ deadlineMs, ids }) => ({
    expiresAtMs: Math.round(deadlineMs + offsetMs),
    ids,
  }));
}
