/**
 * The learner role: a follower or observer of one leader, from dialing until the link closes (Zab
 * 1.0, as in ZooKeeper's Learner.java, Follower.java and Observer.java).
 *
 * A learner must never acknowledge anything that is not durable: the history and then currentEpoch
 * are written in one append to one log, and only then is NEWLEADER acknowledged. It must apply only
 * committed transactions, so no part of a synchronization reaches the tree before UPTODATE.
 */

import type { CatchUp } from '../../elections/election-record.ts';
import { invariant } from '../../invariant.ts';
import { epochOf, formatZxid, makeZxid, type Zxid } from '../../zxid.ts';
import { handleDataLoss, hasLostData } from '../amnesia.ts';
import type { ZabContext } from '../context.ts';
import { isNext } from '../history.ts';
import type { EnsembleId } from '../identity.ts';
import { type TxnRecord, toTxnRecord } from '../journal-record.ts';
import { BRIEF_SYNC_MS, LAGGING } from '../leader/catch-up.ts';
import { haltIfTruncatingConfirmed } from '../lost-writes.ts';
import { parseConfiguration } from '../membership/parse-membership.ts';
import { configurationIn, isReconfigTxn } from '../membership/reconfig-txn.ts';
import type {
  ActivateMessage,
  LeaderInfoMessage,
  NewLeaderMessage,
  Successor,
  ZabMessage,
} from '../messages.ts';
import type { SuccessorLink } from '../successor-link.ts';
import { type VoterList, voterListFromConfig } from '../voter-list.ts';
import { LeaderDial } from './leader-dial.ts';
import { LeaderMonitor } from './leader-monitor.ts';
import { LearnerAcks } from './learner-acks.ts';
import { Succession } from './succession.ts';
import {
  join,
  type Synchronization,
  type SyncStartMessage,
  startSynchronization,
} from './synchronization.ts';

type Phase =
  | 'connecting'
  | 'discovery'
  | 'synchronization'
  /** NEWLEADER received; writing the leader's voter list, then its snapshot. */
  | 'preparing'
  /** Writing the history and the epoch. */
  | 'logging'
  /** NEWLEADER acknowledged; waiting for UPTODATE. */
  | 'joining'
  | 'broadcast';

export class Learner {
  private readonly ctx: ZabContext;
  readonly leader: number;
  private phase: Phase = 'connecting';
  private link = -1;
  private readonly dial: LeaderDial;
  private epoch = 0;
  readonly monitor: LeaderMonitor;
  private sync: Synchronization | null = null;
  /** The completed synchronization. */
  lastSync: CatchUp | null = null;
  private installToken = -1;
  private storedPercent = 0;
  private readonly acks: LearnerAcks;
  /** The last zxid that the leader reported as committed. */
  private commitZxid: Zxid = 0;
  /** The leader has found this peer too far behind to serve clients: see leader/learner-lag.ts. */
  isLagging = false;
  /** Notices up to this zxid are outdated: each new election connection repeats the last one. */
  private lagZxid = Number.POSITIVE_INFINITY;
  private isFromTransfer = false;
  /** UPTODATE was received. Set only after a transfer, when it may precede our NEWLEADER ACK. */
  private isUpToDate = false;
  private leaderVoterList: VoterList;
  /** The leader's ensemble id. It is stored only if this peer accepts the leader's history. */
  private offeredId: EnsembleId | null = null;
  /** True if the voters that elected the leader are not a quorum without this peer. */
  private readonly isNeededForQuorum: boolean;
  /** A DIFF or TRUNC could not be applied. `ackEpoch` requests a snapshot when it next can. */
  wantsSnapshot: boolean;
  /** A snapshot was requested on the current link. */
  private hasRequestedSnapshot = false;
  abandonReason: string | null = null;
  readonly succession: Succession;
  /** The next leader, once the current one has transferred leadership to it. */
  successor: Successor | null = null;
  /** The peer to join after a reconfiguration. It is the same leader if only the role changes. */
  designatedLeader: number | null = null;
  /** From LEADERINFO. Only a Picket leader with dynamic reconfiguration sends it. */
  private committedConfig: string | undefined;

  constructor(ctx: ZabContext, leader: number, wantsSnapshot: boolean, isNeededForQuorum: boolean) {
    this.isNeededForQuorum = isNeededForQuorum;
    this.ctx = ctx;
    this.leader = leader;
    this.dial = new LeaderDial(ctx, leader);
    this.leaderVoterList = ctx.members.own;
    this.wantsSnapshot = wantsSnapshot;
    this.monitor = new LeaderMonitor(ctx, leader);
    this.acks = new LearnerAcks(ctx);
    this.succession = new Succession(ctx);
  }

