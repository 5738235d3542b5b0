/**
 * The Zab protocol: one ensemble member as a deterministic state machine. `step` takes an `Input`
 * and the current time, and returns `Output`s that must be executed in order. This class routes
 * each input to the current role (`election/`, `leader/` or `learner/`) and switches roles.
 *
 * A peer must never read a clock, use randomness, do I/O, or output a promise (an ACK or ACKEPOCH)
 * before its write is durable. After `halt` or `stop`, it ignores all inputs.
 */
import { assertNever } from '../invariant.ts';
import type { Zxid } from '../zxid.ts';
import { NO_VOTE_WARNING, reportsTransactions } from './amnesia.ts';
import { isOnlyVoter, type StoredState, type ZabConfig, ZabContext } from './context.ts';
import { EarlyLinks } from './early-links.ts';
import type { ForeignServer } from './election/affiliations.ts';
import { Candidacy } from './election/candidacy.ts';
import {
  EarlyVotes,
  type Elected,
  Election,
  type ElectionConfig,
  NOTIFICATION_VERSION,
} from './election/election.ts';
import { ElectionLog } from './election/election-log.ts';
import { LeaderProbe } from './election/leader-probe.ts';
import { ResendLimit } from './election/resend-limit.ts';
import { Supporters } from './election/supporters.ts';
import { UndialableLeaders } from './election/undialable-leaders.ts';
import {
  AMNESIAC_ZXID,
  isMoreRecent,
  NO_VOTE,
  type Notification,
  PeerState,
  type Vote,
} from './election/vote.ts';
import type { TimeoutStatus } from './heartbeats.ts';
import { History, type HistoryState } from './history.ts';
import type { EnsembleId } from './identity.ts';
import { PeerIncarnations } from './incarnations.ts';
import type { Input } from './inputs.ts';
import { describeCatchUp } from './leader/catch-up.ts';
import { Leader } from './leader/leader.ts';
import { isAnnouncement, joinAnnounced } from './learner/announcement.ts';
import { DialBackoff } from './learner/leader-dial.ts';
import { Learner } from './learner/learner.ts';
import { detectSuccessor } from './learner/succession.ts';
import { ConfigExchange } from './membership/config-exchange.ts';
import { Configurations } from './membership/configurations.ts';
import type { MembershipMemory } from './membership-memory.ts';
import type { Successor, ZabMessage } from './messages.ts';
import type { Output } from './outputs.ts';
import type { QuorumVerifier } from './quorum-verifier.ts';
import { formatVoters, type VoterList } from './voter-list.ts';

/** Why a peer closes every connection to its quorum port while it cannot lead. */
export const NOT_THE_LEADER = 'not the leader';

/**
 * Delay before warning that a remembered voter list (see membership-memory.ts) blocks an election.
 * Most elections finish within this time and need no warning.
 */
const BLOCKED_WARNING_MS = 3000;

/** The time that the other voters get to finish discovery without this peer: see `dialDelayMs`. */
const DISCOVERY_WAIT_MS = 1000;

export class ZabPeer {
  readonly elections: ElectionLog;
  private readonly ctx: ZabContext;
  private probe: LeaderProbe | null = null;
  private election: Election | null = null;
  private leader: Leader | null = null;
  private learner: Learner | null = null;
  private supporters: Supporters | null = null;
  private round = 0;
  private vote: Vote;
  private voteRound = 0;
  private wantsSnapshot = false;
  private readonly dialBackoff: DialBackoff;
  private readonly earlyVotes: EarlyVotes;
  private readonly resendLimit = new ResendLimit();
  private readonly earlyLinks = new EarlyLinks();
  /** Peers whose election connection was lost and that have sent nothing since. */
  private readonly disconnectedSids = new Set<number>();
  private readonly undialable: UndialableLeaders;
  private readonly candidacy: Candidacy;
  private readonly incarnations: PeerIncarnations;
  /** Null unless dynamic reconfiguration is enabled. */
  private readonly exchange: ConfigExchange | null;
  /** Peers that reported in this election that they may have lost data and so cannot vote. */
  private readonly amnesiacs = new Set<number>();
  /** Remembered voter lists that have already been logged as blocking an election. */
  private readonly blockingLists = new Set<VoterList>();
  /** When this peer last served, or when it started if it has not served yet. */
  private lastServedMs = 0;
  /** The last epoch that this peer has announced to the observers. */
  private announcedEpoch = 0;
  private isAbstaining = false;
  private isStopped = false;

