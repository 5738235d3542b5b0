/**
 * The leader: discovery (choose an epoch that a quorum promises), synchronisation (bring each
 * learner to this peer's history) and broadcast. Zab 1.0 as ZooKeeper speaks it (Leader.java,
 * LearnerHandler.java), one method a message. It takes learners' messages, new transactions and
 * durable appends, and yields messages to learners, appends and committed transactions.
 *
 * Must never propose before a quorum holds its initial history durably, and must count only voters,
 * each by its present connection.
 */

import { broken, invariant } from '../../invariant.ts';
import { COUNTER_MAX, counterOf, epochOf, formatZxid, makeZxid, type Zxid } from '../../zxid.ts';
import { Attendance, noteAcknowledged } from '../amnesia.ts';
import { isAlone, leaderInfoOf, type ZabContext } from '../context.ts';
import { isMoreRecent } from '../election/vote.ts';
import { txnOf } from '../journal-record.ts';
import type { Successor } from '../learner/succession.ts';
import { lastBeforeLoss, lostWritesText } from '../lost-writes.ts';
import type { AckEpochMessage, LearnerInfoMessage, Proposal, ZabMessage } from '../messages.ts';
import { TxnsInFlight } from '../txns-in-flight.ts';
import { AckCount } from './ack-count.ts';
import { chooseEpoch, foundEpoch } from './epoch-choice.ts';
import { HandOver } from './hand-over.ts';
import { IdAgreement } from './id-agreement.ts';
import { LeaderPulse } from './leader-pulse.ts';
import { LearnerHandler, refusalOf, sendCommits } from './learner-handler.ts';
import { PendingSyncs } from './pending-syncs.ts';
import { sendDifference } from './send-difference.ts';

type Phase = 'discovery' | 'synchronization' | 'broadcast';

export class Leader {
  private readonly ctx: ZabContext;
  private phase: Phase = 'discovery';
  /** The epoch that is being founded; 0 until a quorum has said what it has accepted. */
  private epoch = 0;
  private readonly handlers = new Map<number, LearnerHandler>();
  private isPromiseDurable = false;
  private readonly ownAppends = new TxnsInFlight();
  private isOwnEpochDurable = false;
  private readonly initial: { readonly currentEpoch: number; readonly lastZxid: Zxid };
  private readonly epochAcks: Attendance;
  private readonly acks: AckCount;
  private phaseDeadlineMs: number;
  readonly pulse: LeaderPulse;
  private handingOver: HandOver | null = null;
  private lastProposed: Zxid = 0;
  private readonly syncs: PendingSyncs;
  private readonly ids: IdAgreement;
  /** A quorum with this peer's ensemble id has elected it, so no other history matters. */
  private readonly isElectedByMembers: boolean;
  /** Why this peer must look for a leader again; null while it may go on. */
  abandoned: string | null = null;

  constructor(ctx: ZabContext) {
    this.ctx = ctx;
    this.epochAcks = new Attendance(ctx);
    this.initial = { currentEpoch: ctx.history.currentEpoch, lastZxid: ctx.history.last };
    this.phaseDeadlineMs = ctx.nowMs + ctx.initLimitMs;
    this.acks = new AckCount(ctx.config, this.handlers);
    this.pulse = new LeaderPulse(ctx);
    this.syncs = new PendingSyncs(ctx);
    this.ids = new IdAgreement(ctx, this.handlers);
    this.isElectedByMembers = ctx.affiliations.haveQuorum;
  }

  get isServing(): boolean {
    return this.phase === 'broadcast';
  }
  get establishedEpoch(): number {
    return this.epoch;
  }
  get learners(): IterableIterator<LearnerHandler> {
    return this.handlers.values();
  }
  /** Whether the learner was heard lately. A link to a board without power lasts for longer. */
  isInTouch(learner: LearnerHandler): boolean {
    return this.pulse.isInTouch(learner);
  }

  get deadlineMs(): number {
    const { deadlineMs } = this.pulse;
    if (this.phase !== 'broadcast') return Math.min(deadlineMs, this.phaseDeadlineMs);
    const handOverMs = this.handingOver?.deadlineMs ?? Number.POSITIVE_INFINITY;
    return Math.min(deadlineMs, this.ctx.stalledAtMs, handOverMs);
  }