  get isServing(): boolean {
    return this.phase === 'broadcast';
  }
  get hasDialed(): boolean {
    return this.phase !== 'connecting' || this.dial.hasDialed;
  }
  get isPostponed(): boolean {
    return this.phase === 'connecting' && this.dial.isPostponed;
  }
  get hasWrittenSnapshot(): boolean {
    return this.installToken !== -1;
  }
  get establishedEpoch(): number {
    return this.epoch;
  }

  /** What this peer is doing to catch up; empty unless that takes a while. */
  get catchUp(): string {
    if (this.isLagging) return LAGGING;
    if (this.monitor.joiningMs < BRIEF_SYNC_MS) return '';
    if (this.phase === 'synchronization') return `receiving data from server ${this.leader}`;
    if (this.phase === 'logging') return 'storing the latest transactions';
    return this.sync?.mode === 'snap' ? `copying a snapshot: ${this.storedPercent} % stored` : '';
  }

  get deadlineMs(): number {
    if (this.phase === 'connecting') return this.dial.deadlineMs;
    return this.monitor.deadlineMs(this.isServing);
  }

  begin(delayMs: number): void {
    this.dial.begin(delayMs);
  }

  /** Continues on a link opened during a leadership transfer. FOLLOWERINFO is already sent. */
  resumeOn({ link, messages }: SuccessorLink): void {
    this.link = link;
    this.phase = 'discovery';
    this.isFromTransfer = true;
    this.monitor.awaitsSuccessor = true;
    for (const message of messages) if (this.abandonReason === null) this.message(link, message);
  }

  linkUp(attempt: number, link: number): void {
    if (this.phase !== 'connecting' || !this.dial.isCurrentAttempt(attempt)) {
      this.ctx.close(link, 'the connection attempt was abandoned');
      return;
    }
    this.link = link;
    this.phase = 'discovery';
    this.monitor.touch();
    this.ctx.send(link, this.ctx.learnerInfo(this.leader));
  }

  dialFailed(attempt: number, reason: string): void {
    if (this.phase !== 'connecting' || !this.dial.isCurrentAttempt(attempt)) return;
    this.abandonReason = this.dial.retry(reason);
  }

  linkDown(link: number, reason: string): void {
    if (link !== this.link) return;
    this.link = -1;
    // A leader that is not ready yet closes accepted connections: treat this as a failed dial.
    if (this.phase === 'discovery' && this.epoch === 0) {
      this.phase = 'connecting';
      this.abandonReason = this.dial.retry(reason);
      return;
    }
    this.abandonReason = `the link to leader ${this.leader} is down: ${reason}`;
  }

  linkActive(link: number): void {
    if (link !== this.link) return;
    this.monitor.touch();
    this.respondUnasked();
  }

  linkPaused(link: number, isPaused: boolean): void {
    if (link !== this.link) return;
    this.monitor.touch();
    this.monitor.isPaused = isPaused;
  }

  lagsBehind(zxid: Zxid): void {
    if (zxid <= this.lagZxid || epochOf(zxid) !== this.epoch) return;
    this.lagZxid = zxid;
    this.isLagging = true;
    this.ctx.log('warn', `this server is ${LAGGING}`);
    this.ctx.send(this.link, { type: 'lag', zxid });
  }

  private caughtUp(zxid: Zxid): void {
    if (zxid !== this.lagZxid) return;
    this.isLagging = false;
    this.ctx.log('info', 'this server has caught up with the leader');
  }

  private answerPing(zxid: Zxid): void {
    this.monitor.answerPing(this.link, zxid, this.isServing || this.phase === 'joining');
  }

  /** The response has round 0, which confirms no sync. */
  private respondUnasked(): void {
    const { ctx, monitor } = this;
    if (ctx.nowMs < monitor.unaskedResponseAtMs) return;
    this.answerPing(0);
    if (this.sync?.mode === 'diff') this.storedPercent = Math.floor(50 * this.sync.receivedShare);
    // Arriving data is progress only while this peer waits for the link, and not for its disk.
    const isIdle = this.isServing && ctx.flushPendingSinceMs === null;
    if (
      monitor.silenceMs === 0 &&
      !monitor.isPaused &&
      (isIdle || this.phase === 'synchronization')
    )
      this.reportProgress();
  }