  constructor(initial: ZabConfig, state: HistoryState, stored: StoredState = {}) {
    const history = new History(state, initial.historyWindow);
    const file = initial.reconfigurable;
    const configurations =
      file === undefined ? null : new Configurations(file, stored.members ?? null, state);
    this.ctx = new ZabContext(initial, history, stored, configurations);
    this.exchange = configurations === null ? null : new ConfigExchange(this.ctx, configurations);
    const { config } = this.ctx;
    this.vote = this.ownVote();
    this.elections = new ElectionLog(this.ctx);
    this.undialable = new UndialableLeaders(this.ctx);
    this.candidacy = new Candidacy(this.ctx, this.disconnectedSids, this.undialable);
    this.incarnations = new PeerIncarnations(config);
    this.earlyVotes = new EarlyVotes(config);
    this.dialBackoff = new DialBackoff(config.tickTimeMs);
  }

  /** Elections take all remembered voter lists into account. */
  private get electionConfig(): ElectionConfig {
    const { config, members, affiliations } = this.ctx;
    const mayElect = (sid: number): boolean =>
      affiliations.mayElect(sid) && !this.undialable.isSuspended(sid);
    // ZooKeeper answers an observer without restarting its resend timer.
    const tryResend = (to: number): boolean =>
      config.isObserver || this.resendLimit.tryResend(to, this.ctx.nowMs);
    const { verifier, joinVerifier } = members;
    const electionConfig = { ...config, verifier, joinVerifier, mayElect, tryResend };
    return this.exchange?.adaptElection(electionConfig) ?? electionConfig;
  }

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

  /** When `tick` is next due, on the clock of `nowMs`; Infinity if no timer is pending. */
  get deadlineMs(): number {
    if (this.isStopped) return Number.POSITIVE_INFINITY;
    const role = this.leader ?? this.learner ?? this.election ?? this.probe;
    const roleMs = role?.deadlineMs ?? Number.POSITIVE_INFINITY;
    const candidatesMs =
      this.election === null
        ? roleMs
        : Math.min(this.ctx.affiliations.dueMs, this.undialable.dueMs);
    const supportersMs = this.awaitedSupporters?.dueMs ?? Number.POSITIVE_INFINITY;
    return Math.min(roleMs, candidatesMs, supportersMs, this.candidacy.dueMs);
  }

  /** Null unless this peer has been elected, and does not serve yet. */
  private get awaitedSupporters(): Supporters | null {
    return this.leader?.isServing === false ? this.supporters : null;
  }

  get mustResync(): boolean {
    return this.ctx.mustResync;
  }

  /** Leader only: the zxid of the next proposal, or null if the epoch is exhausted. */
  nextZxid(): Zxid | null {
    return this.leader?.nextZxid() ?? null;
  }

  step(nowMs: number, input: Input): Output[] {
    if (this.isStopped) return [];
    // Any input may be the first after a suspension has ended, and `dueMs` then skips that end.
    const hasSuspensionEnded = this.election !== null && nowMs >= this.undialable.dueMs;
    this.ctx.nowMs = nowMs;
    this.ctx.pausedMs = input.type === 'tick' ? (input.pausedMs ?? 0) : 0;
    this.route(input);
    if (hasSuspensionEnded) this.tick();
    const role = this.leader ?? this.learner;
    this.endElectionRecord();
    if (role !== null && role.abandonReason !== null) {
      if (role.designatedLeader !== null) this.rejoin(role.designatedLeader, role.abandonReason);
      else if (role.successor === null) this.startElection(role.abandonReason);
      else this.completeTransfer(role.successor, role.abandonReason);
      // A transfer's successor serves at once.
      this.endElectionRecord();
    }
    if (this.leader?.isServing === true && this.announcedEpoch !== this.epoch) this.announce();
    if (!this.isStopped) this.ctx.storeMembership();
    const outputs = this.ctx.takeOutputs();
    if (!this.ctx.hasHalted) return outputs;
    this.isStopped = true;
    return outputs.slice(0, outputs.findIndex((output) => output.type === 'halt') + 1);
  }