  /** The zxid of the next proposal; null when the epoch has no more and leadership must end. */
  nextZxid(): Zxid | null {
    invariant(this.phase === 'broadcast', 'only an established leader proposes');
    return counterOf(this.lastProposed) >= COUNTER_MAX ? null : this.lastProposed + 1;
  }

  get successor(): Successor | null {
    return this.handingOver?.successor ?? null;
  }

  /** Leads at once: a quorum has promised `epoch` to this peer, and its history is committed. */
  succeed(epoch: number): void {
    this.epoch = epoch;
    this.isPromiseDurable = true;
    // Clients are served at once: their first writes share the flush of the epoch record.
    this.establish();
    foundEpoch(this.ctx, epoch, () => this.epochDurable());
    this.pulse.awaitFollowers();
  }

  /**
   * The learner connected ahead of this succession. It is synchronised without an ACKEPOCH, and
   * goes on only if its history ends where this peer's does.
   */
  takeAlong(link: number): void {
    const handler = this.handlers.get(link);
    if (handler?.phase !== 'informed' || handler.acceptedEpoch !== this.epoch) return;
    handler.takenAlong(this.ctx.history.last);
    this.ids.promisedBy(handler);
    this.synchronize(handler);
    this.upToDate(handler);
  }

  accept(link: number): void {
    this.handlers.set(link, new LearnerHandler(link, this.ctx.nowMs));
  }

  linkDown(link: number): void {
    const handler = this.handlers.get(link);
    if (handler !== undefined) this.remove(handler);
  }

  linkActive(link: number): void {
    this.handlers.get(link)?.heard(this.ctx.nowMs);
  }

  message(link: number, message: ZabMessage): void {
    const handler = this.handlers.get(link);
    if (handler === undefined) return;
    handler.heard(this.ctx.nowMs, message.type === 'ping');
    switch (message.type) {
      case 'learnerInfo':
        return this.learnerInfo(handler, message);
      case 'ackEpoch':
        return this.ackEpoch(handler, message);
      case 'ack':
        return this.ack(handler, message.zxid);
      case 'ensemble':
        return this.ids.acknowledged(handler, message.ensemble);
      case 'ping':
      case 'digest':
      case 'board':
        if (handler.phase !== 'synced') return;
        this.ctx.put({ type: 'fromLearner', link, sid: handler.sid, message });
        return;
      case 'request':
      case 'revalidate':
        if (!handler.isUpToDate) return this.drop(handler, `${message.type} before UPTODATE`);
        this.ctx.put({ type: 'fromLearner', link, sid: handler.sid, message });
        return;
      default:
        return this.drop(handler, `a learner does not send ${message.type}`);
    }
  }

  durable(token: number): void {
    const durable = this.ownAppends.takeDurable(token).at(-1);
    if (durable === undefined) return;
    this.acks.ownZxid = durable;
    this.tryCommit();
  }

  /** Logs and proposes transactions; their zxids go on from `nextZxid()`. */
  propose(proposal: Proposal): void {
    if (this.handingOver?.isLast === true) return;
    const records = proposal.run ?? [txnOf(proposal)];
    for (const record of records) {
      if (record.zxid !== this.nextZxid()) {
        broken('proposals take zxids in order', { zxid: formatZxid(record.zxid) });
      }
      this.lastProposed = record.zxid;
      this.ctx.history.append(record);
    }
    const message = { ...proposal, type: 'proposal' } as const;
    for (const handler of this.handlers.values()) {
      if (!handler.isForwarding || handler.isObserver) continue;
      this.ctx.send(handler.link, message);
      handler.proposed(this.lastProposed, this.ctx.nowMs);
    }
    this.ownAppends.appended(this.ctx.append(records), this.lastProposed);
  }

  sync(token: number): void {
    this.syncs.add(token, this.lastProposed);
  }