  private reportProgress(): void {
    const message = { type: 'progress', storedPercent: this.storedPercent } as const;
    if (this.monitor.supports(message)) this.ctx.send(this.link, message);
  }

  tick(): void {
    if (this.phase === 'connecting') {
      this.abandonReason = this.dial.tick();
      return;
    }
    if (this.monitor.respondsByTimer) this.respondUnasked();
    const fault = this.monitor.check(this.isServing);
    if (fault !== null) this.abandonReason = `leader ${this.leader} ${fault}`;
  }

  toLeader(message: ZabMessage): void {
    if (this.phase === 'broadcast' && this.monitor.supports(message)) {
      this.ctx.send(this.link, message);
    }
  }

  close(reason: string): void {
    if (this.link !== -1) this.ctx.close(this.link, reason);
    this.link = -1;
  }

  message(link: number, message: ZabMessage): void {
    if (link !== this.link) return;
    this.monitor.touch();
    switch (message.type) {
      case 'leaderInfo':
        this.monitor.applyLeaderInfo(message);
        this.committedConfig = message.committedConfig;
        return this.leaderInfo(message);
      case 'ensemble':
        return this.handleEnsembleId(message.ensemble);
      case 'diff':
      case 'trunc':
      case 'snap':
        return this.beginSync(message);
      case 'proposal':
        this.respondUnasked();
        return this.proposed(message.batch ?? [toTxnRecord(message)]);
      case 'commit':
        return this.commit(message.zxid);
      case 'inform':
        this.respondUnasked();
        this.proposed([toTxnRecord(message)]);
        if (this.abandonReason === null && link === this.link) this.commit(message.zxid);
        return;
      case 'newLeader':
        if (this.acceptLeaderConfig(message)) this.newLeader(message.epoch);
        return;
      case 'upToDate':
        return this.upToDate();
      case 'ping':
        return this.answerPing(message.zxid);
      case 'replay':
        this.monitor.canReplay = message.isSupported;
        return;
      case 'relax':
        if (this.ctx.config.isObserver) this.monitor.relaxedMs = message.intervalMs;
        return;
      case 'lag':
        return this.caughtUp(message.zxid);
      case 'timeout':
        return this.ctx.heartbeats.adopt(message.timeout);
      case 'revalidated':
      case 'renewed':
      case 'sync':
      case 'diverged':
      case 'boards':
        if (this.phase === 'broadcast') this.ctx.put({ type: 'fromLeader', message });
        return;
      case 'successor':
        if (this.phase === 'broadcast') this.succession.promiseEpoch(message, link);
        return;
      case 'succeed':
        if (this.phase === 'broadcast') this.successor = this.succession.complete(message.zxid);
        this.abandonReason = `leader ${this.leader} transferred leadership`;
        return;
      case 'activate':
        return this.activate(message);
      default:
        this.abandonReason = `unexpected ${message.type} from the leader`;
    }
  }

  durable(token: number): void {
    if (this.monitor.isPaused) this.monitor.touch();
    this.acks.durable(token, this.link, this.monitor.supportsCumulativeAcks);
  }

  private advance(from: Phase, to: Phase): void {
    const { phase, epoch } = this;
    const { acceptedEpoch } = this.ctx.history;
    invariant(phase === from, 'a learner skips no phase', { phase, to });
    invariant(epoch === acceptedEpoch, 'a learner joins the epoch that it promised last', {
      epoch,
      acceptedEpoch,
    });
    this.phase = to;
  }

  // Discovery

  private leaderInfo({ epoch, acknowledged, aheadOf }: LeaderInfoMessage): void {
    const { acceptedEpoch } = this.ctx.history;
    if (this.phase !== 'discovery' || this.epoch !== 0) {
      this.abandonReason = 'unexpected LEADERINFO';
      return;
    }
    if (epoch < acceptedEpoch) {
      this.abandonReason = `the leader's epoch ${epoch} is below promised epoch ${acceptedEpoch}`;
      if (aheadOf === undefined) return;
      this.ctx.refusal = `its history is ahead of leader ${this.leader}, which has a quorum`;
      return this.ctx.aheadOfLeader.recordRejection(epoch, aheadOf);
    }
    if (acknowledged !== undefined && hasLostData(this.ctx, acknowledged)) {
      this.abandonReason = handleDataLoss(
        this.ctx,
        this.leader,
        acknowledged,
        this.isNeededForQuorum,
      );
      return;
    }
    this.epoch = epoch;
    if (this.committedConfig !== undefined) this.ctx.configurations?.adopt(this.committedConfig);
    // Answer -1 if this epoch was already accepted, so that this peer's promise counts only once.
    if (epoch === acceptedEpoch) return this.ackEpoch(-1);
    this.ctx.promise(epoch, () => {
      this.ackEpoch(this.ctx.mayVote ? this.ctx.history.currentEpoch : -1);
    });
  }

