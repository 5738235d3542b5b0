/**
 * The exchange of board health within the ensemble. Each learner reports its board to the leader,
 * and the leader responds with its view of all boards, so that any server can be queried. Servers
 * without this extension, including ZooKeeper, receive none of these messages.
 *
 * Reports never affect what is committed. They affect who votes only through the reconfigurations
 * that automatic-voters.ts proposes.
 */

import { type EnsembleView, isServingRole } from '../../../core/boards/board-report.ts';
import type { Domains } from '../../../core/boards/domains.ts';
import type { VoterStatus } from '../../../core/boards/self-care.ts';
import type { ServerStats } from '../../../core/boards/server-stats.ts';
import type { Cancel } from '../../../core/clock.ts';
import type { Input } from '../../../core/zab/inputs.ts';
import type { BoardsMessage, ZabMessage } from '../../../core/zab/messages.ts';
import { observerSlowdown } from '../../../core/zab/observers.ts';
import type { Role } from '../../../core/zab/outputs.ts';
import { AddressRecord } from './address-record.ts';
import { BoardSummaries, computeLag } from './board-summaries.ts';
import { BoardViews } from './board-views.ts';
import { DamageTransfer } from './damage-transfer.ts';
import { DiskLimit } from './disk-limit.ts';
import { HaltPermissions } from './halt-permissions.ts';
import { KnownBoards } from './known-boards.ts';
import { type LocalBoardState, LocalReport } from './local-report.ts';
import { Lockout } from './lockout.ts';
import type { ConnectedServer } from './member-timers.ts';
import { PreferredLeader } from './preferred-leader.ts';
import type { RejoinWait } from './rejoin-backoff.ts';
import type { BoardReportsOptions } from './report-options.ts';
import { isReportDue, ViewSchedule } from './report-schedule.ts';
import { VoterReports } from './voter-reports.ts';
import { VoterRisks } from './voter-risks.ts';

export const POLL_MS = 1000;

export class BoardReports {
  readonly addresses: AddressRecord;
  readonly diskLimit: DiskLimit;
  private readonly options: BoardReportsOptions;
  private readonly permissions: HaltPermissions;
  private readonly voters: VoterReports;
  private readonly known: KnownBoards;
  private readonly preferred: PreferredLeader;
  private readonly local: LocalReport;
  private readonly risks: VoterRisks;
  private readonly lockout: Lockout;
  private readonly damage: DamageTransfer;
  private readonly summaries: BoardSummaries;
  private readonly views: BoardViews;
  private schedule = new ViewSchedule(0);
  /** As learner: when this server last reported. */
  private reportedAtMs = Number.NEGATIVE_INFINITY;
  private reportedState = '';
  private cancel: Cancel | null = null;

  constructor(options: BoardReportsOptions) {
    this.options = options;
    this.permissions = new HaltPermissions(options.zab.verifier);
    this.voters = new VoterReports({
      ...options.voters,
      lastZxid: options.lastZxid,
      dialCheck: () => options.dialCheck?.(),
      connected: () => this.connectedServers(),
      isInDoubt: (sid) => this.known.isInDoubt(sid),
      onCommitted: () => this.refresh(),
    });
    this.known = new KnownBoards(options);
    this.diskLimit = new DiskLimit(options, this.known);
    this.addresses = new AddressRecord(options.addresses, (sid) => this.known.linkOf(sid));
    this.preferred = new PreferredLeader(options, this.known, (sid) => this.risks.isHealthy(sid));
    this.local = new LocalReport(options, this.known, this.voters, this.preferred);
    this.risks = new VoterRisks(options, this.known, this.voters, this.permissions, this.preferred);
    this.lockout = new Lockout(options, this.known, this.risks);
    this.damage = new DamageTransfer(options, this.known, this.risks);
    this.summaries = new BoardSummaries(options, this.known, this.local, this.risks);
    this.views = new BoardViews(
      options,
      this.known,
      this.local,
      this.risks,
      this.summaries,
      this.voters,
    );
  }

  start(): void {
    this.poll();
  }

  stop(): void {
    this.cancel?.();
    this.voters.stop();
  }

  handleRoleChange(role: Role): void {
    this.known.received.clear();
    this.permissions.clear();
    this.voters.handleRoleChange();
    this.addresses.handleRoleChange();
    this.known.leaderView = null;
    this.schedule = new ViewSchedule(this.known.nowMs);
    this.markChanged();
    if (role !== 'looking') this.refresh();
  }

  /** Sets the local board's state. A change is reported immediately. */
  setLocalState(state: LocalBoardState): void {
    const isChanged = hasChanged(this.local.localState, state);
    this.local.localState = state;
    if (isChanged) this.markChanged();
    if (isChanged) this.refresh();
  }

  /** Reports a change of this disk's limit or pace immediately, because a burst may be under way. */
  reportDiskLimit(): void {
    if (this.diskLimit.hasOwnChanged) this.refresh();
  }