  tick(): void {
    const { nowMs } = this.ctx;
    if (this.phase !== 'broadcast' && nowMs >= this.phaseDeadlineMs) {
      this.abandoned = `no quorum of learners within initLimit in ${this.phase}`;
      return;
    }
    if (this.phase === 'broadcast' && nowMs >= this.ctx.stalledAtMs) {
      this.abandoned = `its journal has not answered for ${this.ctx.config.stallLimitMs} ms`;
      return;
    }
    this.tryHandOver();
    if (this.abandoned !== null || !this.pulse.isDue) return;
    this.agreeOnId();
    for (const handler of this.handlers.values()) {
      const fault = this.pulse.faultOf(handler);
      if (fault !== null) this.drop(handler, fault);
    }
    const zxid = this.phase === 'broadcast' ? this.lastProposed : this.ctx.history.last;
    this.pulse.beat(this.handlers.values(), zxid);
    this.checkQuorum();
  }

  /**
   * Ends leadership in an orderly way; nothing may be proposed from here on. `ranks`: see the input
   * `handOver`.
   */
  handOver(reason: string, ranks: ReadonlyMap<number, number>): void {
    if (this.handingOver !== null || this.phase !== 'broadcast' || isAlone(this.ctx)) return;
    const onReady = (): void => this.tryHandOver();
    this.handingOver = new HandOver(this.ctx, reason, this.handlers, ranks, onReady);
    this.tryHandOver();
  }

  /** The peer `sid` stops for good. */
  failStop(sid: number, reason: string): void {
    for (const handler of this.handlers.values()) {
      if (handler.sid === sid) this.drop(handler, reason);
    }
    this.checkQuorum();
  }

  private tryHandOver(): void {
    const { handingOver } = this;
    if (this.abandoned !== null || handingOver?.advance(this.lastProposed) !== true) return;
    this.abandoned = `leadership goes over: ${handingOver.reason}`;
  }

  private checkQuorum(): void {
    if (this.phase !== 'broadcast' && this.pulse.blocksElection(this.handlers.values())) {
      this.abandoned ??= `its followers are silent in ${this.phase}, and others look for a leader`;
    }
    if (this.phase !== 'broadcast' || this.pulse.hasQuorum(this.handlers.values())) return;
    this.abandoned ??= 'no quorum of learners has been heard for too long';
  }

  /** Closes every link: the peer is leaving this role. */
  close(reason: string): void {
    for (const handler of this.handlers.values()) {
      if (!handler.isReleased) this.ctx.close(handler.link, reason);
      this.remove(handler);
    }
  }

  // Discovery

  private learnerInfo(handler: LearnerHandler, info: LearnerInfoMessage): void {
    if (handler.phase !== 'connected') return this.drop(handler, 'a second FOLLOWERINFO');
    const refusal = refusalOf(info, this.ctx, this.handlers.values());
    handler.sid = info.sid;
    if (refusal !== null) return this.drop(handler, refusal);
    if (this.ids.excludes(info.ensemble)) {
      return this.drop(handler, `its data belongs to another ensemble, ${info.ensemble?.id}`);
    }
    for (const other of this.handlers.values()) {
      if (other !== handler && other.sid === info.sid) this.drop(other, 'it has connected again');
    }
    handler.introduced(info, this.ctx.members);
    handler.isAhead = this.isAhead(info);
    if (handler.hasEarlyHeartbeats) this.pulse.learnerCame(handler);
    if (this.epoch === 0) this.tryEpoch();
    else if (!handler.isObserver && info.acceptedEpoch > this.epoch && !handler.isAhead) {
      // The learner has promised a later epoch to a leader that failed, and follows no leader of an
      // earlier one. Without a new epoch it would be lost to the ensemble.
      this.abandoned = `peer ${info.sid} has promised epoch ${info.acceptedEpoch}`;
    } else this.inform(handler);
  }

  /**
   * A learner that has promised a later epoch needs a new one. But if it has also joined a later
   * epoch while this leader kept its quorum, its history is not this ensemble's, and it would win
   * the election.
   */
  private isAhead({ sid, acceptedEpoch, history, ensemble }: LearnerInfoMessage): boolean {
    if (this.epoch === 0 || acceptedEpoch <= this.epoch) return false;
    if (!this.isServing && !this.outranks(ensemble)) return false;
    const shown = history ?? this.ctx.affiliations.historyOf(sid);
    const own = { currentEpoch: this.epoch, lastZxid: this.ctx.history.last };
    return shown !== undefined && isMoreRecent(shown, own);
  }

  private outranks(ensemble: LearnerHandler['ensemble']): boolean {
    return this.isElectedByMembers && !this.ctx.identity.isSharedBy(ensemble);
  }

