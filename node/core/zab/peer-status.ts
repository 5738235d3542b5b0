/**
 * What the runtime may read from a Zab peer between steps. Nothing here changes the peer. This is
 * the base class of `ZabPeer`, because a separate object would add an indirection to every write.
 */
import type { Zxid } from '../zxid.ts';
import { isOnlyVoter, type ZabContext } from './context.ts';
import type { ForeignServer } from './election/affiliations.ts';
import type { LeaderProbe } from './election/leader-probe.ts';
import { PeerState } from './election/vote.ts';
import type { TimeoutStatus } from './heartbeats.ts';
import type { History } from './history.ts';
import type { EnsembleId } from './identity.ts';
import { describeCatchUp } from './leader/catch-up.ts';
import type { Leader } from './leader/leader.ts';
import type { Learner } from './learner/learner.ts';
import type { Configurations } from './membership/configurations.ts';
import type { MembershipMemory } from './membership-memory.ts';
import type { QuorumVerifier } from './quorum-verifier.ts';

export abstract class PeerStatus {
  protected abstract readonly ctx: ZabContext;
  protected abstract readonly leader: Leader | null;
  protected abstract readonly learner: Learner | null;
  protected abstract readonly probe: LeaderProbe | null;

  /** Null unless dynamic reconfiguration is enabled. */
  get configurations(): Configurations | null {
    return this.ctx.configurations;
  }

  get isObserver(): boolean {
    return this.ctx.config.isObserver;
  }

  get neverVotes(): boolean {
    return this.ctx.neverVotes;
  }

  get isOnlyVoter(): boolean {
    return isOnlyVoter(this.ctx);
  }

  get history(): History {
    return this.ctx.history;
  }

  get verifier(): QuorumVerifier {
    return this.ctx.config.verifier;
  }

  get members(): MembershipMemory {
    return this.ctx.members;
  }

  get ensembleId(): EnsembleId | null {
    return this.ctx.identity.current;
  }

  /** The reachable servers whose data belongs to another ensemble. */
  get foreignServers(): readonly ForeignServer[] {
    return this.ctx.affiliations.foreign;
  }

  /** The other servers form an ensemble that this peer's data does not belong to. */
  get isOutvoted(): boolean {
    return this.ctx.affiliations.isOutvoted;
  }

  get refusal(): string | null {
    return this.ctx.refusal;
  }

  get assumesFirstStart(): boolean {
    return this.ctx.assumesFirstStart;
  }

  get mayVote(): boolean {
    return this.ctx.mayVote;
  }

  get state(): PeerState {
    if (this.leader !== null) return PeerState.leading;
    if (this.learner === null) return PeerState.looking;
    return this.ctx.config.isObserver ? PeerState.observing : PeerState.following;
  }

  /** True for a leader with a quorum, and for a learner after UPTODATE. */
  get isServing(): boolean {
    return this.leader?.isServing ?? this.learner?.isServing ?? false;
  }

  /** True for a learner that must serve no clients until it has caught up. */
  get isLagging(): boolean {
    return this.learner?.isLagging ?? false;
  }

  /** When the leader's reports become stale unless it is heard again; often Infinity. */
  get staleAtMs(): number {
    return this.learner?.monitor.staleAtMs ?? Number.POSITIVE_INFINITY;
  }

  get leading(): Leader | null {
    return this.leader;
  }

  /** The role of a follower or observer. */
  get following(): Learner | null {
    return this.learner;
  }

  get canTransferLeadership(): boolean {
    return this.leader?.isServing === true && !isOnlyVoter(this.ctx);
  }

  get flushPendingSinceMs(): number | null {
    return this.ctx.flushPendingSinceMs;
  }

  /** The leader probe's result: whether the others have a leader, or null if not known yet. */
  get othersHaveLeader(): boolean | null {
    return this.probe?.othersHaveLeader(this.ctx.nowMs) ?? null;
  }

  /** The voters that serve, according to the leader probe; null without a leader or a result. */
  get probedVoters(): ReadonlySet<number> | null {
    return this.probe?.supporters(this.ctx.nowMs) ?? null;
  }

  /** The leader's sid, possibly this peer's own; -1 while looking. */
  get leaderSid(): number {
    if (this.leader !== null) return this.ctx.config.sid;
    return this.learner?.leader ?? -1;
  }

  /**
   * Whether the leader has discarded everything that this learner sent on an earlier link. A Picket
   * leader closes the old link before it synchronizes the learner again; a ZooKeeper leader may
   * still read from it. Only a Picket leader announces heartbeats, so they tell the two apart.
   */
  get isOldLinkClosed(): boolean {
    return this.learner?.monitor.hasHeartbeats ?? false;
  }

  /** Learner only: whether its leader confirms each sync with a quorum. */
  get leaderConfirmsSyncs(): boolean {
    return this.learner?.monitor.confirmsSyncs ?? false;
  }

  /** Learner only: whether its leader answers `renew`. */
  get leaderRenewsSessions(): boolean {
    return this.learner?.monitor.renewsSessions ?? false;
  }

  /** Learner only: whether its leader resolves `INHERITED_ACL`. */
  get leaderInheritsAcls(): boolean {
    return this.learner?.monitor.inheritsAcls ?? false;
  }

  /** Whether the leader and all its learners report the results of interrupted writes. */
  get canReplay(): boolean {
    return (this.leader ?? this.learner?.monitor)?.canReplay ?? false;
  }

  get heartbeatTimeout(): TimeoutStatus {
    const { learner } = this;
    return this.ctx.heartbeats.status(learner?.isServing !== true || learner.monitor.hasHeartbeats);
  }

  /** How server `sid` is catching up, as far as this peer knows; empty if it is not. */
  describeCatchUp(sid: number): string {
    if (sid === this.ctx.config.sid) return this.learner?.catchUp ?? '';
    return this.leader === null ? '' : describeCatchUp(this.ctx, this.leader.learners, sid);
  }

  get epoch(): number {
    return this.leader?.establishedEpoch ?? this.learner?.establishedEpoch ?? 0;
  }

  get mustResync(): boolean {
    return this.ctx.mustResync;
  }

  /** Leader only: the zxid of the next proposal, or null if the epoch is exhausted. */
  nextZxid(): Zxid | null {
    return this.leader?.nextZxid() ?? null;
  }
}
