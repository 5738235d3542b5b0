/**
 * The Zab protocol: one member of an ensemble as a deterministic state machine. `step` takes an
 * `Input` with the present time and returns `Output`s, to be carried out in order. It hands each
 * input to the role that this peer plays (LOOKING, LEADING, FOLLOWING or OBSERVING) and changes
 * roles; the protocol itself is in `election/`, `leader/` and `learner/`.
 *
 * Must never read a clock, draw a random number or do I/O, nor put out a promise (an ACK, an
 * ACKEPOCH) before the write behind it is durable. After `halt` or `stop` it answers every input
 * with nothing.
 */
import { assertNever } from '../invariant.ts';
import type { Zxid } from '../zxid.ts';
import { FORGETFUL_ZXID, showsMemory, WITHOUT_VOTE } from './amnesia.ts';
import { isAlone, type StoredState, type ZabConfig, ZabContext } from './context.ts';
import { DialPause } from './dial-pause.ts';
import { EarlyLinks } from './early-links.ts';
import type { ForeignServer } from './election/affiliations.ts';
import { Candidacy } from './election/candidacy.ts';
import { EarlyVotes } from './election/early-votes.ts';
import {
  type Elected,
  Election,
  type ElectionConfig,
  initialVote,
  NOTIFICATION_VERSION,
} from './election/election.ts';
import { Onlooker } from './election/onlooker.ts';
import { Supporters } from './election/supporters.ts';
import { NO_VOTE, type Notification, PeerState, type Vote } from './election/vote.ts';
import { History, type HistoryState } from './history.ts';
import type { EnsembleId } from './identity.ts';
import type { Input } from './inputs.ts';
import { Leader } from './leader/leader.ts';
import { Learner } from './learner/learner.ts';
import { foundSuccessor, type Successor } from './learner/succession.ts';
import type { MembershipMemory } from './membership-memory.ts';
import type { ZabMessage } from './messages.ts';
import type { Output } from './outputs.ts';
import type { QuorumVerifier } from './quorum-verifier.ts';
import { Runs } from './runs.ts';
import { listed, type VoterList } from './voter-list.ts';

/** An election usually ends before that, and then nothing has to be said. */
const OBSTACLE_AFTER_MS = 3000;

export class ZabPeer {
  private readonly ctx: ZabContext;
  private onlooker: Onlooker | null = null;
  private election: Election | null = null;
  private leader: Leader | null = null;
  private learner: Learner | null = null;
  private supporters: Supporters | null = null;
  private round = 0;
  private vote: Vote;
  private voteRound = 0;
  private wantsSnapshot = false;
  private readonly dialPause: DialPause;
  private readonly earlyVotes: EarlyVotes;
  private readonly earlyLinks = new EarlyLinks();
  /** Peers whose election connection was lost and that have not been heard of since. */
  private readonly lost = new Set<number>();
  private readonly candidacy: Candidacy;
  private readonly runs: Runs;
  /** Peers that have said in this election that they have no vote. */
  private readonly forgetful = new Set<number>();
  /** Remembered lists that have been told to hold elections up. */
  private readonly obstacles = new Set<VoterList>();
  /** Or when it was started, if it has not served since. */
  private lastServedMs = 0;
  private isStopped = false;

  constructor(config: ZabConfig, state: HistoryState, stored: StoredState = {}) {
    const history = new History(state, config.historyWindow);
    this.ctx = new ZabContext(config, history, stored);
    this.vote = this.ownVote();
    this.candidacy = new Candidacy(this.ctx, this.lost);
    this.runs = new Runs(config);
    this.earlyVotes = new EarlyVotes(config);
    this.dialPause = new DialPause(config.tickTimeMs);
  }