  tryEpoch(): void {
    if (this.epoch !== 0) return;
    const epoch = chooseEpoch(this.ctx, this.handlers.values());
    if (epoch === null) return;
    this.epoch = epoch;
    this.ctx.promise(epoch, () => {
      this.isPromiseDurable = true;
      for (const handler of this.handlers.values()) this.inform(handler);
      this.tryFinishDiscovery();
    });
  }

  /** LEADERINFO leaves only when this peer's own promise is durable. */
  private inform(handler: LearnerHandler): void {
    if (!this.isPromiseDurable || handler.phase !== 'known') return;
    handler.phase = 'informed';
    const acknowledged = this.ctx.acknowledged.get(handler.sid);
    const info = leaderInfoOf(this.ctx.config, this.epoch, acknowledged);
    if (!handler.isAhead || !this.isServing) return this.ctx.send(handler.link, info);
    // Any learner leaves a leader whose epoch is before the one it has promised.
    const aheadOf = this.ctx.history.baseOfEpoch(this.epoch) ?? 0;
    this.ctx.send(handler.link, { ...info, aheadOf });
    const reason =
      'its history is ahead of a leader that has a quorum: its data belongs to another ensemble, ' +
      'or holds writes that this one has lost';
    this.ctx.put({ type: 'learnerRefused', sid: handler.sid, reason });
  }

  private ackEpoch(handler: LearnerHandler, ack: AckEpochMessage): void {
    if (handler.isTakenAlong) return;
    if (handler.phase !== 'informed') return this.drop(handler, 'ACKEPOCH out of turn');
    handler.epochAcked(ack);
    if (this.phase !== 'discovery') return this.admit([handler]);
    // An observer may have joined an epoch that no quorum joined. In every quorum some voter has
    // what is committed, so only voters are compared and counted.
    const isCounted = !handler.isObserver || handler.wasVoter;
    if (!isCounted || ack.currentEpoch === -1 || ack.lastZxid === -1) return;
    if (isMoreRecent(ack, this.initial)) {
      // It cannot lead in this peer's place.
      if (handler.isObserver || this.outranks(handler.ensemble)) return;
      this.abandoned = `peer ${handler.sid} has a more recent history`;
      return;
    }
    this.epochAcks.add(handler.sid, handler.hasVote, handler.remembers);
    this.ids.promisedBy(handler);
    this.tryFinishDiscovery();
  }

  private tryFinishDiscovery(): void {
    if (this.phase !== 'discovery' || !this.isPromiseDurable) return;
    if (!this.epochAcks.isEnough) return;
    this.phase = 'synchronization';
    this.phaseDeadlineMs = this.ctx.nowMs + this.ctx.initLimitMs;
    const { members, identity } = this.ctx;
    foundEpoch(this.ctx, this.epoch, () => {
      members.joins(members.own, () => identity.whenStored(() => this.epochDurable()));
    });
    this.admit([...this.handlers.values()].filter(({ phase }) => phase === 'epochAcked'));
  }

  // Synchronisation

  /** These learners have promised the epoch. */
  private admit(handlers: readonly LearnerHandler[]): void {
    const admitted = handlers.filter((handler) => !this.refuseLostWrites(handler));
    for (const handler of admitted) {
      // On the first start the learner gets its vote as it joins (see amnesia.ts).
      if (this.ctx.history.last === 0 && handler.hasPromised) handler.hasVote = true;
      this.ids.promisedBy(handler);
    }
    this.agreeOnId();
    for (const handler of admitted) this.synchronize(handler);
  }

  /** A snapshot would silently replace such writes. The TRUNC makes the learner halt instead. */
  private refuseLostWrites({ link, sid, committedZxid }: LearnerHandler): boolean {
    const zxid = lastBeforeLoss(this.ctx.history, committedZxid);
    if (zxid === null) return false;
    this.ctx.send(link, { type: 'trunc', zxid });
    this.ctx.put({ type: 'learnerRefused', sid, reason: lostWritesText(zxid, committedZxid) });
    return true;
  }

  /** Not during a leadership transfer: followers have reported their ids to the successor. */
  private agreeOnId(): void {
    if (this.phase !== 'discovery' && this.handingOver === null) this.ids.advance(this.epoch);
  }