  private endElectionRecord(): void {
    if (this.elections.pending !== null && this.isServing)
      this.elections.end(this.leaderSid, this.epoch, this.learner?.lastSync ?? null);
  }

  private route(input: Input): void {
    switch (input.type) {
      case 'start':
        this.probe = null;
        this.lastServedMs = this.ctx.nowMs;
        this.ctx.affiliations.started();
        return this.startElection('started');
      case 'probe':
        return this.startProbe();
      case 'abstain':
        return this.abstain();
      case 'tick':
        return this.tick();
      case 'notification':
        return this.notification(input.from, input.notification, input.isTrusted === true);
      case 'electionLink':
        return this.electionLink(input.sid, input.isUp);
      case 'linkAccepted':
        return this.linkAccepted(input.link);
      case 'linkUp':
        this.ctx.heartbeats.recordConnection(input.attempt);
        if (this.ctx.successorLink?.linkUp(input.attempt, input.link) === true) return;
        if (this.learner !== null) this.learner.linkUp(input.attempt, input.link);
        else this.ctx.close(input.link, 'the connection attempt was abandoned');
        return;
      case 'dialFailed':
        return this.learner?.dialFailed(input.attempt, input.reason);
      case 'linkDown':
        this.earlyLinks.remove(input.link);
        this.ctx.successorLink?.linkDown(input.link);
        this.leader?.linkDown(input.link, input.reason);
        this.learner?.linkDown(input.link, input.reason);
        return;
      case 'linkActive':
        this.leader?.linkActive(input.link);
        this.learner?.linkActive(input.link);
        return;
      case 'snapshotSent':
        return this.leader?.snapshotSent(input.link, input.share);
      case 'linkPaused':
        return this.learner?.linkPaused(input.link, input.isPaused);
      case 'message':
        return this.message(input.link, input.message);
      case 'durable':
        this.ctx.durable(input.token);
        this.leader?.durable(input.token);
        this.learner?.durable(input.token);
        this.restartElectionIfEligible();
        return;
      case 'votersStored':
        return this.ctx.members.stored(input.token);
      case 'idStored':
        return this.ctx.identity.stored(input.token);
      case 'snapshotProgress':
        return this.learner?.snapshotProgress(input.token, input.share);
      case 'snapshotInstalled':
        return this.learner?.snapshotInstalled(input.token);
      case 'propose':
        return this.leader?.propose(input);
      case 'sync':
        return this.leader?.sync(input.token);
      case 'confirm':
        return this.leader?.confirm(input.token, input.isLazy ?? false);
      case 'toLeader':
        return this.learner?.toLeader(input.message);
      case 'touched':
        if (this.learner !== null) this.learner.monitor.hasTouches = true;
        return;
      case 'resign':
        if (this.election === null) this.startElection(input.reason);
        return;
      case 'transferLeadership':
        if (this.leader === null) return;
        this.candidacy.decline(input.untilMs);
        return this.leader.transferLeadership(input);
      case 'boardDegraded':
        this.candidacy.boardDegraded = input.isDegraded;
        return this.restartElectionIfEligible();
      case 'failStop':
        return this.failStop(input.sid, input.boot, input.reason);
      case 'stop':
        return this.stop();
      default:
        return assertNever(input, 'input');
    }
  }

  private tick(): void {
    this.probe?.tick(this.ctx.nowMs);
    this.leader?.tick();
    this.learner?.tick();
    this.askMissingSupporters();
    this.restartElectionIfEligible();
    this.reviewCandidates();
    if (this.election === null) return;
    this.warnAboutBlockingList();
    this.finishElection(this.election.tick(this.ctx.nowMs));
  }

  /** Repeats the winning vote, because only a LOOKING sender is told whom a peer follows. */
  private askMissingSupporters(): void {
    const { leader, awaitedSupporters: supporters } = this;
    const { nowMs, heartbeats } = this.ctx;
    if (leader?.abandonReason !== null || supporters === null || nowMs < supporters.dueMs) return;
    for (const sid of supporters.takeMissing(leader.learners, nowMs + heartbeats.timeoutMs()))
      this.notify(sid, { ...this.leaderNotification(), state: PeerState.looking });
  }

  /** Tells the observers that have not connected that this peer leads: see observers.ts. */
  private announce(): void {
    this.announcedEpoch = this.epoch;
    const connected = new Set(Array.from(this.leader?.learners ?? [], ({ sid }) => sid));
    for (const sid of this.ctx.config.verifier.observers)
      if (!connected.has(sid)) this.notify(sid, this.leaderNotification());
  }

