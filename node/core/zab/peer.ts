/**
 * The Zab protocol: one ensemble member as a deterministic state machine. `step` takes an `Input`
 * and the current time, and returns `Output`s that must be executed in order. This class routes
 * each input to the current role (election/looking.ts, `leader/` or `learner/`) and switches roles.
 * election/settled.ts handles notifications once there is a leader, and peer-status.ts reports.
 *
 * A peer must never read a clock, use randomness, do I/O, or output a promise (an ACK or ACKEPOCH)
 * before its write is durable. After `halt` or `stop`, it ignores all inputs.
 */
import { assertNever } from '../invariant.ts';
import { ruleOutFirstStart } from './amnesia.ts';
import { type StoredState, type ZabConfig, ZabContext } from './context.ts';
import { EarlyLinks } from './early-links.ts';
import { Candidacy } from './election/candidacy.ts';
import type { Elected } from './election/election.ts';
import { ElectionLog } from './election/election-log.ts';
import { Electorate } from './election/electorate.ts';
import { LeaderProbe } from './election/leader-probe.ts';
import { type Decision, Looking, ownVote } from './election/looking.ts';
import { Settled } from './election/settled.ts';
import { UndialableLeaders } from './election/undialable-leaders.ts';
import type { Notification } from './election/vote.ts';
import { History, type HistoryState } from './history.ts';
import { PeerIncarnations } from './incarnations.ts';
import type { Input } from './inputs.ts';
import { Leader } from './leader/leader.ts';
import { DialBackoff, SnapshotBackoff } from './learner/leader-dial.ts';
import { Learner } from './learner/learner.ts';
import { ConfigExchange } from './membership/config-exchange.ts';
import { Configurations } from './membership/configurations.ts';
import type { Successor, ZabMessage } from './messages.ts';
import type { Output } from './outputs.ts';
import { PeerStatus } from './peer-status.ts';

/** Why a peer closes every connection to its quorum port while it cannot lead. */
export const NOT_THE_LEADER = 'not the leader';

export class ZabPeer extends PeerStatus {
  readonly elections: ElectionLog;
  protected readonly ctx: ZabContext;
  protected probe: LeaderProbe | null = null;
  protected leader: Leader | null = null;
  protected learner: Learner | null = null;
  private looking: Looking | null = null;
  private readonly settled: Settled;
  private readonly electorate: Electorate;
  private readonly candidacy: Candidacy;
  private readonly undialable: UndialableLeaders;
  private readonly dialBackoff: DialBackoff;
  private readonly snapshotBackoff: SnapshotBackoff;
  private readonly earlyLinks = new EarlyLinks();
  private readonly incarnations: PeerIncarnations;
  /** Null unless dynamic reconfiguration is enabled. */
  private readonly exchange: ConfigExchange | null;
  private round = 0;
  private wantsSnapshot = false;
  /** The last epoch that this peer has announced to the observers. */
  private announcedEpoch = 0;
  private isAbstaining = false;
  private isStopped = false;

  constructor(initial: ZabConfig, state: HistoryState, stored: StoredState = {}) {
    super();
    const history = new History(state, initial.historyWindow);
    const file = initial.reconfigurable;
    const configurations =
      file === undefined ? null : new Configurations(file, stored.members ?? null, state);
    this.ctx = new ZabContext(initial, history, stored, configurations);
    this.exchange = configurations === null ? null : new ConfigExchange(this.ctx, configurations);
    const { config } = this.ctx;
    this.elections = new ElectionLog(this.ctx);
    this.undialable = new UndialableLeaders(this.ctx);
    this.electorate = new Electorate(this.ctx, this.undialable, this.exchange);
    this.candidacy = new Candidacy(this.ctx, this.electorate.disconnectedSids, this.undialable);
    this.settled = new Settled(this.ctx, this, this.electorate, this.undialable);
    this.incarnations = new PeerIncarnations(config);
    this.dialBackoff = new DialBackoff(config.tickTimeMs);
    this.snapshotBackoff = new SnapshotBackoff(this.ctx);
  }

  /** When `tick` is next due, on the clock of `nowMs`; Infinity if no timer is pending. */
  get deadlineMs(): number {
    if (this.isStopped) return Number.POSITIVE_INFINITY;
    const role = this.leader ?? this.learner ?? this.looking ?? this.probe;
    const roleMs = role?.deadlineMs ?? Number.POSITIVE_INFINITY;
    const askAtMs =
      this.leader?.isServing === false ? this.settled.askAtMs : Number.POSITIVE_INFINITY;
    return Math.min(roleMs, askAtMs, this.candidacy.dueMs);
  }

