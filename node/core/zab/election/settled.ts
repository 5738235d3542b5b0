/**
 * What a leader, follower or observer does on the election port. It tells LOOKING peers who leads,
 * and notices from their votes when its leader can no longer be established.
 */
import type { Zxid } from '../../zxid.ts';
import type { ZabContext } from '../context.ts';
import type { Leader } from '../leader/leader.ts';
import { isAnnouncement } from '../learner/announcement.ts';
import type { PeerStatus } from '../peer-status.ts';
import { type Elected, NOTIFICATION_VERSION } from './election.ts';
import type { Electorate } from './electorate.ts';
import { ownVote } from './looking.ts';
import { Supporters } from './supporters.ts';
import type { UndialableLeaders } from './undialable-leaders.ts';
import { isMoreRecent, NO_VOTE, type Notification, PeerState, type Vote } from './vote.ts';

type Role = Pick<PeerStatus, 'state' | 'isServing' | 'epoch' | 'leading' | 'following'>;

/** The time that the other voters get to finish discovery without this peer. */
const DISCOVERY_WAIT_MS = 1000;

export class Settled {
  private readonly ctx: ZabContext;
  private readonly role: Role;
  private readonly electorate: Electorate;
  private readonly undialable: UndialableLeaders;
  /** The vote for the current leader. */
  private vote: Vote;
  /** The round of the last election. A transfer or reconfiguration does not change it. */
  private round = 0;
  private supporters: Supporters | null = null;

  constructor(ctx: ZabContext, role: Role, electorate: Electorate, undialable: UndialableLeaders) {
    this.ctx = ctx;
    this.role = role;
    this.electorate = electorate;
    this.undialable = undialable;
    this.vote = ownVote(ctx);
  }

  byElection(elected: Elected): void {
    const askAtMs = this.ctx.nowMs + this.ctx.heartbeats.timeoutMs();
    this.vote = elected.vote;
    this.round = elected.electionEpoch;
    this.supporters = new Supporters(this.electorate.electionConfig, elected, askAtMs);
  }

  byTransfer(leader: number, epoch: number): void {
    this.vote = { leader, zxid: this.ctx.history.last, peerEpoch: epoch };
  }

  byReconfiguration(leader: number): void {
    const { history } = this.ctx;
    this.vote = { leader, zxid: history.last, peerEpoch: history.currentEpoch };
    this.supporters = null;
  }

  /**
   * A leader steps down if it meets a more recent history during discovery. A peer that cannot take
   * over therefore connects later. What only it holds is uncommitted if the others are a quorum.
   */
  dialDelayMs(isNeededForQuorum: boolean): number {
    const { history, config } = this.ctx;
    const isAhead = isMoreRecent(
      { currentEpoch: history.currentEpoch, lastZxid: history.last },
      { currentEpoch: this.vote.peerEpoch, lastZxid: this.vote.zxid },
    );
    const mustWait = isAhead && !isNeededForQuorum && this.undialable.isSuspended(config.sid);
    return mustWait ? DISCOVERY_WAIT_MS : 0;
  }

  /** For a leader that does not serve yet: when `askMissingSupporters` is next due. */
  get askAtMs(): number {
    return this.supporters?.dueMs ?? Number.POSITIVE_INFINITY;
  }

  /** Repeats the winning vote, because only a LOOKING sender is told whom a peer follows. */
  askMissingSupporters(): void {
    const { ctx, supporters, unestablishedLeader: leader } = this;
    if (leader?.abandonReason !== null || supporters === null || ctx.nowMs < this.askAtMs) return;
    const nextMs = ctx.nowMs + ctx.heartbeats.timeoutMs();
    for (const sid of supporters.takeMissing(leader.learners, nextMs))
      ctx.notify(sid, { ...this.notification(), state: PeerState.looking });
  }

  /** Tells the observers that have not connected that this peer leads: see ../observers.ts. */
  announce(): void {
    const connected = new Set(Array.from(this.role.leading?.learners ?? [], ({ sid }) => sid));
    for (const sid of this.ctx.config.verifier.observers)
      if (!connected.has(sid)) this.ctx.notify(sid, this.notification());
  }

  notifyOfLag(sid: number, lagsBehind: Zxid): void {
    this.ctx.notify(sid, { ...this.notification(), lagsBehind });
  }

