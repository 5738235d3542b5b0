/**
 * The leader probe. A peer that waits for its board to recover (see rejoin-backoff.ts) uses it to
 * find out whether the others have a leader, without joining them. The probe sends notifications in
 * election round 0. A peer that has a leader names that leader in its response. A LOOKING peer does
 * not count votes from an earlier round, so a probe cannot affect an election.
 */
import { type ElectionConfig, NOTIFICATION_VERSION } from './election.ts';
import { type Notification, PeerState, type Vote } from './vote.ts';

const PROBE_INTERVAL_MS = 1000;
/** If this many probes find no leader, the peer concludes that there is none. */
const PROBES_MAX = 3;

interface ProbeResponse {
  readonly notification: Notification;
  readonly atMs: number;
}

export class LeaderProbe {
  private readonly config: ElectionConfig;
  private readonly vote: Vote;
  private readonly notify: (to: number, notification: Notification) => void;
  /** Responses from peers that are leading or following. */
  private readonly responses = new Map<number, ProbeResponse>();
  private firstMs = Number.POSITIVE_INFINITY;
  private nextMs = Number.NEGATIVE_INFINITY;

  constructor(
    config: ElectionConfig,
    vote: Vote,
    notify: (to: number, notification: Notification) => void,
  ) {
    this.config = config;
    this.vote = vote;
    this.notify = notify;
  }

  get deadlineMs(): number {
    return this.nextMs;
  }

  tick(nowMs: number): void {
    if (nowMs < this.nextMs) return;
    this.firstMs = Math.min(this.firstMs, nowMs);
    this.nextMs = nowMs + PROBE_INTERVAL_MS;
    const { sid, verifier, configText } = this.config;
    for (const to of verifier.participants) {
      if (to === sid || this.config.tryResend?.(to) === false) continue;
      this.notify(to, {
        ...this.vote,
        state: PeerState.looking,
        electionEpoch: 0,
        version: NOTIFICATION_VERSION,
        config: configText,
      });
    }
  }

  receive(from: number, notification: Notification, nowMs: number): void {
    const { state } = notification;
    const hasLeader = state === PeerState.leading || state === PeerState.following;
    if (hasLeader) this.responses.set(from, { notification, atMs: nowMs });
    else this.responses.delete(from);
  }

  /** Whether a quorum follows a leader that confirms its role. Null if it is too early to tell. */
  othersHaveLeader(nowMs: number): boolean | null {
    if (this.findQuorum(nowMs) !== null) return true;
    return this.isComplete(nowMs) ? false : null;
  }

  /** The leader and its followers. Null without a leader, or while some may yet respond. */
  supporters(nowMs: number): ReadonlySet<number> | null {
    return this.isComplete(nowMs) ? this.findQuorum(nowMs) : null;
  }

  private isComplete(nowMs: number): boolean {
    return this.firstMs <= nowMs - PROBES_MAX * PROBE_INTERVAL_MS;
  }

  private findQuorum(nowMs: number): ReadonlySet<number> | null {
    const sinceMs = nowMs - PROBES_MAX * PROBE_INTERVAL_MS;
    for (const [leader, { notification, atMs }] of this.responses) {
      if (notification.state !== PeerState.leading || atMs < sinceMs) continue;
      const supporters = new Set<number>();
      for (const [sid, response] of this.responses) {
        if (response.notification.leader === leader && response.atMs >= sinceMs)
          supporters.add(sid);
      }
      if (this.config.verifier.containsQuorum(supporters)) return supporters;
    }
    return null;
  }
}
