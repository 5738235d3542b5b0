/**
 * Decides whether this peer is a candidate in elections. It declines to lead (votes only for other
 * peers) while its tree may be corrupt, its journal is stalled or it cannot be dialed. It also
 * declines while its board is degraded, while it is a new voter, and for some time after it
 * transferred leadership. These last three reasons are waived if a quorum declines to lead.
 */
import type { ZabContext } from '../context.ts';
import type { ElectionConfig } from './election.ts';
import type { UndialableLeaders } from './undialable-leaders.ts';
import { type Notification, PeerState } from './vote.ts';

export class Candidacy {
  private readonly ctx: ZabContext;
  private readonly disconnectedSids: ReadonlySet<number>;
  private readonly undialable: UndialableLeaders;
  private declinesUntilMs = 0;
  private isBoardDegraded = false;
  /** No other peer can lead, so the board's health is ignored until there is a leader. */
  private isFallbackCandidate = false;
  private declining: DecliningPeers;
  /** This peer did not vote for itself at the start of the current election. */
  isDeclining = false;

  constructor(
    ctx: ZabContext,
    disconnectedSids: ReadonlySet<number>,
    undialable: UndialableLeaders,
  ) {
    this.undialable = undialable;
    this.ctx = ctx;
    this.disconnectedSids = disconnectedSids;
    this.declining = new DecliningPeers(ctx.config);
  }

  begin(): void {
    this.isDeclining = !this.mayLead;
    this.declining = new DecliningPeers(this.ctx.config);
  }

  /** After a leadership transfer, this peer is not a candidate until `untilMs`. */
  decline(untilMs: number): void {
    this.declinesUntilMs = untilMs;
  }

  set boardDegraded(isDegraded: boolean) {
    this.isBoardDegraded = isDegraded;
  }

  /** No preferred candidate is available, so this peer stops declining to lead. */
  becomeFallbackCandidate(): void {
    this.declinesUntilMs = 0;
    this.isFallbackCandidate = true;
  }

  onLeaderFound(): void {
    this.isFallbackCandidate = false;
  }

  /** This peer is not a candidate in the current election, but has become eligible. */
  get hasBecomeEligible(): boolean {
    return this.isDeclining && this.mayLead;
  }

  /** When the wait after a leadership transfer ends. */
  get dueMs(): number {
    const isWaiting = this.isDeclining && this.declinesUntilMs > this.ctx.nowMs;
    return isWaiting ? this.declinesUntilMs : Number.POSITIVE_INFINITY;
  }

  /** Records this notification and returns whether a quorum declines to lead. */
  isDeclinedByQuorum(from: number, notification: Notification): boolean {
    return this.declining.recordAndCheckQuorum(from, notification);
  }

  private get mayLead(): boolean {
    return this.declineReason === '';
  }

  /** Why this peer would decline to lead now; empty if it would not. */
  get declineReason(): string {
    const { nowMs, appendOverdueAtMs, mustResync, members } = this.ctx;
    if (mustResync) return 'its tree may be corrupt';
    if (nowMs < this.declinesUntilMs) return 'it has just transferred leadership';
    if (nowMs >= appendOverdueAtMs) return 'its disk is stalled';
    if (this.undialable.isSuspended(this.ctx.config.sid)) return 'no follower could connect to it';
    // Servers with the old zoo.cfg ignore votes for a new voter. If the updated servers voted
    // for it, the vote could split so that no candidate gets a quorum. This does not apply to a
    // reconfiguration, which announces its new voters to all servers.
    const isReconfigPending = this.ctx.configurations?.pending != null;
    if (
      members.isNewVoter &&
      !isReconfigPending &&
      !(this.isFallbackCandidate && members.isElectable(this.disconnectedSids))
    )
      return 'it is a new voter';
    if (!this.isBoardDegraded || this.isFallbackCandidate) return '';
    // Lead despite a degraded board if this peer alone is a quorum: there may be no other voter.
    const { sid, verifier } = this.ctx.config;
    return verifier.containsQuorum(new Set([sid])) ? '' : 'its board is degraded';
  }
}

/**
 * A peer counts as declining after this many consecutive votes for no candidate. The delay gives a
 * candidate's vote time to arrive.
 */
const DECLINES_MIN = 2;

/**
 * Tracks the LOOKING peers that decline to lead, because they just transferred leadership or their
 * journal is stalled. If a quorum declines, there may be no candidate, and the ensemble would have
 * no leader until they stop declining.
 */
class DecliningPeers {
  private readonly config: ElectionConfig;
  private readonly declineCounts = new Map<number, number>();

  constructor(config: ElectionConfig) {
    this.config = config;
  }

  /** Records this notification. Returns whether this peer and those that decline are a quorum. */
  recordAndCheckQuorum(from: number, { state, leader }: Notification): boolean {
    const { sid, verifier } = this.config;
    const isDeclining = state === PeerState.looking && !verifier.isParticipant(leader);
    this.declineCounts.set(from, isDeclining ? (this.declineCounts.get(from) ?? 0) + 1 : 0);
    const sids = new Set([sid]);
    for (const [other, count] of this.declineCounts) if (count >= DECLINES_MIN) sids.add(other);
    return verifier.containsQuorum(sids);
  }
}