  private electionLink(sid: number, isUp: boolean): void {
    if (!isUp && !this.disconnectedSids.has(sid)) this.undialable.electionLinkLost();
    if (isUp) this.disconnectedSids.delete(sid);
    else this.markLost(sid);
    if (isUp) this.election?.resendSoon(this.ctx.nowMs);
    this.reviewCandidates();
  }

  /** Marks a peer as unreachable, so that elections do not wait for it. */
  private markLost(sid: number): void {
    this.disconnectedSids.add(sid);
    this.resendLimit.disconnected(sid);
    this.ctx.affiliations.disconnected(sid);
  }

  /** Call when the set of eligible or reachable peers may have changed. */
  private reviewCandidates(): void {
    const { election, ctx } = this;
    if (election === null) return;
    if (ctx.affiliations.mayElect(election.candidate))
      this.finishElection(election.reconsider(ctx.nowMs));
    else this.startElection(`server ${election.candidate} does not have this ensemble's id`);
  }

  /**
   * Handles a dying gasp: elections stop waiting for the sender, and its followers start an
   * election. The gasp counts only if `boot` is the sender's latest known incarnation, because a
   * gasp from an earlier one could be a replay.
   */
  private failStop(sid: number, boot: string, reason: string): void {
    if (!this.incarnations.end(sid, boot)) {
      this.ctx.log('debug', `ignoring a dying gasp from an unknown incarnation of server ${sid}`);
      return;
    }
    this.markLost(sid);
    if (this.learner?.leader === sid)
      return this.startElection(`leader ${sid} is stopping: ${reason}`);
    this.ctx.log('info', `server ${sid} is stopping: ${reason}`);
    this.leader?.failStop(sid, `it is stopping: ${reason}`);
    this.reviewCandidates();
  }

  private notification(from: number, notification: Notification, isTrusted: boolean): void {
    if (this.ctx.affiliations.receive(from, notification))
      return this.handleForeignNotification(from, notification);
    if (this.isVoter(from)) this.resendLimit.recordVote(from, notification, this.ctx.nowMs);
    this.exchangeConfigurations(from, notification, isTrusted);
    if (this.probe !== null) return this.probe.receive(from, notification, this.ctx.nowMs);
    this.disconnectedSids.delete(from);
    this.ctx.heartbeats.recordVote(from, notification);
    this.reviewCandidates();
    this.recordAmnesia(from, notification);
    this.recordVoterList(from, notification);
    // This peer must not lead if it has lost the right to vote or its tree may be corrupt, so
    // ignore any stale notification that still names it as the leader.
    const mayLead = this.ctx.mayVote && !this.ctx.mustResync;
    if (!mayLead && notification.leader === this.ctx.config.sid) return;
    const epoch = this.learner?.establishedEpoch ?? 0;
    if (epoch > 0 && isAnnouncement(this.ctx, from, notification, epoch))
      this.startElection(`server ${from} has become the leader`);
    this.elections.record(from, notification);
    if (this.election !== null) {
      const known =
        detectSuccessor(this.ctx, from, notification) ??
        joinAnnounced(this.ctx, from, notification);
      this.finishElection(known ?? this.election.receive(from, notification, this.ctx.nowMs));
      if (!this.candidacy.isDeclinedByQuorum(from, notification)) return;
      if (this.election?.hasNoCandidate === true) this.candidacy.becomeFallbackCandidate();
      return this.restartElectionIfEligible();
    }
    if (notification.lagsBehind !== undefined && this.learner?.leader === from)
      this.learner.lagsBehind(notification.lagsBehind);
    if (this.isDesertedBy(from, notification))
      return this.startElection(`server ${from} has joined leader ${notification.leader}`);
    // A leader or follower responds to a LOOKING peer with the current leader. An observer does
    // not: its response is never counted, and voters would respond to it in turn, causing an
    // endless message loop (see election.ts).
    const { config } = this.ctx;
    if (notification.state !== PeerState.looking) return;
    this.earlyVotes.add(from, notification, this.ctx.nowMs);
    const { leader, learner, vote, voteRound } = this;
    // The sender of round 0 only asks who leads (leader-probe.ts).
    if (learner !== null && this.isVoter(from) && notification.electionEpoch > 0)
      learner.monitor.isInDoubt = true;
    const isSameVote = notification.zxid === vote.zxid && notification.electionEpoch === voteRound;
    if (learner?.leader === from && !learner.isServing && !isSameVote) {
      return this.startElection(`the elected leader, server ${from}, is looking for a leader`);
    }
    // Do not confirm a leader that this peer cannot reach: its learners would take turns leading
    // each other back to it, and never be LOOKING at the same time.
    if (this.undialable.isRetrying) {
      if (isSameVote || this.supporters?.has(from) !== true) return;
      if (!this.undialable.isSuspended(vote.leader)) return;
      return this.startElection(`server ${from} has also left leader ${vote.leader}`);
    }
    const isLearnerOrServing = leader === null || leader.isServing;
    if (
      !isLearnerOrServing &&
      this.supporters?.canReachQuorum(from, notification, leader.learners) === false
    ) {
      return this.startElection(`server ${from} is looking for another leader`);
    }
    if (!isLearnerOrServing) leader.heartbeat.recordLooking(from, notification);
    if (!this.isVoter(config.sid)) return;
    this.notify(from, this.leaderNotification());
  }