  /** Sends the final report, with the reason for halting. */
  reportHalt(reason: string, faultSignal: LocalBoardState['faultSignal']): void {
    const health = 'failed';
    this.setLocalState({
      health,
      reason,
      faultSignal,
      sinceMs: this.known.nowMs,
      celsius: null,
      asksToGo: false,
    });
  }

  /** As leader: handles a learner's health report. */
  handleLearnerMessage(link: number, sid: number, message: ZabMessage): void {
    if (message.type !== 'board') return;
    const { report } = message;
    const behind = computeLag(this.options.lastZxid(), report.zxid);
    const previous = this.known.received.get(sid);
    this.known.received.set(sid, { link, report, atMs: this.known.nowMs, behind });
    // `picket members add` may be about to ask whether this server has the key.
    if (!this.options.zab.verifier.isParticipant(sid)) this.lockout.checkDials();
    this.known.recordHalt(sid, report);
    this.diskLimit.record(sid, report);
    this.addresses.handleReport(sid, link, report.access);
    if (report.voting) this.voters.recordDomains(sid, report.voting.domains);
    for (const halt of report.ends) this.known.recordRelayedHalt(halt);
    this.permissions.handleRequest(sid, link, report, this.risks.dependableVoters());
    const isChanged =
      previous?.link !== link ||
      hasChanged(previous.report, report) ||
      previous.report.diskLimitBytes !== report.diskLimitBytes ||
      report.asksToGo;
    if (isChanged) this.markChanged();
    if (isChanged) this.refresh();
    else if (previous.report.diskPace !== report.diskPace) this.diskLimit.update();
    this.preferred.handleReport();
  }

  /** As learner: handles the leader's view of all boards. */
  handleLeaderMessage(message: BoardsMessage): void {
    this.known.leaderView = { message, atMs: this.known.nowMs };
    this.voters.handleSummary(message.voters);
    for (const board of message.news) {
      if (board.health !== null) this.diskLimit.record(board.sid, board);
      // A leader that missed an offline board's dying gasp reports no health for that board. In
      // that case, keep this server's own halt notice.
      if (isServingRole(board.role) || board.health !== null)
        this.known.recordHalt(board.sid, board);
      if (board.boot !== null && board.sid !== this.options.config.sid) {
        this.known.latestIncarnations.set(board.sid, board.boot);
      }
      const isOffline = board.role === 'offline';
      if (!isOffline || board.forMs !== null) {
        this.known.lastOnlineMs.set(
          board.sid,
          this.known.nowMs - (isOffline ? (board.forMs ?? 0) : 0),
        );
      }
    }
    this.views.publishView();
    if (message.dialRound !== undefined) this.lockout.checkDials();
    this.preferred.handleSummary(message, () => {
      this.markChanged();
      this.refresh();
    });
  }

  /** Call before passing the input to the Zab state machine (`ZabPeer`). */
  handleInput(input: Input): void {
    if (input.type === 'notification')
      this.known.handleNotification(input.from, input.notification);
    else if (input.type === 'failStop') this.handleDyingGasp(input.sid, input.boot, input.reason);
  }

  /** As leader: records why a learner was rejected, until it joins. True if the reason is new. */
  recordRejection(sid: number, reason: string): boolean {
    if (this.known.haltNotices.get(sid)?.reason === reason) return false;
    this.known.haltNotices.set(sid, { reason, atMs: this.known.nowMs, link: undefined });
    this.known.looking.delete(sid);
    this.refresh();
    return true;
  }

  /** The id of each server's latest incarnation, needed to send a dying gasp on its behalf. */
  get incarnations(): ReadonlyMap<number, string> {
    return this.known.latestIncarnations;
  }

  /** Null if automatic voters are off, or no leader has reported on them. */
  get voterStatus(): VoterStatus | null {
    return this.voters.status;
  }

  get keyTestedSids(): readonly number[] | undefined {
    return this.lockout.testsKeys ? this.options.dialCheck?.()?.testedSids : undefined;
  }

  /** The failure domains in zoo.cfg and, with automatic voters, those that members report. */
  get domains(): Domains {
    return this.voters.domains;
  }

  /** Why this server has not joined yet; null once it has. */
  set rejoinWait(wait: RejoinWait | null) {
    this.local.rejoinWait = wait;
  }

  hasHealthyCandidate(needsFastDisk = false): boolean {
    return this.risks.hasHealthyCandidate(needsFastDisk);
  }

  ranks(): ReadonlyMap<number, number> {
    return this.risks.ranks();
  }

  view(): EnsembleView {
    return this.views.view();
  }

  /** For frequent callers. */
  get publishedView(): EnsembleView {
    return this.views.published ?? this.view();
  }

  serverStats(): Map<number, ServerStats> {
    return this.summaries.serverStats();
  }