  /** Whom to follow is decided by all lists that this peer remembers. */
  private get electionConfig(): ElectionConfig {
    const { config, members, affiliations } = this.ctx;
    return { ...config, verifier: members.verifier, mayElect: (sid) => affiliations.mayElect(sid) };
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

  /** The ensemble around this peer is not the one that its data belongs to. */
  get isOutvoted(): boolean {
    return this.ctx.affiliations.isOutvoted;
  }

  /** Why the last leader did not take this peer, if an operator has to act; null otherwise. */
  get refusal(): string | null {
    return this.ctx.refusal;
  }

  /** This peer is empty, and knows of no other that is not: see amnesia.ts. */
  get believesNew(): boolean {
    return this.ctx.believesNew;
  }

  get mayVote(): boolean {
    return this.ctx.mayVote;
  }

  get state(): PeerState {
    if (this.leader !== null) return PeerState.leading;
    if (this.learner === null) return PeerState.looking;
    return this.ctx.config.isObserver ? PeerState.observing : PeerState.following;
  }

  /** Clients may be served: a leader with its quorum, a learner after UPTODATE. */
  get isServing(): boolean {
    return this.leader?.isServing ?? this.learner?.isServing ?? false;
  }

  get leading(): Leader | null {
    return this.leader;
  }

  /** This peer leads, and another participant can lead after it. */
  get canHandOver(): boolean {
    return this.leader?.isServing === true && !isAlone(this.ctx);
  }

  /** Since when the journal waits for its medium; null when it does not. */
  get journalWaitsSinceMs(): number | null {
    return this.ctx.waitsSinceMs;
  }

  /** While this peer only looks on: whether the others have a leader; null: not known yet. */
  get othersLead(): boolean | null {
    return this.onlooker?.othersLead(this.ctx.nowMs) ?? null;
  }

  /** The sid of the leader this peer follows or is; -1 while looking. */
  get leaderSid(): number {
    if (this.leader !== null) return this.ctx.config.sid;
    return this.learner?.leader ?? -1;
  }

  /**
   * Whether all that this learner sent over an earlier link is void by now. A Picket leader closes
   * that link before it synchronises the learner again; an Apache leader may still read from it.
   */
  get isOldLinkClosed(): boolean {
    return this.learner?.watch.hasPromised ?? false;
  }

  get epoch(): number {
    return this.leader?.establishedEpoch ?? this.learner?.establishedEpoch ?? 0;
  }

  /** When `tick` is due, in the same milliseconds as `nowMs`; Infinity when nothing waits. */
  get deadlineMs(): number {
    if (this.isStopped) return Number.POSITIVE_INFINITY;
    const role = this.leader ?? this.learner ?? this.election ?? this.onlooker;
    const roleMs = role?.deadlineMs ?? Number.POSITIVE_INFINITY;
    const candidatesMs = this.election === null ? roleMs : this.ctx.affiliations.dueMs;
    return Math.min(roleMs, candidatesMs, this.candidacy.dueMs);
  }

  /** The tree is suspect, and no leader's tree has replaced it yet. */
  get mustResync(): boolean {
    return this.ctx.mustResync;
  }

  /** Leader only: the zxid of the next proposal; null when this epoch has none left. */
  nextZxid(): Zxid | null {
    return this.leader?.nextZxid() ?? null;
  }

  step(nowMs: number, input: Input): Output[] {
    if (this.isStopped) return [];
    this.ctx.nowMs = nowMs;
    this.route(input);
    const role = this.leader ?? this.learner;
    if (role !== null && role.abandoned !== null) {
      if (role.successor === null) this.look(role.abandoned);
      else this.succeed(role.successor, role.abandoned);
    }
    const outputs = this.ctx.takeOutputs();
    if (!this.ctx.hasHalted) return outputs;
    this.isStopped = true;
    return outputs.slice(0, outputs.findIndex((output) => output.type === 'halt') + 1);
  }

  private route(input: Input): void {
    switch (input.type) {
      case 'start':
        this.onlooker = null;
        this.lastServedMs = this.ctx.nowMs;
        this.ctx.affiliations.started();
        return this.look('started');
      case 'lookOn':
        return this.lookOn();
      case 'tick':
        return this.tick();
      case 'notification':
        return this.notification(input.from, input.notification);
      case 'electionLink':
        return this.electionLink(input.sid, input.isUp);
      case 'linkAccepted':
        return this.linkAccepted(input.link);
      case 'linkUp':
        if (this.ctx.ahead?.linkUp(input.attempt, input.link) === true) return;
        if (this.learner !== null) this.learner.linkUp(input.attempt, input.link);
        else this.ctx.close(input.link, 'the dial was given up');
        return;
      case 'dialFailed':
        this.ctx.ahead?.dialFailed(input.attempt);
        return this.learner?.dialFailed(input.attempt, input.reason);
      case 'linkDown':
        this.earlyLinks.down(input.link);
        this.ctx.ahead?.linkDown(input.link);
        this.leader?.linkDown(input.link);
        this.learner?.linkDown(input.link, input.reason);
        return;
      case 'linkActive':
        this.leader?.linkActive(input.link);
        this.learner?.linkActive(input.link);
        return;
      case 'message':
        return this.message(input.link, input.message);
      case 'durable':
        this.ctx.durable(input.token);
        this.leader?.durable(input.token);
        this.learner?.durable(input.token);
        this.mayLeadAgain();
        return;
      case 'kept':
        return this.ctx.members.kept(input.token);
      case 'idStored':
        return this.ctx.identity.stored(input.token);
      case 'snapshotInstalled':
        return this.learner?.snapshotInstalled(input.token);
      case 'propose':
        return this.leader?.propose(input);
      case 'sync':
        return this.leader?.sync(input.token);
      case 'toLeader':
        return this.learner?.toLeader(input.message);
      case 'resign':
        if (this.election === null) this.look(input.reason);
        return;
      case 'handOver':
        if (this.leader === null) return;
        this.candidacy.refuse(input.untilMs);
        return this.leader.handOver(input.reason, input.ranks ?? new Map());
      case 'boardDegraded':
        this.candidacy.boardDegraded = input.isDegraded;
        return this.mayLeadAgain();
      case 'failStop':
        return this.failStop(input.sid, input.boot, input.reason);
      case 'stop':
        return this.stop();
      default:
        return assertNever(input, 'input');
    }
  }

  private tick(): void {
    this.onlooker?.tick(this.ctx.nowMs);
    this.leader?.tick();
    this.learner?.tick();
    this.mayLeadAgain();
    this.reviewCandidates();
    if (this.election === null) return;
    this.noteObstacle();
    this.settle(this.election.tick(this.ctx.nowMs));
  }

  private electionLink(sid: number, isUp: boolean): void {
    if (isUp) this.lost.delete(sid);
    else this.lose(sid);
    if (isUp) this.election?.repeatSoon(this.ctx.nowMs);
    this.reviewCandidates();
  }

  private lose(sid: number): void {
    this.lost.add(sid);
    this.ctx.affiliations.disconnected(sid);
  }

  /** Who may be elected, or who can be reached, may have changed. */
  private reviewCandidates(): void {
    const { election, ctx } = this;
    if (election === null) return;
    if (ctx.affiliations.mayElect(election.candidate)) this.settle(election.reconsider(ctx.nowMs));
    else this.look(`peer ${election.candidate} does not have the id of this ensemble`);
  }

  /**
   * A peer has announced that it stops, so elections do not wait for it, and its followers look for
   * another leader. Only an announcement of the last known run counts: one of an earlier run may
   * have been recorded and sent again.
   */
  private failStop(sid: number, boot: string, reason: string): void {
    if (!this.runs.end(sid, boot)) {
      this.ctx.log('debug', `peer ${sid} announces the end of a run that is not known here`);
      return;
    }
    this.lose(sid);
    if (this.learner?.leader === sid) return this.look(`leader ${sid} stops: ${reason}`);
    this.ctx.log('info', `peer ${sid} stops: ${reason}`);
    this.leader?.failStop(sid, `it stops: ${reason}`);
    this.reviewCandidates();
  }

  private notification(from: number, notification: Notification): void {
    if (this.ctx.affiliations.receive(from, notification)) return this.foreign(from, notification);
    if (this.onlooker !== null) return this.onlooker.receive(from, notification, this.ctx.nowMs);
    this.lost.delete(from);
    this.ctx.heartbeats.noteVote(from, notification);
    this.reviewCandidates();
    this.noteMemory(from, notification);
    this.noteList(from, notification);
    // A vote for this peer from before it lost its vote, or before its tree was suspect: it must
    // not lead.
    const mayLead = this.ctx.mayVote && !this.ctx.mustResync;
    if (!mayLead && notification.leader === this.ctx.config.sid) return;
    if (this.election !== null) {
      const successor = foundSuccessor(this.ctx, from, notification);
      this.settle(successor ?? this.election.receive(from, notification, this.ctx.nowMs));
      if (!this.candidacy.isRefusedByQuorum(from, notification)) return;
      if (this.election?.hasNoVote === true) this.candidacy.needed();
      return this.mayLeadAgain();
    }
    // A peer that leads or follows tells a looking peer who the leader is. An observer does not:
    // its answer counts nowhere, and the two would answer each other for ever (see election.ts).
    const { config } = this.ctx;
    if (notification.state !== PeerState.looking) return;
    this.earlyVotes.heard(from, notification, this.ctx.nowMs);
    const { leader, learner, vote, voteRound } = this;
    const isElected = notification.zxid === vote.zxid && notification.electionEpoch === voteRound;
    if (learner?.leader === from && !learner.isServing && !isElected) {
      return this.look(`peer ${from}, which was to lead, looks for a leader`);
    }
    const mayServe = leader === null || leader.isServing;
    if (!mayServe && this.supporters?.mayBeQuorum(from, notification, leader.learners) === false) {
      return this.look(`peer ${from} looks for another leader`);
    }
    if (!mayServe) leader.pulse.noteLooking(from, notification);
    if (!config.verifier.isParticipant(config.sid)) return;
    this.notify(from, this.settledNotification());
  }

  /** The answer only shows this peer's ensemble id. It is not LOOKING, so it gets no answer. */
  private foreign(from: number, { state }: Notification): void {
    this.lost.add(from);
    this.reviewCandidates();
    if (state !== PeerState.looking) return;
    const noVote = this.isServing ? {} : { ...NO_VOTE, state: PeerState.observing };
    this.notify(from, { ...this.settledNotification(), ...noVote });
  }

  private readonly notify = (to: number, vote: Notification): void => {
    const ensemble = this.ctx.identity.current;
    const notification = ensemble === null ? vote : { ...vote, ensemble };
    this.ctx.put({ type: 'notify', to, notification });
  };

  private noteMemory(from: number, notification: Notification): void {
    const { ctx, forgetful } = this;
    if (!ctx.config.verifier.isParticipant(from)) return;
    if (ctx.believesNew && showsMemory(notification)) {
      ctx.believesNew = false;
      if (!this.isServing) this.look(`peer ${from} has transactions, and this peer has none`);
    }
    if (this.election === null || notification.zxid !== FORGETFUL_ZXID || forgetful.has(from))
      return;
    forgetful.add(from);
    ctx.log('warn', `peer ${from} has no vote: it has forgotten what it acknowledged`);
  }

  private noteList(from: number, { config }: Notification): void {
    const { ctx } = this;
    const list = ctx.members.hears(from, config);
    if (list === null) return;
    const text = `peer ${from} has another list of voters in its zoo.cfg: ${listed(list)}`;
    ctx.log('warn', `${text}; here it is ${listed(ctx.members.own)}`);
  }

  /** Says once what holds an election up that would have ended without this peer's memory. */
  private noteObstacle(): void {
    const { members } = this.ctx;
    const list = members.takeObstacle();
    const isEarly = this.ctx.nowMs - this.lastServedMs < OBSTACLE_AFTER_MS;
    if (list === null || isEarly || this.obstacles.has(list)) return;
    this.obstacles.add(list);
    const last = `this peer last served in an ensemble of the voters ${listed(list)}`;
    const now = `its zoo.cfg names ${listed(members.own)}`;
    const remedy = 'correct the zoo.cfg if it is an old one, or start more of the others';
    const page = 'docs/failures.md, "Permanent loss of quorum"';
    this.ctx.log('warn', `${last}, and ${now}: it waits for a majority of both`);
    this.ctx.log('warn', `${remedy}; if they are lost: ${page}`);
  }

  private settledNotification(): Notification {
    return {
      ...this.vote,
      // The established epoch, which is the same for every member; the epochs of their votes may
      // differ.
      peerEpoch: this.isServing ? this.epoch : this.vote.peerEpoch,
      state: this.state,
      electionEpoch: this.voteRound,
      version: NOTIFICATION_VERSION,
      config: this.ctx.config.configText,
    };
  }

  private linkAccepted(link: number): void {
    if (this.leader !== null) return this.leader.accept(link);
    const isCandidate = this.learner === null && this.onlooker === null;
    const mayLead = isCandidate || this.learner?.succession.isOwn === true;
    if (mayLead && this.earlyLinks.add(link)) return;
    this.ctx.close(link, 'this peer does not lead');
  }

  private message(link: number, message: ZabMessage): void {
    const { ahead } = this.ctx;
    this.runs.note(message, ahead?.link === link ? ahead.leader : this.learner?.leader);
    if (this.earlyLinks.message(link, message) || ahead?.message(link, message) === true) return;
    this.leader?.message(link, message);
    this.learner?.message(link, message);
  }

  private settle(elected: Elected | null): void {
    if (elected === null) return;
    const { config } = this.ctx;
    this.vote = elected.vote;
    this.voteRound = elected.electionEpoch;
    this.round = Math.max(this.round, elected.electionEpoch);
    this.election = null;
    const isLeader = elected.vote.leader === config.sid;
    this.ctx.log('info', isLeader ? 'elected leader' : `following peer ${elected.vote.leader}`, {
      electionEpoch: elected.electionEpoch,
    });
    this.supporters = new Supporters(this.electionConfig, elected);
    const others = new Set([...elected.supporters].filter((sid) => sid !== config.sid));
    if (isLeader) this.lead();
    else this.follow(elected.vote.leader, !config.verifier.containsQuorum(others));
  }

  /** The leader has handed over to the successor it had named, so no election is needed. */
  private succeed({ sid, epoch }: Successor, reason: string): void {
    const { config, history } = this.ctx;
    this.ctx.log('info', `peer ${sid} leads from here on: ${reason}`, { epoch });
    this.leaveRole(reason);
    this.ctx.put({ type: 'role', role: 'looking', leader: -1, epoch: 0 });
    this.vote = { leader: sid, zxid: history.last, peerEpoch: epoch };
    if (sid === config.sid) this.lead(epoch);
    else this.follow(sid);
  }

  /** `epoch`: after a hand-over, the epoch that a quorum has promised to this peer already. */
  private lead(epoch: number | null = null): void {
    this.leader = new Leader(this.ctx);
    if (epoch !== null) this.leader.succeed(epoch);
    for (const { link, messages } of this.earlyLinks.take()) {
      this.leader.accept(link);
      for (const message of messages) this.leader.message(link, message);
      if (epoch !== null) this.leader.takeAlong(link);
    }
    if (epoch === null) this.leader.tryEpoch();
  }

  private follow(leader: number, isNeeded = false): void {
    for (const { link } of this.earlyLinks.take()) this.ctx.close(link, 'this peer does not lead');
    const wantsSnapshot = this.wantsSnapshot || this.ctx.mustResync;
    this.learner = new Learner(this.ctx, leader, wantsSnapshot, isNeeded);
    const { ahead } = this.ctx;
    this.ctx.ahead = null;
    if (ahead !== null && ahead.link !== -1) this.learner.beginOver(ahead);
    else this.learner.begin(this.dialPause.beforeMs(leader));
  }

  private lookOn(): void {
    this.onlooker = new Onlooker(this.electionConfig, this.ownVote(), this.notify);
    this.onlooker.tick(this.ctx.nowMs);
  }

  /** Leaves whatever role there is and looks for a leader. */
  private look(reason: string): void {
    this.ctx.log('info', `looking for a leader: ${reason}`);
    this.leaveRole(reason);
    this.ctx.dropAhead(reason);
    const { config } = this.ctx;
    this.round += 1;
    this.vote = this.ownVote();
    this.candidacy.begin();
    this.ctx.put({ type: 'role', role: 'looking', leader: -1, epoch: 0 });
    this.forgetful.clear();
    if (!config.isObserver && !this.ctx.mayVote) this.ctx.log('warn', WITHOUT_VOTE);
    const isRefusing = this.candidacy.isRefusing && this.ctx.mayVote;
    const own = initialVote(!config.isObserver && !isRefusing, this.vote);
    const { nowMs } = this.ctx;
    const { electionConfig, round, lost, notify } = this;
    this.election = new Election(electionConfig, round, own, nowMs, lost, notify);
    this.settle(this.election.begin(nowMs, this.earlyVotes.take(nowMs)));
  }

  private leaveRole(reason: string): void {
    if (this.isServing) {
      this.candidacy.settled();
      this.ctx.heartbeats.served();
      this.lastServedMs = this.ctx.nowMs;
      this.ctx.hasServed();
    }
    this.leader?.close(reason);
    if (this.learner !== null) {
      // A silent peer does not vote, so the election does not wait for it until it is heard again.
      if (this.learner.watch.foundSilent) this.lose(this.learner.leader);
      this.learner.close(reason);
      this.wantsSnapshot = this.learner.wantsSnapshot;
      const { leader, isServing, hasTried } = this.learner;
      // The peer that was elected did not come to lead, perhaps because it lacks transactions that
      // this peer has. So this peer stands again, even if it has just handed leadership over.
      if (!isServing) this.candidacy.needed();
      // A leader that gave up during the pause would do so every time if the pause grew.
      this.dialPause.left(leader, !isServing && hasTried);
    }
    this.ctx.leaveRole();
    this.leader = null;
    this.learner = null;
    this.election = null;
  }

  private mayLeadAgain(): void {
    if (this.election !== null && this.candidacy.isWanted) this.look('this peer may lead again');
  }

  private stop(): void {
    this.leaveRole('this peer stops');
    this.ctx.dropAhead('this peer stops');
    for (const { link } of this.earlyLinks.take()) this.ctx.close(link, 'this peer stops');
    this.isStopped = true;
  }

  private ownVote(): Vote {
    const { history, config } = this.ctx;
    const zxid = this.ctx.mayVote ? history.last : FORGETFUL_ZXID;
    return { leader: config.sid, zxid, peerEpoch: history.currentEpoch };
  }
}