  /** Whether a supporter that this elected leader needs has joined another leader. */
  private isDesertedBy(from: number, notification: Notification): boolean {
    const { leader, awaitedSupporters: supporters } = this;
    if (leader === null || supporters?.has(from) !== true) return false;
    const { state, leader: joined } = notification;
    if (state === PeerState.looking || joined === this.ctx.config.sid) return false;
    return !supporters.canReachQuorum(from, notification, leader.learners);
  }

  /** Includes the voters of a pending reconfiguration that another peer has reported. */
  private isVoter(sid: number): boolean {
    const { config, configurations } = this.ctx;
    return (
      config.verifier.isParticipant(sid) ||
      configurations?.reported?.verifier.isParticipant(sid) === true
    );
  }

  private exchangeConfigurations(
    from: number,
    notification: Notification,
    isTrusted: boolean,
  ): void {
    const { exchange, ctx, election } = this;
    if (exchange === null) return;
    // A voter that has a leader needs no separate notice: its response carries its configuration.
    const responds = this.state !== PeerState.looking && this.isVoter(ctx.config.sid);
    const notice = responds ? null : exchange.noticeFor(from, notification);
    if (notice !== null) this.notify(from, notice);
    if (!isTrusted) return;
    ctx.configurations?.recordRaisedVersion(notification.config);
    const mayEcho = election !== null && !this.isVoter(ctx.config.sid);
    const echo = mayEcho ? exchange.echoFor(from, notification) : null;
    if (echo !== null) this.notify(from, echo);
    // A learner gets each reconfiguration from its leader.
    if (this.learner !== null || this.isServing) return;
    if (!exchange.learn(notification, election !== null)) return;
    if (this.probe !== null) this.startProbe();
    else if (election !== null || this.leader !== null)
      this.startElection(`server ${from} has a newer configuration`);
  }

  /**
   * Replies to a server of another ensemble with this ensemble's id. The reply's state is never
   * LOOKING, so it triggers no further reply.
   */
  private handleForeignNotification(from: number, { state }: Notification): void {
    this.disconnectedSids.add(from);
    this.reviewCandidates();
    if (state !== PeerState.looking) return;
    const noVote = this.isServing ? {} : { ...NO_VOTE, state: PeerState.observing };
    this.notify(from, { ...this.leaderNotification(), ...noVote });
  }

  private readonly notify = (to: number, vote: Notification): void => {
    const ensemble = this.ctx.identity.current;
    const pending = this.ctx.configurations?.pending;
    const timeout = this.ctx.heartbeats.raised;
    const notification = {
      ...vote,
      ...(timeout && { timeout }),
      ...(ensemble && { ensemble }),
      ...(pending && { pendingConfig: pending.text }),
    };
    this.ctx.put({ type: 'notify', to, notification });
  };