  /** Handles a dying gasp from incarnation `boot` of a server. */
  private handleDyingGasp(sid: number, boot: string, reason: string): void {
    const known = this.known.received.get(sid)?.report.boot;
    if (known !== undefined && known !== boot) return;
    // A gasp names no signal, but the final report may have arrived first.
    const reported = this.known.haltNotices.get(sid);
    this.known.haltNotices.set(sid, {
      reason,
      faultSignal: reported?.reason === reason ? reported.faultSignal : undefined,
      atMs: this.known.nowMs,
      link: this.known.linkOf(sid),
    });
    this.known.looking.delete(sid);
    this.markChanged();
    this.refresh();
  }

  private poll(): void {
    this.lockout.checkDials();
    this.lockout.endLockout();
    this.known.renewLastOnline();
    if (this.addresses.poll()) this.reportedAtMs = Number.NEGATIVE_INFINITY;
    if (this.local.checkStorage()) this.markChanged();
    const { isEncrypted, data } = this.options;
    const { state: dataState, reason, onRestart } = data?.() ?? {};
    this.damage.transferIfDamaged(dataState === 'damaged');
    this.preferred.poll(() => this.local.report());
    const links = `${isEncrypted()} ${this.known.failedDials.map(({ sid }) => sid)}`;
    const { voting } = this.voters.reportFields;
    const { volunteersFor } = this.preferred.reportFields;
    const preference = `${volunteersFor} ${this.preferred.summaryFields.dialRound}`;
    const state = `${links} ${reason} ${onRestart} ${voting?.hasVote} ${preference}`;
    if (state !== this.reportedState) this.markChanged();
    this.reportedState = state;
    this.refresh();
    this.cancel = this.options.clock.after(POLL_MS, () => this.poll(), 'coarse');
  }

  /** Sends a report if something changed or the last one is too old. */
  private refresh(): void {
    const { zab, toLeader, send } = this.options;
    this.voters.update();
    if (this.diskLimit.hasOwnChanged) this.markChanged();
    this.diskLimit.update();
    const isChanged = this.views.publishView();
    // Report a change immediately: learners find out about a missing board only from the leader.
    if (isChanged && zab.leading !== null) this.markChanged();
    if (!zab.isServing) return;
    const { nowMs } = this.known;
    const slowdown = observerSlowdown(zab.verifier);
    const receivers = this.known.learners().filter((learner) => {
      const { link, report } = this.known.received.get(learner.sid) ?? {};
      const awaitsAnswer = report?.asksToGo === true;
      return link === learner.link && this.schedule.take(learner, nowMs, slowdown, awaitsAnswer);
    });
    const isDue = zab.leading === null && isReportDue(nowMs - this.reportedAtMs, zab.neverVotes);
    if (!isDue && receivers.length === 0) return;
    this.reportedAtMs = nowMs;
    const allStats = this.summaries.serverStats();
    const withStats = <T extends { readonly sid: number }>(board: T): T => {
      const stats = allStats.get(board.sid);
      return stats === undefined ? board : { ...board, stats };
    };
    if (zab.leading === null) {
      const report = { ...this.local.report(), access: this.addresses.own };
      return toLeader({ type: 'board', report: withStats(report) });
    }
    const message: BoardsMessage = {
      type: 'boards',
      news: this.summaries.currentSummaries().map(withStats),
      mayFail: this.risks.failureTolerance() ?? -1,
      mayGo: this.permissions.sids,
      ...this.voters.summaryFields,
      ...this.preferred.summaryFields,
    };
    for (const { link } of receivers) send(link, message);
  }

  private markChanged(): void {
    this.reportedAtMs = Number.NEGATIVE_INFINITY;
    this.schedule.onChange();
  }

  private connectedServers(): Map<number, ConnectedServer> {
    const risks = this.risks.linkRisks();
    const servers = new Map<number, ConnectedServer>();
    const self = { sid: this.options.config.sid, link: -1, isCounted: true, voters: null };
    for (const { sid, link, isCounted, voters } of [self, ...this.known.learners()]) {
      if (this.known.haltNotices.get(sid)?.link === link || this.permissions.has(sid)) continue;
      const latest =
        sid === self.sid ? { link, report: this.local.report() } : this.known.received.get(sid);
      const report = latest?.link === link ? latest.report : undefined;
      const isHealthy =
        (report?.health ?? 'sound') === 'sound' &&
        !report?.dataProblem &&
        !report?.catchUp &&
        !risks.has(sid);
      servers.set(sid, { link, isCounted, voters, report, isHealthy });
    }
    return servers;
  }
}

type HealthState = Pick<LocalBoardState, 'health' | 'reason' | 'asksToGo'>;

function hasChanged(previous: HealthState, current: HealthState): boolean {
  const { health, reason, asksToGo } = current;
  return previous.health !== health || previous.reason !== reason || previous.asksToGo !== asksToGo;
}