  private ackEpoch(currentEpoch: number): void {
    this.advance('discovery', 'synchronization');
    // Request a snapshot by reporting zxid -1, which no history contains. That is allowed only if
    // `currentEpoch` is -1: an ACKEPOCH that counts as a promise must carry the real zxid, so that
    // the leader can detect a more recent history.
    this.hasRequestedSnapshot = this.wantsSnapshot && currentEpoch === -1;
    const lastZxid = this.hasRequestedSnapshot ? -1 : this.ctx.history.last;
    this.ctx.send(this.link, { type: 'ackEpoch', lastZxid, currentEpoch });
  }

  // Synchronization

  private handleEnsembleId(ensemble: EnsembleId): void {
    const { current } = this.ctx.identity;
    if (this.phase === 'discovery') this.abandonReason = 'unexpected ensemble id';
    else if (current?.isSettled === true && current.id !== ensemble.id) {
      this.abandonReason = `leader ${this.leader} belongs to another ensemble, ${ensemble.id}`;
    } else if (this.phase === 'synchronization') this.offeredId = ensemble;
    else this.storeId(ensemble);
  }

  private storeId(ensemble: EnsembleId): void {
    const { link } = this;
    this.offeredId = null;
    this.ctx.identity.adopt(ensemble);
    if (ensemble.isSettled) return;
    this.ctx.identity.whenStored(() => {
      if (link === this.link) this.ctx.send(link, { type: 'ensemble', ensemble });
    });
  }

  private beginSync(message: SyncStartMessage): void {
    if (this.phase !== 'synchronization' || this.sync !== null) {
      this.abandonReason = `unexpected ${message.type.toUpperCase()}`;
      return;
    }
    if (message.type === 'diff' && this.hasRequestedSnapshot) {
      this.abandonReason = 'received DIFF after requesting a snapshot';
      return;
    }
    if (message.type === 'snap' && this.rejectLaterEpoch(message.zxid)) return;
    if (message.type === 'trunc' && haltIfTruncatingConfirmed(this.ctx, message.zxid)) return;
    if (message.type !== 'snap' && this.ctx.mustResync)
      return this.requestSnapshot("this server's tree may be corrupt");
    this.sync = startSynchronization(this.ctx.history, message);
    if (this.sync !== null) return;
    this.requestSnapshot(`TRUNC to ${formatZxid(message.zxid)}, which is not in this log`);
  }

  /**
   * The leader's DIFF or TRUNC does not fit this history, so this peer needs a snapshot. If it has
   * logged nothing from this leader yet, it reconnects and requests the snapshot instead of
   * starting an election. If the leader needs this peer for a quorum, an election would start a new
   * epoch, and the ACKEPOCH that promises a new epoch cannot request a snapshot (see `ackEpoch`).
   */
  private requestSnapshot(reason: string): void {
    this.wantsSnapshot = true;
    if (this.phase !== 'synchronization' && this.phase !== 'preparing') {
      this.abandonReason = reason;
      return;
    }
    this.close(reason);
    this.phase = 'connecting';
    this.epoch = 0;
    this.sync = null;
    this.offeredId = null;
    this.installToken = -1;
    this.monitor.isPaused = false;
    this.commitZxid = 0;
    this.isFromTransfer = false;
    this.abandonReason = this.dial.restart(reason);
  }

  private proposed(entries: readonly TxnRecord[]): void {
    const { phase, sync } = this;
    if (this.ctx.configurations !== null && entries.some(isInvalidReconfig))
      return this.requestSnapshot(
        'the leader proposed a configuration that this server cannot read',
      );
    if (phase === 'broadcast' || phase === 'joining' || phase === 'logging') {
      let last = this.ctx.history.last;
      for (const { zxid } of entries) {
        if (!isNext(last, zxid)) return this.handleGap(last, zxid);
        last = zxid;
      }
      if (this.rejectLaterEpoch(last)) return;
      if (phase === 'broadcast') this.acks.proposed(entries[0]?.zxid ?? last);
      return this.acks.append(entries);
    }
    if (sync === null) {
      this.abandonReason = 'unexpected PROPOSAL';
      return;
    }
    const rejected = entries.find((entry) => !sync.tryAppend(entry));
    if (rejected !== undefined) this.handleGap(sync.last, rejected.zxid);
    else this.rejectLaterEpoch(sync.last);
  }

