/**
 * Decides when a leader outside the preferred failure domain (`picket.leader.prefer`) transfers
 * leadership into it, and to whom.
 *
 * Each server judges by its own zoo.cfg whether it is inside, and volunteers only then. Files that
 * contradict each other therefore cannot pass leadership back and forth. A server also remembers
 * its own transfers and faults, so that they count under any later leader. A leader that fails
 * cannot be relied on to remember that, so its survivors do.
 */
import type { QuorumVerifier } from '../zab/quorum-verifier.ts';

export const SERVED_MS = 30_000;
/**
 * No shorter than the interval between two transfers for one board signal (board-monitor.ts), so
 * that a board can always give up the leadership that it got by preference.
 */
export const RECOVERY_MS = 600_000;
/** A failed transfer is an election, which this server may win again. Doubles with each failure. */
const RETRY_MS = 60_000;
/** Nothing is down while the leader stays outside, so waits may grow to this. */
const WAIT_MS_MAX = 3_600_000;
const WAIT_GROWTH = 4;
/** Enough to reach `WAIT_MS_MAX`. */
const FAILURES_MAX = 5;
/** One failure is forgotten after each such period without another. */
const QUIET_MS = 2 * WAIT_MS_MAX;

/** A synchronized voter, as its leader sees it. */
export interface Follower {
  readonly sid: number;
  readonly link: number;
  /** It keeps up with the writes, and supports a transfer without an election. */
  readonly isReady: boolean;
  readonly isHealthy: boolean;
  /** From its report. */
  readonly volunteersFor: string | undefined;
}

export interface LeaderView {
  readonly verifier: QuorumVerifier;
  readonly followers: readonly Follower[];
  /** A board has the turn to restart, or the members are changing. */
  readonly isBusy: boolean;
}

export class LeaderPreference {
  private readonly sid: number;
  /** As in zoo.cfg: `site=home`. */
  private readonly domain: string;
  /** When each server was last known to be degraded or to transfer leadership. */
  private readonly unfitAtMs = new Map<number, number>();
  /** How often each server has failed as the leader, and when last. */
  private readonly failures = new Map<number, { readonly count: number; readonly atMs: number }>();
  /** By connection, so that a new leader starts again. */
  private servingSinceMs = new Map<number, number>();
  private retry: { readonly atMs: number; readonly delayMs: number } | null = null;

  constructor(sid: number, domain: string) {
    this.sid = sid;
    this.domain = domain;
  }

  recordDegraded(nowMs: number, sid: number): void {
    this.unfitAtMs.set(sid, nowMs);
  }

  /** This server gave up leadership. Unless `hadSuccessor`, an election followed. */
  recordHandover(nowMs: number, hadSuccessor: boolean): void {
    this.unfitAtMs.set(this.sid, nowMs);
    if (hadSuccessor) this.retry = null;
  }

  /** The server has lost its leadership to another without a transfer. */
  recordFailure(nowMs: number, sid: number): void {
    const count = Math.min(this.failureCount(nowMs, sid) + 1, FAILURES_MAX);
    this.failures.set(sid, { count, atMs: nowMs });
  }

  /** Whether the server has neither been degraded nor handed over lately, as far as is known. */
  isFit(nowMs: number, sid: number): boolean {
    return nowMs - (this.unfitAtMs.get(sid) ?? Number.NEGATIVE_INFINITY) >= RECOVERY_MS;
  }

  /** Call about once a second; without followers unless this server leads. */
  observe(nowMs: number, followers: readonly Follower[]): void {
    const previous = this.servingSinceMs;
    this.servingSinceMs = new Map(followers.map(({ link }) => [link, previous.get(link) ?? nowMs]));
  }

  /** The voters in the domain that may take over. */
  successors(nowMs: number, { verifier, followers }: Omit<LeaderView, 'isBusy'>): number[] {
    return followers
      .filter((it) => it.volunteersFor === this.domain && it.isReady && it.isHealthy)
      .filter((it) => this.hasServedLongEnough(nowMs, it))
      .map(({ sid }) => sid)
      .filter((sid) => verifier.weightOf(sid) > 0 && this.isFit(nowMs, sid));
  }

  /** For a leader outside the domain: whether it should transfer leadership now. */
  isTransferDue(nowMs: number, view: LeaderView): boolean {
    const { retry } = this;
    if (view.isBusy || (retry !== null && nowMs - retry.atMs < retry.delayMs)) return false;
    if (this.successors(nowMs, view).length === 0) return false;
    // Without such a quorum, the transfer would be an election, which ignores the preference.
    const ready = view.followers.filter(({ isReady }) => isReady).map(({ sid }) => sid);
    return view.verifier.containsQuorum(new Set([this.sid, ...ready]));
  }

  /** Returns the reason for the transfer. */
  beginTransfer(nowMs: number): string {
    const { retry } = this;
    const delayMs = retry === null ? RETRY_MS : Math.min(2 * retry.delayMs, WAIT_MS_MAX);
    this.retry = { atMs: nowMs, delayMs };
    return `picket.leader.prefer is ${this.domain}`;
  }

  private hasServedLongEnough(nowMs: number, { sid, link }: Follower): boolean {
    const neededMs = servedMsAfter(this.failureCount(nowMs, sid));
    return nowMs - (this.servingSinceMs.get(link) ?? nowMs) >= neededMs;
  }

  private failureCount(nowMs: number, sid: number): number {
    const { count = 0, atMs = nowMs } = this.failures.get(sid) ?? {};
    return Math.max(0, count - Math.floor((nowMs - atMs) / QUIET_MS));
  }
}

/** How long a voter must serve before it leads again, after so many failures as the leader. */
export function servedMsAfter(failures: number): number {
  return Math.min(SERVED_MS * WAIT_GROWTH ** Math.max(0, failures - 1), WAIT_MS_MAX);
}

/** `domains` are one server's, by kind. `domain` is like `site=home`. */
export function isInDomain(
  domains: ReadonlyMap<string, string> | undefined,
  domain: string,
): boolean {
  return [...(domains ?? [])].some((it) => it.join('=') === domain);
}