  step(nowMs: number, input: Input): Output[] {
    if (this.isStopped) return [];
    // Any input may be the first after a suspension has ended, and `dueMs` then skips that end.
    const hasSuspensionEnded = this.looking !== null && nowMs >= this.undialable.dueMs;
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
    if (this.leader?.isServing === true && this.announcedEpoch !== this.epoch) {
      this.announcedEpoch = this.epoch;
      this.settled.announce();
    }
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
        this.electorate.started();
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
        this.electorate.electionLink(input.sid, input.isUp);
        if (input.isUp) this.looking?.resendSoon();
        return this.carryOut(this.looking?.reviewCandidates());
      case 'probeAnswered':
        return this.learner?.monitor.deadLink.answered(input.sid, input.shortestSessionMs);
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
        this.carryOut(this.looking?.reviewOwnCandidacy());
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
        if (this.looking === null) this.startElection(input.reason);
        return;
      case 'transferLeadership':
        if (this.leader === null) return;
        this.candidacy.decline(input.untilMs);
        return this.leader.transferLeadership(input);
      case 'boardDegraded':
        this.candidacy.boardDegraded = input.isDegraded;
        return this.carryOut(this.looking?.reviewOwnCandidacy());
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
    this.settled.askMissingSupporters();
    this.carryOut(this.looking?.reviewOwnCandidacy());
    this.carryOut(this.looking?.reviewCandidates());
    this.carryOut(this.looking?.tick());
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
    this.electorate.markLost(sid);
    if (this.learner?.leader === sid)
      return this.startElection(`leader ${sid} is stopping: ${reason}`);
    this.ctx.log('info', `server ${sid} is stopping: ${reason}`);
    this.leader?.failStop(sid, `it is stopping: ${reason}`);
    this.carryOut(this.looking?.reviewCandidates());
  }

  /** Each stage may switch the role, and the later ones then apply to the new role. */
  private notification(from: number, notification: Notification, isTrusted: boolean): void {
    const { ctx, electorate, settled } = this;
    if (!electorate.admit(from, notification)) {
      this.carryOut(this.looking?.reviewCandidates());
      return settled.replyToForeign(from, notification);
    }
    this.exchangeConfigurations(from, notification, isTrusted);
    if (this.probe !== null) return this.probe.receive(from, notification, ctx.nowMs);
    this.learnAboutSender(from, notification);
    // Ignore a stale notification that still names this peer as the leader.
    if (!ctx.mayLead && notification.leader === ctx.config.sid) return;
    if (settled.isLeaderReplacedBy(from, notification))
      this.startElection(`server ${from} has become the leader`);
    this.elections.record(from, notification);
    this.carryOut((this.looking ?? settled).receive(from, notification));
  }

  private exchangeConfigurations(
    from: number,
    notification: Notification,
    isTrusted: boolean,
  ): void {
    if (this.exchange === null) return;
    const isElecting = this.looking !== null;
    const receiver = { state: this.state, isServing: this.isServing, isElecting };
    if (!this.exchange.receive(from, notification, isTrusted, receiver)) return;
    if (this.probe !== null) this.startProbe();
    else if (isElecting || this.leader !== null)
      this.startElection(`server ${from} has a newer configuration`);
  }

  private learnAboutSender(from: number, notification: Notification): void {
    this.electorate.markPresent(from, notification);
    this.carryOut(this.looking?.reviewCandidates());
    if (ruleOutFirstStart(this.ctx, from, notification) && !this.isServing)
      this.startElection(`server ${from} has transactions, and this server has none`);
    this.looking?.warnAboutAmnesia(from, notification);
    this.electorate.recordVoterList(from, notification);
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
    if (!this.learner.succession.isSuccessor) this.closeEarlyLinks(NOT_THE_LEADER);
  }

  private recordConnection(message: ZabMessage): void {
    if (this.learner !== null) this.undialable.connected(this.learner.leader);
    else if (message.type === 'learnerInfo') this.undialable.connected(message.sid);
  }

  private closeEarlyLinks(reason: string): void {
    for (const { link } of this.earlyLinks.take()) this.ctx.close(link, reason);
  }

  // Role switches

  private carryOut(decision: Decision = null): void {
    if (decision === null) return;
    if (typeof decision === 'string') this.startElection(decision);
    else this.finishElection(decision);
  }

  private finishElection(elected: Elected): void {
    const { config } = this.ctx;
    this.round = Math.max(this.round, elected.electionEpoch);
    this.looking = null;
    this.elections.decide('vote', elected.supporters);
    const isLeader = elected.vote.leader === config.sid;
    this.ctx.log('info', isLeader ? 'elected leader' : `following server ${elected.vote.leader}`, {
      electionEpoch: elected.electionEpoch,
    });
    this.settled.byElection(elected);
    const others = new Set([...elected.supporters].filter((sid) => sid !== config.sid));
    const isNeeded = !config.verifier.containsQuorum(others) && !config.isObserver;
    if (isLeader) this.lead();
    else this.follow(elected.vote.leader, isNeeded);
  }