  /**
   * Sends what the learner lacks and begins to forward to it, in one step: nothing that is
   * proposed can fall between the two, and NEWLEADER stands behind the difference in the same FIFO.
   */
  private synchronize(handler: LearnerHandler): void {
    const { history } = this.ctx;
    this.ids.send(handler);
    const syncPoint = this.phase === 'broadcast' ? history.committed : history.last;
    sendDifference(this.ctx, handler, this.epoch, syncPoint);
    handler.phase = 'syncing';
    this.pulse.learnerCame(handler);
  }

  private ack(handler: LearnerHandler, zxid: Zxid): void {
    if (!handler.isForwarding) return this.drop(handler, 'ACK out of turn');
    if (handler.phase === 'syncing' && zxid === makeZxid(this.epoch, 0)) {
      handler.synchronized(this.ctx.nowMs);
      if (this.phase === 'broadcast') this.upToDate(handler);
      else this.tryEstablish();
      this.tryCommit();
      return;
    }
    if (counterOf(zxid) === 0) {
      // The ACK of UPTODATE has no meaning here; an ACK of a later epoch promises that epoch.
      this.handingOver?.promisedBy(handler, epochOf(zxid));
      return this.tryHandOver();
    }
    if (zxid > this.ctx.history.last) return this.drop(handler, 'ACK of what was never proposed');
    // A follower of ZooKeeper 3.8 may acknowledge proposals before NEWLEADER; its
    // ACKs are remembered and count from the moment it is synchronised.
    handler.acked(zxid, this.ctx.nowMs);
    if (zxid > this.ctx.history.committed) this.tryCommit();
    this.tryHandOver();
  }

  private epochDurable(): void {
    this.isOwnEpochDurable = true;
    this.tryEstablish();
  }

  /** The initial history is committed, and this peer may serve, once a quorum holds it. */
  private tryEstablish(): void {
    if (this.phase !== 'synchronization' || !this.isOwnEpochDurable) return;
    const { members } = this.ctx;
    if (!this.acks.isFounded(members)) return;
    members.serves(members.own);
    this.establish();
  }

  private establish(): void {
    const { config, history } = this.ctx;
    this.phase = 'broadcast';
    this.lastProposed = makeZxid(this.epoch, 0);
    this.ctx.commitTo(history.last);
    history.confirm();
    this.ctx.put({ type: 'role', role: 'leading', leader: config.sid, epoch: this.epoch });
    for (const handler of this.handlers.values()) {
      if (handler.phase === 'synced') this.upToDate(handler);
    }
  }

  private upToDate(handler: LearnerHandler): void {
    if (handler.isUpToDate) return;
    handler.isUpToDate = true;
    this.ctx.send(handler.link, { type: 'upToDate' });
  }

  // Broadcast

  /** Commits, in order, everything that a quorum has on its medium. */
  private tryCommit(): void {
    const { history } = this.ctx;
    if (this.phase !== 'broadcast' || history.outstanding === 0) return;
    const held = this.acks.heldAbove(history.committed);
    // Stops at each sync: its session must get that answer before the one to a later write.
    while (history.committed < held) this.commit(Math.min(held, this.syncs.first));
    this.tryHandOver();
  }

  private commit(zxid: Zxid): void {
    const entries = this.ctx.history.commitTo(zxid);
    for (const handler of this.handlers.values()) {
      if (handler.isForwarding) sendCommits(this.ctx, handler, entries);
    }
    this.ctx.put({ type: 'apply', entries });
    this.syncs.committed(zxid);
  }

  private drop(handler: LearnerHandler, reason: string): void {
    // A learner without a sid may be anybody, and come often: the quorum port logs it sparingly.
    const { sid } = handler;
    if (sid !== -1) this.ctx.log('warn', `closing the link to learner ${sid}: ${reason}`);
    this.ctx.close(handler.link, reason);
    this.remove(handler);
  }

  /**
   * What this learner has acknowledged may be committed thanks to it, so it must still have that
   * when it comes back.
   */
  private remove(handler: LearnerHandler): void {
    this.handlers.delete(handler.link);
    if (handler.isCounted) noteAcknowledged(this.ctx, handler, this.epoch);
  }
}