  private recordAmnesia(from: number, notification: Notification): void {
    const { ctx, amnesiacs } = this;
    if (!ctx.config.verifier.isParticipant(from)) return;
    if (ctx.assumesFirstStart && reportsTransactions(notification)) {
      ctx.assumesFirstStart = false;
      if (!this.isServing)
        this.startElection(`server ${from} has transactions, and this server has none`);
    }
    if (this.election === null || notification.zxid !== AMNESIAC_ZXID || amnesiacs.has(from))
      return;
    amnesiacs.add(from);
    ctx.log('warn', `server ${from} has no vote: it may have lost data that it acknowledged`);
  }

  private recordVoterList(from: number, { config }: Notification): void {
    const { ctx } = this;
    const list = ctx.members.recordConfig(from, config);
    // With dynamic reconfiguration, the lists of joining and departed servers always differ.
    if (list === null || ctx.configurations !== null) return;
    const text = `server ${from} has different voters in its zoo.cfg: ${formatVoters(list)}`;
    ctx.log('warn', `${text}; this server has ${formatVoters(ctx.members.own)}`);
  }

  /** Warns once for each remembered voter list that keeps an election from finishing. */
  private warnAboutBlockingList(): void {
    const { members } = this.ctx;
    const list = members.takeBlockingList();
    const isEarly = this.ctx.nowMs - this.lastServedMs < BLOCKED_WARNING_MS;
    if (list === null || isEarly || this.blockingLists.has(list)) return;
    this.blockingLists.add(list);
    const last = `this server last served in an ensemble with voters ${formatVoters(list)}`;
    const configured = `its zoo.cfg lists ${formatVoters(members.own)}`;
    const remedy = 'update zoo.cfg if it is outdated, or start more of the other servers';
    const reference = 'docs/operate/recovery.md, "Permanent loss of quorum"';
    this.ctx.log('warn', `${last}, but ${configured}: waiting for a majority of both`);
    this.ctx.log('warn', `${remedy}; if they are lost, see ${reference}`);
  }

  private leaderNotification(): Notification {
    return {
      ...this.vote,
      // Send the established epoch, which all members share; the epochs in their votes may differ.
      peerEpoch: this.isServing ? this.epoch : this.vote.peerEpoch,
      state: this.state,
      electionEpoch: this.voteRound,
      version: NOTIFICATION_VERSION,
      config: this.ctx.config.configText,
      ...(this.leader?.isServing === true && { isEstablished: true }),
    };
  }

  private linkAccepted(link: number): void {
    if (this.leader !== null) return this.leader.accept(link);
    const isCandidate = this.learner === null && this.probe === null;
    // Committing a reconfiguration may make this peer the designated leader, and other peers may
    // see the commit first and connect early.
    const mayBeDesignated = this.learner !== null && this.ctx.configurations?.pending != null;
    const mayLead = isCandidate || mayBeDesignated || this.learner?.succession.isSuccessor === true;
    if (mayLead && this.earlyLinks.add(link)) return;
    this.ctx.close(link, NOT_THE_LEADER);
  }

  private message(link: number, message: ZabMessage): void {
    const { successorLink } = this.ctx;
    this.incarnations.record(
      message,
      successorLink?.link === link ? successorLink.leader : this.learner?.leader,
    );
    if (this.earlyLinks.message(link, message) || successorLink?.message(link, message) === true)
      return;
    this.recordConnection(message);
    this.leader?.message(link, message);
    this.learner?.message(link, message);
    if (message.type !== 'activate' || this.learner?.abandonReason !== null) return;
    if (!this.learner.succession.isSuccessor) this.closeEarlyLinks('not the leader');
  }

  private recordConnection(message: ZabMessage): void {
    if (this.learner !== null) this.undialable.connected(this.learner.leader);
    else if (message.type === 'learnerInfo') this.undialable.connected(message.sid);
  }

  private closeEarlyLinks(reason: string): void {
    for (const { link } of this.earlyLinks.take()) this.ctx.close(link, reason);
  }

  private finishElection(elected: Elected | null): void {
    if (elected === null) return;
    const { config } = this.ctx;
    this.vote = elected.vote;
    this.voteRound = elected.electionEpoch;
    this.round = Math.max(this.round, elected.electionEpoch);
    this.election = null;
    this.elections.decide('vote', elected.supporters);
    const isLeader = elected.vote.leader === config.sid;
    this.ctx.log('info', isLeader ? 'elected leader' : `following server ${elected.vote.leader}`, {
      electionEpoch: elected.electionEpoch,
    });
    const askAtMs = this.ctx.nowMs + this.ctx.heartbeats.timeoutMs();
    this.supporters = new Supporters(this.electionConfig, elected, askAtMs);
    const others = new Set([...elected.supporters].filter((sid) => sid !== config.sid));
    const isNeeded = !config.verifier.containsQuorum(others) && !config.isObserver;
    if (isLeader) this.lead();
    else this.follow(elected.vote.leader, isNeeded);
  }