  /** A zxid beyond the leader's epoch would collide with the proposals of a later leader. */
  private rejectLaterEpoch(zxid: Zxid): boolean {
    if (epochOf(zxid) <= this.epoch) return false;
    this.abandonReason = `the leader of epoch ${this.epoch} sent ${formatZxid(zxid)}`;
    return true;
  }

  private handleGap(last: Zxid, next: Zxid): void {
    this.requestSnapshot(`PROPOSAL ${formatZxid(next)} does not follow ${formatZxid(last)}`);
  }

  private commit(zxid: Zxid): void {
    const { history } = this.ctx;
    if (this.phase === 'broadcast') {
      if (history.canCommit(zxid, this.monitor.supportsCumulativeAcks)) {
        this.ctx.commitTo(zxid);
        return this.acks.committed(zxid);
      }
      this.ctx.halt('unmatchedCommit', 'COMMIT does not match the oldest pending transaction', {
        commit: formatZxid(zxid),
        pending: formatZxid(history.nextUncommitted?.zxid ?? -1),
      });
      return;
    }
    if (this.sync === null && this.phase !== 'logging' && this.phase !== 'joining') {
      this.abandonReason = 'unexpected COMMIT';
      return;
    }
    if (zxid > (this.sync?.last ?? history.last)) {
      this.abandonReason = `COMMIT of ${formatZxid(zxid)}, which was not proposed`;
      return;
    }
    // Only commits before NEWLEADER go into the snapshot. Later ones are applied at UPTODATE.
    if (this.phase === 'synchronization') this.sync?.commit(zxid);
    this.commitZxid = Math.max(this.commitZxid, zxid);
  }

  private activate({ zxid, txn, designatedLeader }: ActivateMessage): void {
    if (this.ctx.configurations === null) {
      this.abandonReason =
        'the leader is reconfiguring the ensemble, but reconfigEnabled is false here';
      return;
    }
    const { link } = this;
    if (txn !== null) this.proposed([toTxnRecord({ zxid, txn })]);
    if (this.abandonReason !== null || link !== this.link) return;
    this.commit(zxid);
    if (designatedLeader === this.leader) {
      if (this.isServing) this.checkRole();
      return;
    }
    this.abandonReason = `leader ${this.leader} has designated server ${designatedLeader}`;
    if (this.isServing && this.ctx.config.verifier.isParticipant(designatedLeader))
      this.designatedLeader = designatedLeader;
  }

  private checkRole(): void {
    if (!this.ctx.hasWrongRole) return;
    this.abandonReason = 'a reconfiguration has changed the role of this server';
    this.designatedLeader = this.leader;
  }

  /** Returns false if the configuration in NEWLEADER rules out following this leader. */
  private acceptLeaderConfig({ config }: NewLeaderMessage): boolean {
    const { configurations, members } = this.ctx;
    const isNewer = configurations?.isNewer(config) === true;
    const voterConfigText = this.committedConfig ?? (isNewer ? '' : config);
    this.leaderVoterList = voterListFromConfig(voterConfigText) ?? members.own;
    configurations?.recordRaisedVersion(config);
    if (!isNewer || this.sync === null) return true;
    this.sync.offered = parseConfiguration(config);
    if (this.sync.offered !== null) return true;
    this.ctx.refusal = `this server cannot read the configuration of leader ${this.leader}`;
    this.abandonReason = this.ctx.refusal;
    return false;
  }

  private newLeader(epoch: number): void {
    if (this.phase !== 'synchronization' || epoch !== this.epoch) {
      this.abandonReason = `unexpected NEWLEADER of epoch ${epoch}`;
      return;
    }
    if (this.sync === null) this.abandonReason = 'NEWLEADER before DIFF, TRUNC or SNAP';
    else if (this.sync.isComplete(this.ctx.history)) this.prepare(this.sync);
    else {
      const [last, end] = [formatZxid(this.sync.last), formatZxid(this.sync.zxid)];
      this.requestSnapshot(`DIFF to ${end} leaves this history at ${last}`);
    }
  }

