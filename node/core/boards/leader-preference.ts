/**
 * Decides when a leader outside the preferred failure domain (`picket.leader.prefer`) transfers
 * leadership into it, and to whom.
 *
 * Each server judges by its own zoo.cfg whether it is inside, and volunteers only then. Files that
 * contradict each other therefore cannot pass leadership back and forth. A server also remembers
 * its own transfers and faults, so that they count under any later leader.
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
      .filter(({ link }) => nowMs - (this.servingSinceMs.get(link) ?? nowMs) >= SERVED_MS)
      .map(({ sid }) => sid)
      .filter((sid) => verifier.weightOf(sid) > 0 && this.isFit(nowMs, sid));
  }

  /** For a leader outside the domain: the reason for a transfer that must start now, or null. */
  decide(nowMs: number, view: LeaderView): string | null {
    const { retry } = this;
    if (view.isBusy || (retry !== null && nowMs - retry.atMs < retry.delayMs)) return null;
    if (this.successors(nowMs, view).length === 0) return null;
    // Without such a quorum, the transfer would be an election, which ignores the preference.
    const ready = view.followers.filter(({ isReady }) => isReady).map(({ sid }) => sid);
    if (!view.verifier.containsQuorum(new Set([this.sid, ...ready]))) return null;
    const delayMs = retry === null ? RETRY_MS : Math.min(2 * retry.delayMs, RECOVERY_MS);
    this.retry = { atMs: nowMs, delayMs };
    return `picket.leader.prefer is ${this.domain}`;
  }
}

/** `domains` are one server's, by kind. `domain` is like `site=home`. */
export function isInDomain(
  domains: ReadonlyMap<string, string> | undefined,
  domain: string,
): boolean {
  return [...(domains ?? [])].some((it) => it.join('=') === domain);
}