  /** Completes a leadership transfer to the named successor, without an election. */
  private completeTransfer({ sid, epoch }: Successor, reason: string): void {
    const { config, history } = this.ctx;
    this.ctx.log('info', `server ${sid} is now the leader: ${reason}`, { epoch });
    this.leaveRole(reason);
    this.elections.decide('transfer');
    this.ctx.put({ type: 'role', role: 'looking', leader: -1, epoch: 0 });
    this.vote = { leader: sid, zxid: history.last, peerEpoch: epoch };
    if (sid === config.sid) this.lead(epoch);
    else this.follow(sid);
  }

  /**
   * After a reconfiguration: joins the designated leader, or the same leader in another role,
   * without an election. Discovery runs as usual, so a bad choice only costs time.
   */
  private rejoin(leader: number, reason: string): void {
    const { ctx } = this;
    const isLeader = leader === ctx.config.sid;
    if (isLeader && (!ctx.mayVote || ctx.mustResync)) return this.startElection(reason);
    ctx.log('info', `${isLeader ? 'leading' : `joining server ${leader}`}: ${reason}`);
    this.leaveRole(reason);
    this.elections.decide('reconfiguration');
    ctx.closeSuccessorLink(reason);
    ctx.updateRole();
    ctx.put({ type: 'role', role: 'looking', leader: -1, epoch: 0 });
    this.vote = { leader, zxid: ctx.history.last, peerEpoch: ctx.history.currentEpoch };
    this.supporters = null;
    if (isLeader) this.lead();
    else this.follow(leader);
  }

  /** `epoch` is given only after a leadership transfer, where a quorum has already promised it. */
  private lead(epoch: number | null = null): void {
    this.undialable.beginAttempt(this.ctx.config.sid);
    this.leader = new Leader(this.ctx, (sid, lagsBehind) =>
      this.notify(sid, { ...this.leaderNotification(), lagsBehind }),
    );
    if (epoch !== null) this.leader.takeOver(epoch);
    for (const { link, messages } of this.earlyLinks.take()) {
      this.leader.accept(link);
      for (const message of messages) {
        this.recordConnection(message);
        this.leader.message(link, message);
      }
      if (epoch !== null) this.leader.admitFromTransfer(link);
    }
    if (epoch === null) this.leader.tryEpoch();
  }

  private follow(leader: number, isNeededForQuorum = false): void {
    this.closeEarlyLinks('not the leader');
    const wantsSnapshot = this.wantsSnapshot || this.ctx.mustResync;
    this.undialable.beginAttempt(leader);
    this.learner = new Learner(this.ctx, leader, wantsSnapshot, isNeededForQuorum);
    const { successorLink } = this.ctx;
    this.ctx.successorLink = null;
    if (successorLink !== null && successorLink.link !== -1) this.learner.resumeOn(successorLink);
    else this.learner.begin(this.dialDelayMs(leader, isNeededForQuorum));
  }

  /**
   * A leader steps down if it meets a more recent history during discovery. A peer that cannot take
   * over therefore connects later. What only it holds is uncommitted if the others are a quorum.
   */
  private dialDelayMs(leader: number, isNeededForQuorum: boolean): number {
    const { history, config } = this.ctx;
    const isAhead = isMoreRecent(
      { currentEpoch: history.currentEpoch, lastZxid: history.last },
      { currentEpoch: this.vote.peerEpoch, lastZxid: this.vote.zxid },
    );
    const mustWait = isAhead && !isNeededForQuorum && this.undialable.isSuspended(config.sid);
    return this.dialBackoff.backoffMs(leader) + (mustWait ? DISCOVERY_WAIT_MS : 0);
  }

  private startProbe(): void {
    this.probe = new LeaderProbe(this.electionConfig, this.ownVote(), this.notify);
    this.probe.tick(this.ctx.nowMs);
  }

