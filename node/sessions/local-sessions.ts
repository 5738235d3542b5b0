/**
 * The sessions that live at this peer alone: no transaction makes or ends them and no other peer
 * knows of them, so they can own no ephemeral and cannot be taken elsewhere. This peer lets them
 * expire, in the buckets in which a leader lets the global ones expire.
 *
 * They outlive a change of leader, which ZooKeeper's do not: while this peer does not serve nothing
 * expires, and when it serves again each has its full timeout.
 */
import type { Cancel, Clock } from '../core/clock.ts';
import { type SessionId, SessionMap } from '../core/session-id.ts';
import { SessionTracker } from '../core/tree/sessions/session-tracker.ts';

export interface LocalSessionsOptions {
  readonly tickTimeMs: number;
  readonly clock: Clock;
  /** The time of a session is up; it is no local session any more. */
  readonly onExpired: (session: SessionId) => void;
}

/** Sessions that expire together, and when, in milliseconds since 1970. */
export interface SessionSet {
  readonly expiresAtMs: number;
  readonly ids: readonly SessionId[];
}

const ENDED_A_TURN = 256;

export class LocalSessions {
  private readonly options: LocalSessionsOptions;
  private readonly timeouts = new SessionMap<number>();
  /** Sessions that are becoming global: their transaction is on its way. */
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

  /** For `dump`: the next to expire first. */
  get sets(): readonly SessionSet[] {
    return setsOf(this.tracker, this.options.clock);
  }

  has(id: SessionId): boolean {
    return this.timeouts.has(id);
  }

  /**
   * Serving begins. `isGlobal` tells which sessions the tree holds, and so whether an upgrade that
   * was on its way when serving ended has happened.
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

  /** Serving ends: no client can be heard, so no session expires. */
  end(): void {
    this.cancelExpiry?.();
    this.cancelExpiry = null;
    this.tracker.clear();
  }

  open(id: SessionId, timeoutMs: number): void {
    this.timeouts.set(id, timeoutMs);
    this.tracker.track(id, timeoutMs, this.nowMs());
  }

  /** The client was heard of. False when there is no such local session. */
  touch(id: SessionId, timeoutMs: number): boolean {
    return this.tracker.touch(id, timeoutMs, this.nowMs());
  }

  close(id: SessionId): void {
    this.timeouts.delete(id);
    this.tracker.remove(id);
  }

  /** The session is to be global: its timeout, for the transaction. Null when it is not local. */
  upgrade(id: SessionId): number | null {
    const timeoutMs = this.timeouts.get(id);
    if (timeoutMs === undefined) return null;
    this.close(id);
    this.upgrading.set(id, timeoutMs);
    return timeoutMs;
  }

  /** The session is global now, also where the transaction was sent in an earlier epoch. */
  upgraded(id: SessionId): void {
    this.upgrading.delete(id);
    this.close(id);
  }

  private scheduleExpiry(): void {
    const { clock, tickTimeMs } = this.options;
    this.cancelExpiry?.();
    // What arrived while this process could not run is read before anyone is expired.
    this.cancelExpiry = clock.after(tickTimeMs / 2, () => clock.afterTurn(() => this.expire()));
  }

  private expire(): void {
    if (this.cancelExpiry === null) return;
    this.endExpired(this.tracker.expired(this.nowMs()));
    this.scheduleExpiry();
  }

  /** Each ends a connection: thousands at once would hold everybody else up. */
  private endExpired(ids: readonly SessionId[]): void {
    for (const id of ids.slice(0, ENDED_A_TURN)) {
      this.close(id);
      this.options.onExpired(id);
    }
    if (ids.length <= ENDED_A_TURN) return;
    this.options.clock.afterTurn(() => {
      // Serving may have ended meanwhile, and then no session expires.
      if (this.cancelExpiry !== null) this.endExpired(ids.slice(ENDED_A_TURN));
    });
  }

  private nowMs(): number {
    return Math.floor(this.options.clock.monotonicMs());
  }
}

/** A tracker's buckets on the wall clock. */
export function setsOf(tracker: SessionTracker, clock: Clock): SessionSet[] {
  const offsetMs = clock.wallMs() - clock.monotonicMs();
  return tracker.sets.map(({ deadlineMs, ids }) => ({
    expiresAtMs: Math.round(deadlineMs + offsetMs),
    ids,
  }));
}