  /**
   * Replies, in any role, to a server of another ensemble with this ensemble's id. The reply's
   * state is never LOOKING, so it triggers no further reply.
   */
  replyToForeign(from: number, { state }: Notification): void {
    if (state !== PeerState.looking) return;
    const noVote = this.role.isServing ? {} : { ...NO_VOTE, state: PeerState.observing };
    this.ctx.notify(from, { ...this.notification(), ...noVote });
  }

  /** Whether this peer is an observer, and the sender announces that it has replaced its leader. */
  isLeaderReplacedBy(from: number, notification: Notification): boolean {
    const epoch = this.role.following?.establishedEpoch ?? 0;
    return epoch > 0 && isAnnouncement(this.ctx, from, notification, epoch);
  }

  /** Returns the reason to start an election, or null. */
  receive(from: number, notification: Notification): string | null {
    const learner = this.role.following;
    if (notification.lagsBehind !== undefined && learner?.leader === from)
      learner.lagsBehind(notification.lagsBehind);
    if (notification.state === PeerState.looking) return this.receiveLooking(from, notification);
    const isDeserted = this.isDesertedBy(from, notification);
    return isDeserted ? `server ${from} has joined leader ${notification.leader}` : null;
  }

  /** Null unless this peer has been elected, and does not serve yet. */
  private get unestablishedLeader(): Leader | null {
    const leader = this.role.leading;
    return leader?.isServing === false ? leader : null;
  }

  /** Whether a supporter that this elected leader needs has joined another leader. */
  private isDesertedBy(from: number, notification: Notification): boolean {
    const { supporters, unestablishedLeader: leader } = this;
    if (leader === null || supporters?.has(from) !== true) return false;
    if (notification.leader === this.ctx.config.sid) return false;
    return !supporters.canReachQuorum(from, notification, leader.learners);
  }

  private receiveLooking(from: number, notification: Notification): string | null {
    const { ctx } = this;
    this.electorate.earlyVotes.add(from, notification, ctx.nowMs);
    const reason =
      this.checkAsLearner(from, notification) ?? this.checkAsLeader(from, notification);
    // Do not confirm a leader that this peer cannot reach: its learners would take turns leading
    // each other back to it, and never be LOOKING at the same time.
    const mayConfirm = reason === null && !this.undialable.isRetrying;
    // An observer does not respond: its response is never counted, and voters would respond to it
    // in turn, causing an endless message loop (see election.ts).
    if (mayConfirm && ctx.isVoter(ctx.config.sid)) ctx.notify(from, this.notification());
    return reason;
  }

  /** The reason for a learner to leave its leader, now that `from` is LOOKING, or null. */
  private checkAsLearner(from: number, { zxid, electionEpoch }: Notification): string | null {
    const { vote, undialable } = this;
    const learner = this.role.following;
    if (learner === null) return null;
    // The sender of round 0 only asks who leads (leader-probe.ts).
    const isElecting = this.ctx.isVoter(from) && electionEpoch > 0;
    if (isElecting) learner.monitor.isInDoubt = true;
    if (zxid === vote.zxid && electionEpoch === this.round) return null;
    if (learner.leader === from && !learner.isServing)
      return `the elected leader, server ${from}, is looking for a leader`;
    // This peer would not notice the loss of its leader, and the election may need it.
    if (learner.isPostponed && isElecting) return `server ${from} is looking for a leader`;
    const isUnreachable = undialable.isRetrying && undialable.isSuspended(vote.leader);
    if (isUnreachable && this.supporters?.has(from) === true)
      return `server ${from} has also left leader ${vote.leader}`;
    return null;
  }

  /** The reason for an elected leader to give up, now that `from` is LOOKING, or null. */
  private checkAsLeader(from: number, notification: Notification): string | null {
    const leader = this.unestablishedLeader;
    if (leader === null) return null;
    if (this.supporters?.canReachQuorum(from, notification, leader.learners) === false)
      return `server ${from} is looking for another leader`;
    leader.heartbeat.recordLooking(from, notification);
    return null;
  }

  /** Names the current leader. */
  private notification(): Notification {
    const { state, isServing, epoch, leading } = this.role;
    return {
      ...this.vote,
      // Send the established epoch, which all members share; the epochs in their votes may differ.
      peerEpoch: isServing ? epoch : this.vote.peerEpoch,
      state,
      electionEpoch: this.round,
      version: NOTIFICATION_VERSION,
      config: this.ctx.config.configText,
      ...(leading?.isServing === true && { isEstablished: true }),
    };
  }
}