  private abstain(): void {
    const reason = 'this server must not vote';
    const { isServing } = this;
    this.isAbstaining = true;
    this.leaveRole(reason);
    if (isServing) this.ctx.put({ type: 'role', role: 'looking', leader: -1, epoch: 0 });
    this.ctx.closeSuccessorLink(reason);
    this.closeEarlyLinks(reason);
    this.startProbe();
  }

  private startElection(reason: string): void {
    if (this.isAbstaining) return this.abstain();
    this.ctx.log('info', `looking for a leader: ${reason}`);
    const relaxedBy = this.learner?.monitor.isRelaxed === true ? this.learner.leader : undefined;
    this.leaveRole(reason);
    this.ctx.closeSuccessorLink(reason);
    this.ctx.updateRole();
    const { config } = this.ctx;
    const isVoter = !config.isObserver && this.isVoter(config.sid);
    this.round += 1;
    this.vote = this.ownVote();
    this.candidacy.begin();
    this.ctx.put({ type: 'role', role: 'looking', leader: -1, epoch: 0 });
    this.amnesiacs.clear();
    if (isVoter && !this.ctx.mayVote) this.ctx.log('warn', NO_VOTE_WARNING);
    const isDeclining = this.candidacy.isDeclining && this.ctx.mayVote;
    const own = !isVoter || isDeclining ? NO_VOTE : this.vote;
    const { nowMs } = this.ctx;
    const { round, disconnectedSids, elections } = this;
    const electionConfig = { ...this.electionConfig, lastLeader: isVoter ? undefined : relaxedBy };
    if (isVoter && !this.ctx.mayVote) elections.stand(round, null, 'it may have lost data');
    else if (isVoter) elections.stand(round, this.vote, this.candidacy.declineReason);
    const early = this.earlyVotes.take(nowMs);
    for (const [from, notification] of early) elections.record(from, notification);
    const notify = (to: number, notification: Notification): void => {
      elections.record(config.sid, notification);
      this.notify(to, notification);
    };
    this.election = new Election(electionConfig, round, own, nowMs, disconnectedSids, notify);
    this.finishElection(this.election.begin(nowMs, early));
  }

  private leaveRole(reason: string): void {
    const silenceMs = this.learner?.monitor.silenceMs ?? null;
    const isHandover = this.leader?.hasHandedOver ?? false;
    this.elections.begin(reason, this.isServing ? this.leaderSid : null, silenceMs, isHandover);
    this.undialable.endAttempt(this.learner?.hasDialed ?? true, this.isServing);
    if (this.isServing) {
      this.candidacy.onLeaderFound();
      this.resendLimit.onLeaderFound();
      this.ctx.heartbeats.resetTimeouts();
      this.lastServedMs = this.ctx.nowMs;
      this.ctx.markServed();
    }
    this.leader?.close(reason);
    if (this.learner !== null) {
      // A leader that timed out will not vote, so do not wait for it until it responds again.
      if (this.learner.monitor.hasTimedOut) this.markLost(this.learner.leader);
      this.learner.close(reason);
      this.wantsSnapshot = this.learner.wantsSnapshot;
      const { leader, isServing, hasDialed } = this.learner;
      // The elected peer failed to lead, perhaps because it lacks transactions that this peer has.
      // This peer therefore becomes a candidate again, even right after a leadership transfer.
      if (!isServing) this.candidacy.becomeFallbackCandidate();
      // Count a failure only if this peer dialed. If it did not, the leader gave up waiting for a
      // quorum during the backoff, and a longer backoff would make that more likely to recur.
      this.dialBackoff.recordLeave(leader, !isServing && hasDialed);
    }
    this.ctx.leaveRole();
    this.leader = null;
    this.learner = null;
    this.election = null;
  }

  private restartElectionIfEligible(): void {
    if (this.election !== null && this.candidacy.hasBecomeEligible)
      this.startElection('eligible to lead again');
  }

  private stop(): void {
    this.leaveRole('this server is stopping');
    this.ctx.closeSuccessorLink('this server is stopping');
    this.closeEarlyLinks('this server is stopping');
    this.isStopped = true;
  }

  private ownVote(): Vote {
    const { history, config } = this.ctx;
    const zxid = this.ctx.mayVote ? history.last : AMNESIAC_ZXID;
    return { leader: config.sid, zxid, peerEpoch: history.currentEpoch };
  }
}