  /** Completes a leadership transfer to the named successor, without an election. */
  private completeTransfer({ sid, epoch }: Successor, reason: string): void {
    this.ctx.log('info', `server ${sid} is now the leader: ${reason}`, { epoch });
    this.leaveRole(reason);
    this.elections.decide('transfer');
    this.ctx.put({ type: 'role', role: 'looking', leader: -1, epoch: 0 });
    this.settled.byTransfer(sid, epoch);
    if (sid === this.ctx.config.sid) this.lead(epoch);
    else this.follow(sid);
  }

  /**
   * After a reconfiguration: joins the designated leader, or the same leader in another role,
   * without an election. Discovery runs as usual, so a bad choice only costs time.
   */
  private rejoin(leader: number, reason: string): void {
    const { ctx } = this;
    const isLeader = leader === ctx.config.sid;
    if (isLeader && !ctx.mayLead) return this.startElection(reason);
    ctx.log('info', `${isLeader ? 'leading' : `joining server ${leader}`}: ${reason}`);
    this.leaveRole(reason);
    this.elections.decide('reconfiguration');
    ctx.closeSuccessorLink(reason);
    ctx.updateRole();
    ctx.put({ type: 'role', role: 'looking', leader: -1, epoch: 0 });
    this.settled.byReconfiguration(leader);
    if (isLeader) this.lead();
    else this.follow(leader);
  }

  /** `epoch` is given only after a leadership transfer, where a quorum has already promised it. */
  private lead(epoch: number | null = null): void {
    this.undialable.beginAttempt(this.ctx.config.sid);
    this.leader = new Leader(this.ctx, (sid, zxid) => this.settled.notifyOfLag(sid, zxid));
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
    this.closeEarlyLinks(NOT_THE_LEADER);
    const wantsSnapshot = this.wantsSnapshot || this.ctx.mustResync;
    this.undialable.beginAttempt(leader);
    this.learner = new Learner(this.ctx, leader, wantsSnapshot, isNeededForQuorum);
    const { successorLink } = this.ctx;
    this.ctx.successorLink = null;
    if (successorLink !== null && successorLink.link !== -1)
      return this.learner.resumeOn(successorLink);
    const backoffMs = Math.max(
      this.dialBackoff.backoffMs(leader),
      isNeededForQuorum ? 0 : this.snapshotBackoff.backoffMs(leader),
    );
    this.learner.begin(backoffMs + this.settled.dialDelayMs(isNeededForQuorum));
  }

  private startProbe(): void {
    const { ctx, electorate } = this;
    this.probe = new LeaderProbe(electorate.electionConfig, ownVote(ctx), (to, notification) =>
      ctx.notify(to, notification),
    );
    this.probe.tick(ctx.nowMs);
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
    this.ctx.put({ type: 'role', role: 'looking', leader: -1, epoch: 0 });
    this.round += 1;
    const { ctx, electorate, candidacy, elections, round } = this;
    this.looking = new Looking(ctx, electorate, candidacy, elections, round, relaxedBy);
    this.carryOut(this.looking.begin());
  }

  private leaveRole(reason: string): void {
    const silenceMs = this.learner?.monitor.silenceMs ?? null;
    const isHandover = this.leader?.hasHandedOver ?? false;
    this.elections.begin(reason, this.isServing ? this.leaderSid : null, silenceMs, isHandover);
    this.undialable.endAttempt(this.learner?.hasDialed ?? true, this.isServing);
    if (this.isServing) {
      this.candidacy.onLeaderFound();
      this.electorate.onLeaderFound();
      this.ctx.heartbeats.resetTimeouts();
      this.ctx.markServed();
    }
    this.leader?.close(reason);
    if (this.learner !== null) {
      // A leader that timed out will not vote, so do not wait for it until it responds again.
      if (this.learner.monitor.hasTimedOut) this.electorate.markLost(this.learner.leader);
      this.learner.close(reason);
      this.wantsSnapshot = this.learner.wantsSnapshot;
      const { leader, isServing, hasDialed } = this.learner;
      // The elected peer failed to lead, perhaps because it lacks transactions that this peer has.
      // This peer therefore becomes a candidate again, even right after a leadership transfer.
      if (!isServing) this.candidacy.becomeFallbackCandidate();
      // Count a failure only if this peer dialed. If it did not, the leader gave up waiting for a
      // quorum during the backoff, and a longer backoff would make that more likely to recur.
      this.dialBackoff.recordLeave(leader, !isServing && hasDialed);
      this.snapshotBackoff.recordLeave(leader, isServing, this.learner.hasWrittenSnapshot);
    }
    this.ctx.leaveRole();
    this.leader = null;
    this.learner = null;
    this.looking = null;
  }

  private stop(): void {
    this.leaveRole('this server is stopping');
    this.ctx.closeSuccessorLink('this server is stopping');
    this.closeEarlyLinks('this server is stopping');
    this.isStopped = true;
  }
}