  /** The leader's voter list and ensemble id must be durable before its history is. */
  private prepare(sync: Synchronization): void {
    const { members, identity } = this.ctx;
    if (sync.mode === 'snap' && haltIfTruncatingConfirmed(this.ctx, sync.committed)) return;
    this.advance('synchronization', 'preparing');
    if (this.offeredId !== null) this.storeId(this.offeredId);
    const proceed = (): void => {
      if (sync !== this.sync) return;
      if (sync.mode === 'snap') this.installSnapshot(sync);
      else this.join(sync);
    };
    members.rememberList(this.leaderVoterList, () => identity.whenStored(proceed));
  }

  private installSnapshot(sync: Synchronization): void {
    this.installToken = this.ctx.nextToken();
    this.ctx.put({
      type: 'installSnapshot',
      image: sync.image,
      imageZxid: sync.zxid,
      replay: sync.committedEntries(),
      zxid: sync.committed,
      token: this.installToken,
    });
  }

  snapshotProgress(token: number, share: number): void {
    if (token !== this.installToken && this.phase !== 'logging') return;
    if (this.monitor.isPaused) this.monitor.touch();
    this.storedPercent = Math.floor(token === this.installToken ? 100 * share : 50 + 50 * share);
    this.reportProgress();
  }

  snapshotInstalled(token: number): void {
    if (token !== this.installToken || this.sync === null) return;
    const { sync } = this;
    // History, tree and journal adopt the snapshot in one step. If the leader failed between
    // separate steps, the next leader would continue a history that the journal lacks.
    this.ctx.history.reset(sync.committed);
    this.ctx.put({ type: 'adoptSnapshot', token, zxid: sync.committed });
    this.wantsSnapshot = false;
    this.join(sync);
  }

  /** Uncommitted proposals are logged after the epoch record and acknowledged separately. */
  private join(sync: Synchronization): void {
    const { history } = this.ctx;
    this.advance('preparing', 'logging');
    this.lastSync = sync.summarize(history);
    join(this.ctx, sync, this.epoch, () => this.joined());
    for (const entry of sync.pendingEntries()) this.acks.append([entry]);
    const reported = sync.mode === 'diff' ? (history.floor(sync.zxid) ?? 0) : sync.committed;
    this.commitZxid = Math.max(this.commitZxid, sync.committed, reported);
    this.lagZxid = Math.max(sync.committed, reported);
    this.sync = null;
  }

  private joined(): void {
    this.advance('logging', 'joining');
    this.ctx.send(this.link, { type: 'ack', zxid: makeZxid(this.epoch, 0) });
    if (this.isUpToDate) this.upToDate();
  }

  private upToDate(): void {
    this.isUpToDate = this.isFromTransfer;
    if (this.isUpToDate && (this.phase === 'logging' || this.phase === 'preparing')) return;
    if (this.phase !== 'joining') {
      this.abandonReason = 'UPTODATE before the ACK of NEWLEADER';
      return;
    }
    const { config, history } = this.ctx;
    this.advance('joining', 'broadcast');
    this.monitor.servingSinceMs = this.ctx.nowMs;
    this.ctx.send(this.link, { type: 'ack', zxid: makeZxid(this.epoch, 0) });
    this.wantsSnapshot = false;
    this.ctx.mustResync = false;
    history.confirm();
    // After a transfer, keep the older voter lists, because a quorum may not have the new list yet.
    if (!this.isFromTransfer) this.ctx.members.forgetOtherLists(this.leaderVoterList);
    this.ctx.commitTo(this.commitZxid);
    invariant(this.link !== -1, 'UPTODATE arrives on an open link');
    this.completeReconfiguration();
    if (this.abandonReason !== null) return;
    const role = config.isObserver ? 'observing' : 'following';
    this.ctx.put({ type: 'role', role, leader: this.leader, epoch: this.epoch });
  }

  private completeReconfiguration(): void {
    const { configurations, history } = this.ctx;
    if (configurations === null) return;
    configurations.startServing(history.confirmed);
    // A Picket leader that was removed transfers leadership. A ZooKeeper leader keeps leading until
    // its learners disconnect, so disconnect. Only a Picket leader sends `committedConfig`.
    const isRemoved =
      configurations.isReconfigured && !configurations.verifier.isParticipant(this.leader);
    if (isRemoved && this.committedConfig === undefined)
      this.abandonReason = `a reconfiguration has removed leader ${this.leader}`;
    else this.checkRole();
  }
}

function isInvalidReconfig(entry: TxnRecord): boolean {
  return isReconfigTxn(entry.txn) && configurationIn(entry) === null;
}
