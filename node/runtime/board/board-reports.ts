/**
 * The exchange of board health within the ensemble. Each learner reports its board to the leader,
 * and the leader responds with its view of all boards, so that any server can be queried. Servers
 * without this extension, including ZooKeeper, receive none of these messages.
 *
 * Reports never affect what is committed. They affect who votes only through the reconfigurations
 * that automatic-voters.ts proposes.
 */

import type { PeerConfig, ServerSpec } from '../../config/peer-config.ts';
import type { BoardFacts } from '../../core/boards/board-facts.ts';
import { VOLATILE_VOTER_REASON } from '../../core/boards/board-format.ts';
import {
  type BoardHalt,
  type BoardReport,
  type BoardRole,
  type BoardSummary,
  type BoardView,
  type EnsembleView,
  type Health,
  hasDurableStorage,
  isServingRole,
} from '../../core/boards/board-report.ts';
import { type LinkProtection, pickLinkProtection } from '../../core/boards/cluster-tls.ts';
import { type Domains, sharedDomainCount } from '../../core/boards/domains.ts';
import {
  explainFailedDials,
  explainOtherVoters,
  type FailedDial,
  NO_VOTE_RISK,
} from '../../core/boards/failover-risks.ts';
import type { DataStatus, RestartOutcome, VoterStatus } from '../../core/boards/self-care.ts';
import type { ServerStats } from '../../core/boards/server-stats.ts';
import { isQuorumWithout, toleratedFailures } from '../../core/boards/spare.ts';
import type { CertificateExpiry } from '../../core/certificate-expiry.ts';
import type { Cancel, Clock } from '../../core/clock.ts';
import { type Notification, PeerState } from '../../core/zab/election/vote.ts';
import type { Input } from '../../core/zab/inputs.ts';
import type { LearnerHandler } from '../../core/zab/leader/learner-handler.ts';
import { clientAddressOf } from '../../core/zab/membership/client-address.ts';
import type { BoardsMessage, ZabMessage } from '../../core/zab/messages.ts';
import type { Role } from '../../core/zab/outputs.ts';
import type { ZabPeer } from '../../core/zab/peer.ts';
import { counterOf, epochOf, type Zxid } from '../../core/zxid.ts';
import type { DialCheck } from '../../net/peer/dial-check.ts';
import { HaltPermissions } from './halt-permissions.ts';
import type { ConnectedServer } from './member-timers.ts';
import type { RejoinWait } from './rejoin-backoff.ts';
import { type VoterParts, VoterReports } from './voter-reports.ts';

export interface LocalBoardState {
  readonly health: Health;
  readonly reason: string;
  /** Monotonic; null while the board is healthy. */
  readonly sinceMs: number | null;
  readonly celsius: number | null;
  /** The board requests the leader's permission to halt. Named after the wire field. */
  readonly asksToGo: boolean;
  readonly sensorProblem?: string;
}

export interface BoardReportsOptions {
  readonly config: Pick<
    PeerConfig,
    | 'sid'
    | 'servers'
    | 'isObserver'
    | 'clientPort'
    | 'domains'
    | 'clusterTls'
    | 'secureClientPort'
    | 'heartbeats'
  >;
  readonly zab: Pick<
    ZabPeer,
    | 'configurations'
    | 'verifier'
    | 'leading'
    | 'leaderSid'
    | 'isServing'
    | 'heartbeatTimeout'
    | 'describeCatchUp'
    | 'flushPendingSinceMs'
  >;
  /** The id of this incarnation. */
  readonly boot: string;
  readonly clock: Clock;
  readonly lastZxid: () => Zxid;
  /** Describes the disk that holds the journal. */
  readonly card: () => string;
  readonly volatileStorage?: string | undefined;
  readonly data?: () => DataStatus;
  readonly facts: () => BoardFacts;
  /** Whether all links to other servers are encrypted; undefined if there are none. */
  readonly isEncrypted: () => boolean | undefined;
  readonly certificates?: (() => readonly CertificateExpiry[]) | undefined;
  readonly stats?: (() => ServerStats) | undefined;
  readonly dialCheck?: () => DialCheck | undefined;
  readonly voters: VoterParts;
  readonly transferLeadership?: (reason: string) => void;
  readonly toLeader: (message: ZabMessage) => void;
  readonly send: (link: number, message: ZabMessage) => void;
  readonly onChange: (view: EnsembleView) => void;
}

const POLL_MS = 1000;
/** Interval for metrics such as the temperature. State changes are reported sooner. */
const REPORT_INTERVAL_MS = 5000;
/** Keeps timer jitter from delaying a report by a whole poll. */
const JITTER_MS = 100;
/** A server in the LOOKING state repeats its notification within this time. */
const LOOKING_TIMEOUT_MS = 10_000;
/** Long enough for a failed dial to be retried, so that an outdated result causes no transfer. */
const LOCKOUT_MS = 7000;
/** Delays the transfer from a damaged leader until the others have reported their own damage. */
const DAMAGE_MS = 5000;
/** A failed transfer is an election, which the damaged server may win again. */
const DAMAGE_RETRY_MS = 300_000;
/** The maximum assumed delay of a message. */
const MESSAGE_DELAY_MS_MAX = 1000;
/** A voter is reported once a write has waited this long for it. */
const STALL_MS = 5000;
/** Outlasts this board's own finding of slow flushes, if the disks were busy together. */
const SLOW_DISK_MEMORY_MS = 180_000;
/** Exceeds any count of shared failure domains, so that degraded boards rank last. */
const DEGRADED_PENALTY = 1000;

const HEALTHY: LocalBoardState = {
  health: 'sound',
  reason: '',
  sinceMs: null,
  celsius: null,
  asksToGo: false,
};

interface ReceivedReport {
  readonly link: number;
  readonly report: BoardReport;
  readonly atMs: number;
  /** Replication lag in transactions; null if unknown. */
  readonly behind: number | null;
}

interface HaltNotice {
  readonly reason: string;
  readonly atMs: number;
  /** As leader: the id of the connection to that server when the notice was recorded. */
  readonly link: number | undefined;
}

export class BoardReports {
  private readonly options: BoardReportsOptions;
  private localState = HEALTHY;
  /** Why this server has not joined yet; null once it has. */
  rejoinWait: RejoinWait | null = null;
  private reportedAtMs = Number.NEGATIVE_INFINITY;
  /** As leader: the last report of each learner in this epoch. */
  private readonly received = new Map<number, ReceivedReport>();
  /** Boards that have announced a halt, with their reasons. */
  private readonly haltNotices = new Map<number, HaltNotice>();
  /** Servers in an election or waiting for their board to recover, and when each was last seen. */
  private readonly looking = new Map<number, { readonly role: BoardRole; readonly atMs: number }>();
  /** When each other board was last seen online. */
  private readonly lastOnlineMs = new Map<number, number>();
  private readonly permissions: HaltPermissions;
  private readonly voters: VoterReports;
  /** As learner: the leader's latest message. */
  private leaderView: { readonly message: BoardsMessage; readonly atMs: number } | null = null;
  /** The id of each server's latest known incarnation. */
  private readonly latestIncarnations: Map<number, string>;
  private reportedState = '';
  /** Since when volatile storage has degraded this server. */
  private volatileSinceMs: number | null = null;
  /** As leader: since when it may be keeping a member out. */
  private lockoutSinceMs: number | null = null;
  /** While the data is damaged: the earliest time for a leadership transfer. */
  private damageTransferAtMs: number | null = null;
  /**
   * The last known secureClientPort of each server, so that `picket status` can find the other
   * servers while there is no leader.
   */
  private readonly securePorts = new Map<number, number>();
  /** This server's entry in the view if it is standalone, or a reconfiguration has removed it. */
  private readonly unlistedSelf: ServerSpec;
  private publishedState = '';
  private publishedMetrics = '';
  private cancel: Cancel | null = null;

  constructor(options: BoardReportsOptions) {
    this.options = options;
    this.permissions = new HaltPermissions(options.zab.verifier);
    this.voters = new VoterReports({
      ...options.voters,
      lastZxid: options.lastZxid,
      dialCheck: () => options.dialCheck?.(),
      connected: () => this.connectedServers(),
      onCommitted: () => this.refresh(),
    });
    const own = options.config.servers.find(({ sid }) => sid === options.config.sid);
    this.unlistedSelf =
      own === undefined ? standaloneServer(options.config) : { ...own, role: 'observer' };
    this.latestIncarnations = new Map([[options.config.sid, options.boot]]);
  }

  start(): void {
    this.poll();
  }

  stop(): void {
    this.cancel?.();
    this.voters.stop();
  }

  handleRoleChange(role: Role): void {
    this.received.clear();
    this.permissions.clear();
    this.voters.handleRoleChange();
    this.leaderView = null;
    this.reportedAtMs = Number.NEGATIVE_INFINITY;
    if (role !== 'looking') this.refresh();
  }

  /** Sets the local board's state. A change is reported immediately. */
  setLocalState(state: LocalBoardState): void {
    const isChanged = hasChanged(this.localState, state);
    this.localState = state;
    if (isChanged) this.reportedAtMs = Number.NEGATIVE_INFINITY;
    if (isChanged) this.refresh();
  }

  /** Sends the final report, with the reason for halting. */
  reportHalt(reason: string): void {
    const health = 'failed';
    this.setLocalState({ health, reason, sinceMs: this.nowMs, celsius: null, asksToGo: false });
  }

  /**
   * As leader: whether a healthy, synchronized voter could take over. A stalled disk would block
   * the transfer. With `needsFastDisk`, neither does a voter count whose disk was slow recently.
   */
  hasHealthyCandidate(needsFastDisk = false): boolean {
    const { config, zab } = this.options;
    const nowMs = this.options.voters.clock.nowMs();
    // While this disk is stalled, core/zab/leader/journal-stall.ts decides, on fresher evidence.
    if (needsFastDisk && this.stallRisks().length > 0) return false;
    const ready = this.learners()
      .filter((it) => it.isCounted && !it.isSlow(nowMs, needsFastDisk ? SLOW_DISK_MEMORY_MS : 0))
      .map(({ sid }) => sid);
    return (
      zab.verifier.containsQuorum(new Set(needsFastDisk ? ready : [config.sid, ...ready])) &&
      ready.some((sid) => zab.verifier.weightOf(sid) > 0 && this.isHealthy(sid))
    );
  }

  /** Ranks transfer candidates by health and shared failure domains; lower is better. */
  ranks(): ReadonlyMap<number, number> {
    const { servers, sid: ownSid } = this.options.config;
    const sids = servers.map((server) => server.sid);
    const ranks = new Map<number, number>();
    for (const { sid } of this.learners()) {
      const shared = sharedDomainCount(this.domains, sids, ownSid, sid);
      const flaws = Number(!this.isHealthy(sid)) + Number(this.hasDamage(sid));
      ranks.set(sid, shared + flaws * DEGRADED_PENALTY);
    }
    return ranks;
  }

  /** As leader: handles a learner's health report. */
  handleLearnerMessage(link: number, sid: number, message: ZabMessage): void {
    if (message.type !== 'board') return;
    const { report } = message;
    const behind = computeLag(this.options.lastZxid(), report.zxid);
    const previous = this.received.get(sid);
    this.received.set(sid, { link, report, atMs: this.nowMs, behind });
    // `picket members add` may be about to ask whether this server has the key.
    if (!this.options.zab.verifier.isParticipant(sid)) this.checkDials();
    this.recordHalt(sid, report);
    if (report.voting) this.voters.recordDomains(sid, report.voting.domains);
    for (const halt of report.ends) this.recordRelayedHalt(halt);
    this.permissions.handleRequest(sid, link, report, this.dependableVoters());
    const isChanged =
      previous?.link !== link || hasChanged(previous.report, report) || report.asksToGo;
    if (isChanged) this.reportedAtMs = Number.NEGATIVE_INFINITY;
    if (isChanged) this.refresh();
  }

  /** As learner: handles the leader's view of all boards. */
  handleLeaderMessage(message: BoardsMessage): void {
    this.leaderView = { message, atMs: this.nowMs };
    this.voters.handleSummary(message.voters);
    for (const board of message.news) {
      // A leader that missed an offline board's dying gasp reports no health for that board. In
      // that case, keep this server's own halt notice.
      if (isServingRole(board.role) || board.health !== null) this.recordHalt(board.sid, board);
      if (board.boot !== null && board.sid !== this.options.config.sid) {
        this.latestIncarnations.set(board.sid, board.boot);
      }
      const isOffline = board.role === 'offline';
      if (!isOffline || board.forMs !== null) {
        this.lastOnlineMs.set(board.sid, this.nowMs - (isOffline ? (board.forMs ?? 0) : 0));
      }
    }
    this.publishView();
  }

  /** Call before passing the input to the Zab state machine (`ZabPeer`). */
  handleInput(input: Input): void {
    if (input.type === 'notification') this.handleNotification(input.from, input.notification);
    else if (input.type === 'failStop') this.handleDyingGasp(input.sid, input.boot, input.reason);
  }

  /** Handles a dying gasp from incarnation `boot` of a server. */
  private handleDyingGasp(sid: number, boot: string, reason: string): void {
    const known = this.received.get(sid)?.report.boot;
    if (known !== undefined && known !== boot) return;
    this.haltNotices.set(sid, { reason, atMs: this.nowMs, link: this.linkOf(sid) });
    this.looking.delete(sid);
    this.reportedAtMs = Number.NEGATIVE_INFINITY;
    this.refresh();
  }

  /** As leader: records why a learner was rejected, until it joins. True if the reason is new. */
  recordRejection(sid: number, reason: string): boolean {
    if (this.haltNotices.get(sid)?.reason === reason) return false;
    this.haltNotices.set(sid, { reason, atMs: this.nowMs, link: undefined });
    this.looking.delete(sid);
    this.refresh();
    return true;
  }

  private handleNotification(sid: number, { state, electionEpoch }: Notification): void {
    if (state !== PeerState.looking) {
      // ZooKeeper repeats its last vote on each new connection, even if that election is long over.
      this.looking.delete(sid);
      return;
    }
    // Ignore a notification just after a dying gasp: it may have been sent before the gasp.
    const haltedMs = this.haltNotices.get(sid)?.atMs ?? Number.NEGATIVE_INFINITY;
    if (this.nowMs - haltedMs < MESSAGE_DELAY_MS_MAX) return;
    const role = electionEpoch === 0 ? 'waiting' : 'looking';
    this.looking.set(sid, { role, atMs: this.nowMs });
  }

  /** The id of each server's latest incarnation, needed to send a dying gasp on its behalf. */
  get incarnations(): ReadonlyMap<number, string> {
    return this.latestIncarnations;
  }

  /** Null if automatic voters are off, or no leader has reported on them. */
  get voterStatus(): VoterStatus | null {
    return this.voters.status;
  }

  get keyTestedSids(): readonly number[] | undefined {
    return this.testsKeys ? this.options.dialCheck?.()?.testedSids : undefined;
  }

  /** The failure domains in zoo.cfg and, with automatic voters, those that members report. */
  get domains(): Domains {
    return this.voters.domains;
  }

  view(): EnsembleView {
    const { config, zab } = this.options;
    const summaries = new Map(this.currentSummaries().map((board) => [board.sid, board]));
    const atMs = zab.leading === null ? (this.leaderView?.atMs ?? this.nowMs) : this.nowMs;
    const isListed = config.servers.some(({ sid }) => sid === config.sid);
    const servers = isListed ? config.servers : [...config.servers, this.unlistedSelf];
    return {
      askedSid: config.sid,
      leaderSid: zab.isServing ? zab.leaderSid : null,
      boards: servers.map((server) => this.buildBoardView(server, summaries.get(server.sid), atMs)),
      mayFail: this.failureTolerance(),
    };
  }

  /** The latest statistics of each online server that reports them, this one first. */
  serverStats(): Map<number, ServerStats> {
    const { config, zab } = this.options;
    const own = this.options.stats?.();
    const all = new Map(own === undefined ? [] : [[config.sid, own]]);
    for (const { sid, role, health, stats: relayed } of this.currentSummaries()) {
      if (all.has(sid) || !isServingRole(role) || health === null) continue;
      const received = this.received.get(sid);
      const stats = zab.leading === null ? relayed : received?.report.stats;
      const ageMs = this.nowMs - ((received ?? this.leaderView)?.atMs ?? this.nowMs);
      if (stats) all.set(sid, { ...stats, uptimeMs: Math.floor(stats.uptimeMs + ageMs) });
    }
    return all;
  }

  /** Records why a board failed, so that the reason can be shown after the board goes offline. */
  private recordHalt(
    sid: number,
    { health, reason }: Pick<BoardSummary, 'health' | 'reason'>,
  ): void {
    if (health !== 'failed') this.haltNotices.delete(sid);
    else if (!this.haltNotices.has(sid)) {
      this.haltNotices.set(sid, { reason, atMs: this.nowMs, link: this.linkOf(sid) });
      this.looking.delete(sid);
    }
  }

  /** As leader: records an offline board's dying gasp that another server received. */
  private recordRelayedHalt({ sid, reason, agoMs }: BoardHalt): void {
    const isOffline = sid !== this.options.config.sid && this.linkOf(sid) === undefined;
    if (!isOffline || this.haltNotices.has(sid)) return;
    this.haltNotices.set(sid, { reason, atMs: this.nowMs - agoMs, link: undefined });
  }

  private isHealthy(sid: number): boolean {
    const health = this.received.get(sid)?.report.health ?? 'sound';
    return health === 'sound' && !this.failoverRisks().has(sid) && !this.onRestart(sid);
  }

  private hasDamage(sid: number): boolean {
    return this.latestReport(sid)?.dataProblem !== undefined;
  }

  private onRestart(sid: number): RestartOutcome | undefined {
    const { config, data } = this.options;
    return (sid === config.sid ? data?.() : this.latestReport(sid))?.onRestart;
  }

  /** As leader: a learner's report on its current connection. */
  private latestReport(sid: number): BoardReport | undefined {
    const received = this.received.get(sid);
    return received?.link === this.linkOf(sid) ? received?.report : undefined;
  }

  private linkOf(sid: number): number | undefined {
    return this.learners().find((learner) => learner.sid === sid)?.link;
  }

  private get nowMs(): number {
    return this.options.clock.nowMs();
  }

  private poll(): void {
    this.checkDials();
    this.endLockout();
    this.checkStorage();
    const { isEncrypted, data } = this.options;
    const { state: dataState, reason, onRestart } = data?.() ?? {};
    this.transferIfDamaged(dataState === 'damaged');
    const links = `${isEncrypted()} ${this.failedDials.map(({ sid }) => sid)}`;
    const state = `${links} ${reason} ${onRestart} ${this.voters.reportFields.voting?.hasVote}`;
    if (state !== this.reportedState) this.reportedAtMs = Number.NEGATIVE_INFINITY;
    this.reportedState = state;
    this.refresh();
    this.cancel = this.options.clock.after(POLL_MS, () => this.poll(), 'coarse');
  }

  /**
   * Each voter tests the others. Only servers that report statistics are dialed: ZooKeeper and
   * early Picket versions do not answer the probe, and a ZooKeeper follower keeps its quorum port
   * closed.
   */
  private checkDials(): void {
    const { config, zab, dialCheck } = this.options;
    // Keep the results through an election.
    if (!zab.isServing || (this.leaderView === null && this.received.size === 0)) return;
    const online =
      this.leaderView?.message.news ??
      this.learners().flatMap(({ sid, link }) => {
        const received = this.received.get(sid);
        return received?.link === link ? received.report : [];
      });
    const servers = online
      .filter(({ sid, stats }) => sid !== config.sid && stats !== undefined)
      .map(({ sid, boot }) => ({ sid, boot, isVoter: zab.verifier.isParticipant(sid) }))
      .filter(({ isVoter }) => !config.isObserver && (isVoter || this.testsKeys));
    dialCheck?.()?.poll(servers, config.heartbeats.isAdaptive ? zab.heartbeatTimeout.timeoutMs : 0);
  }

  /** The leader also tests whether servers that may become voters accept its key. */
  private get testsKeys(): boolean {
    const { config, zab } = this.options;
    return zab.leading !== null && ['prefer', 'require'].includes(config.clusterTls);
  }

  /**
   * No member can join a leader that it cannot dial. While all have joined, that leader stays,
   * because as a follower it would lower the failure tolerance.
   */
  private endLockout(): void {
    const { config, zab, transferLeadership } = this.options;
    const risk = zab.leading === null ? undefined : this.linkRisks().get(config.sid);
    const isAbsent = ({ sid }: ServerSpec): boolean =>
      sid !== config.sid && !this.learners().some((it) => it.sid === sid);
    // A server that cannot dial the others could not follow them.
    if (risk === undefined || this.failedDials.length > 0 || !config.servers.some(isAbsent)) {
      this.lockoutSinceMs = null;
      return;
    }
    this.lockoutSinceMs ??= this.nowMs;
    if (this.nowMs - this.lockoutSinceMs < LOCKOUT_MS || !this.hasHealthyCandidate()) return;
    this.lockoutSinceMs = null;
    transferLeadership?.(risk);
  }

  /** A leader cannot be swapped for a standby, and its disk is likely to fail further. */
  private transferIfDamaged(isDamaged: boolean): void {
    this.damageTransferAtMs = isDamaged
      ? (this.damageTransferAtMs ?? this.nowMs + DAMAGE_MS)
      : null;
    if (this.damageTransferAtMs === null || this.nowMs < this.damageTransferAtMs) return;
    const { zab, transferLeadership } = this.options;
    const isBetter = ({ sid, isCounted }: LearnerHandler): boolean =>
      isCounted && zab.verifier.weightOf(sid) > 0 && this.isHealthy(sid) && !this.hasDamage(sid);
    if (!this.learners().some(isBetter) || !this.hasHealthyCandidate()) return;
    this.damageTransferAtMs = this.nowMs + DAMAGE_RETRY_MS;
    transferLeadership?.('its stored data is damaged');
  }

  private get failedDials(): readonly FailedDial[] {
    return this.options.dialCheck?.()?.failedDials ?? [];
  }

  /** As leader: the online voters that the next election cannot rely on, and why. */
  private failoverRisks(linkRisks = this.linkRisks()): ReadonlyMap<number, string> {
    return new Map([...this.stallRisks(), ...this.voterListRisks(), ...linkRisks]);
  }

  /** Such voters keep serving reads, so nothing else shows that writes may be waiting. */
  private stallRisks(): [number, string][] {
    const { config, zab, voters } = this.options;
    const nowMs = voters.clock.nowMs();
    const sids = this.learners()
      .filter((it) => it.isCounted && it.ackWaitMs(nowMs) >= STALL_MS)
      .map(({ sid }) => sid);
    const isStalled = nowMs - (zab.flushPendingSinceMs ?? nowMs) >= STALL_MS;
    if (isStalled && config.servers.length > 1) sids.push(config.sid);
    return sids.map((sid) => {
      const part = sid === config.sid ? 'disk' : 'disk or link';
      return [sid, `its ${part} is stalled; writes wait if the quorum needs it`];
    });
  }

  /** With `lostSid`, only the risks that matter if that server alone fails. */
  private voterListRisks(lostSid?: number): [number, string][] {
    const { config, zab } = this.options;
    // After a reconfiguration, all servers use the stored members.
    if (zab.configurations?.isReconfigured === true) return [];
    const learners = this.learners();
    const online = [config.sid, ...learners.map(({ sid }) => sid)];
    return learners.flatMap(({ sid, isObserver, voters }) => {
      const risk =
        !isObserver && voters && explainOtherVoters(zab.verifier, voters, online, lostSid);
      return risk ? [[sid, risk]] : [];
    });
  }

  private linkRisks(): ReadonlyMap<number, string> {
    const { config, zab } = this.options;
    const voters = this.learners().filter(
      (it) => !it.isObserver && zab.verifier.isParticipant(it.sid),
    );
    const dials = voters.map(({ sid, link }) => {
      const received = this.received.get(sid);
      return [sid, (received?.link === link && received.report.failedDials) || []] as const;
    });
    dials.push([config.sid, this.failedDials]);
    const risks = explainFailedDials(new Map(dials.sort(([a], [b]) => a - b)));
    for (const { sid, hasVote } of voters) if (!hasVote) risks.set(sid, NO_VOTE_RISK);
    return risks;
  }

  /** Sends a report if something changed or the last one is too old. */
  private refresh(): void {
    const { zab, toLeader, send } = this.options;
    this.voters.update();
    const isChanged = this.publishView();
    // Report a change immediately: learners find out about a missing board only from the leader.
    if (isChanged && zab.leading !== null) this.reportedAtMs = Number.NEGATIVE_INFINITY;
    if (!zab.isServing || this.nowMs - this.reportedAtMs < REPORT_INTERVAL_MS - JITTER_MS) return;
    this.reportedAtMs = this.nowMs;
    const allStats = this.serverStats();
    const withStats = <T extends { readonly sid: number }>(board: T): T => {
      const stats = allStats.get(board.sid);
      return stats === undefined ? board : { ...board, stats };
    };
    if (zab.leading === null) return toLeader({ type: 'board', report: withStats(this.report()) });
    const message: BoardsMessage = {
      type: 'boards',
      news: this.currentSummaries().map(withStats),
      mayFail: this.failureTolerance() ?? -1,
      mayGo: this.permissions.sids,
      ...this.voters.summaryFields,
    };
    const links = new Set(this.learners().map(({ link }) => link));
    for (const { link } of this.received.values()) if (links.has(link)) send(link, message);
  }

  /**
   * With automatic voters, a voter on volatile storage is degraded, unless no server has a disk.
   * Its own report says so, so that a leader of version 0.4.0 replaces it too.
   */
  private checkStorage(): void {
    const { config, volatileStorage, voters, zab } = this.options;
    if (volatileStorage === undefined || voters.config.voters.max === 0) return;
    const others =
      this.leaderView?.message.news ??
      this.learners().flatMap(({ sid }) => this.latestReport(sid) ?? []);
    const isDegraded = zab.isServing && !config.isObserver && others.some(hasDurableStorage);
    if (isDegraded === (this.volatileSinceMs !== null)) return;
    this.volatileSinceMs = isDegraded ? this.nowMs : null;
    this.reportedAtMs = Number.NEGATIVE_INFINITY;
  }

  private get boardState(): LocalBoardState {
    const { localState, volatileSinceMs: sinceMs } = this;
    if (sinceMs === null || localState.health !== 'sound') return localState;
    return { ...localState, health: 'degraded', reason: VOLATILE_VOTER_REASON, sinceMs };
  }

  private report(): BoardReport {
    const { config, boot, lastZxid, card, facts } = this.options;
    const { health, reason, sinceMs, celsius, asksToGo } = this.boardState;
    const forMs = sinceMs === null ? 0 : Math.max(0, this.nowMs - sinceMs);
    const board = { card: card(), facts: facts(), zxid: lastZxid(), asksToGo };
    const ends = Array.from(this.haltNotices, ([sid, halt]) => {
      return { sid, reason: halt.reason, agoMs: Math.max(0, this.nowMs - halt.atMs) };
    });
    return {
      sid: config.sid,
      boot,
      health,
      reason,
      forMs,
      celsius,
      ...board,
      ...this.linkProtection,
      ...this.voters.reportFields,
      ends,
    };
  }

  private get linkProtection(): LinkProtection {
    const { config, isEncrypted, certificates, volatileStorage } = this.options;
    const data = this.options.data?.();
    return pickLinkProtection({
      secureClientPort: config.secureClientPort,
      clusterTls: config.clusterTls,
      isEncrypted: isEncrypted(),
      certificates: certificates?.(),
      failedDials: this.failedDials,
      volatileStorage,
      dataProblem: data?.reason,
      onRestart: data?.onRestart,
      sensorProblem: this.localState.sensorProblem,
      catchUp: this.options.zab.describeCatchUp(config.sid),
    });
  }

  /** Returns the leader's view, or a learner's copy of it; empty without a leader. */
  private currentSummaries(): readonly BoardSummary[] {
    if (this.options.zab.leading === null) {
      const summaries = this.leaderView?.message.news ?? [];
      return summaries.map((board) =>
        this.haltNotices.has(board.sid)
          ? { ...board, ...this.summarizeMissing(board.sid, this.leaderView?.atMs) }
          : board,
      );
    }
    const learners = new Map(this.learners().map((learner) => [learner.sid, learner]));
    for (const { sid, link } of learners.values()) {
      // A new connection means that the server is back, so clear its halt notice. Do not wait for a
      // health report, because older versions may never send one.
      if (this.haltNotices.get(sid)?.link !== link) this.haltNotices.delete(sid);
    }
    const linkRisks = this.linkRisks();
    const risks = this.failoverRisks(linkRisks);
    return this.options.config.servers.map(({ sid }) => ({
      ...this.summarize(sid, learners.get(sid)),
      ...pickLinkProtection({ failoverRisk: risks.get(sid) }),
      boot: this.latestIncarnations.get(sid) ?? null,
      isSpare: this.isSpare(sid, linkRisks),
    }));
  }

  private isSpare(sid: number, linkRisks: ReadonlyMap<number, string>): boolean {
    const { config, zab } = this.options;
    const onRestart = this.onRestart(sid);
    if (onRestart === 'fails' || this.voters.isBecomingVoter(sid)) return false;
    let risks = linkRisks;
    // Voter lists matter only in an election, and differ during each rolling change of members.
    if (sid === config.sid) risks = new Map([...linkRisks, ...this.voterListRisks(sid)]);
    // Two undialable followers must not keep each other from being repaired.
    else if (linkRisks.has(sid)) risks = new Map();
    // Neither must two damaged servers: a running one counts in the quorum that grants a repair.
    const voters = onRestart ? this.onlineVoters(risks) : this.dependableVoters(risks);
    return isQuorumWithout(zab.verifier, voters, sid);
  }

  private summarize(sid: number, learner: LearnerHandler | undefined): ReportedSummary {
    if (sid === this.options.config.sid) return { ...this.ownSummary(), role: 'leading' };
    const isOnline = learner !== undefined && !this.haltNotices.has(sid);
    return isOnline ? this.summarizeLearner(learner) : this.summarizeMissing(sid);
  }

  private ownSummary(): Omit<ReportedSummary, 'role'> {
    const { sid, health, reason, forMs, celsius, card, facts } = this.report();
    return { sid, health, reason, forMs, celsius, card, facts, ...this.linkProtection, behind: 0 };
  }

  private summarizeLearner({
    sid,
    isObserver,
    link,
    ackedZxid,
    boot,
  }: LearnerHandler): ReportedSummary {
    this.lastOnlineMs.set(sid, this.nowMs);
    if (boot !== null) this.latestIncarnations.set(sid, boot);
    this.looking.delete(sid);
    const role: BoardRole = isObserver ? 'observing' : 'following';
    const received = this.received.get(sid);
    const acked = computeLag(this.options.lastZxid(), ackedZxid);
    if (received === undefined || received.link !== link) {
      const unknownFields = {
        health: null,
        reason: '',
        forMs: null,
        celsius: null,
        card: null,
        facts: {},
      };
      return { sid, role, ...unknownFields, behind: isObserver ? null : acked };
    }
    const { health, reason, forMs, celsius, card, facts } = received.report;
    const lags = [received.behind, isObserver ? null : acked].filter((count) => count !== null);
    const behind = lags.length === 0 ? null : Math.min(...lags);
    const state = { health, reason, forMs: forMs + this.nowMs - received.atMs };
    const protection = pickLinkProtection(received.report);
    return { sid, role, ...state, celsius, card, facts, ...protection, behind };
  }

  /** Summarizes an offline board. Durations are relative to `atMs`, the time of the view. */
  private summarizeMissing(sid: number, atMs = this.nowMs): ReportedSummary {
    const entry = this.haltNotices.get(sid);
    const catchUp = this.options.zab.describeCatchUp(sid);
    const lastOnlineMs = entry?.atMs ?? this.lastOnlineMs.get(sid);
    return {
      sid,
      ...(catchUp !== '' && { catchUp }),
      role: this.lookingRole(sid) ?? 'offline',
      health: entry === undefined ? null : 'failed',
      reason: entry?.reason ?? '',
      forMs: lastOnlineMs === undefined ? null : atMs - lastOnlineMs,
      celsius: null,
      card: null,
      facts: {},
      behind: null,
    };
  }

  private lookingRole(sid: number): BoardRole | null {
    // A server sends no votes while it catches up.
    const { leading } = this.options.zab;
    for (const it of leading?.learners ?? [])
      if (it.sid === sid && it.phase === 'syncing' && leading?.isResponsive(it)) return 'looking';
    const entry = this.looking.get(sid);
    return entry === undefined || this.nowMs - entry.atMs > LOOKING_TIMEOUT_MS ? null : entry.role;
  }

  private buildBoardView(
    server: ServerSpec,
    summary: BoardSummary | undefined,
    atMs: number,
  ): BoardView {
    const { config, clock } = this.options;
    const { sid, host, role: kind } = server;
    const secureClientPort = summary?.secureClientPort ?? this.securePorts.get(sid);
    if (secureClientPort !== undefined) this.securePorts.set(sid, secureClientPort);
    const clientHost = clientAddressOf(server, 0).host;
    const identity = {
      sid,
      host,
      ...(clientHost !== host && { clientHost }),
      clientPort: server.clientPort ?? null,
      ...pickLinkProtection({ secureClientPort, failoverRisk: summary?.failoverRisk }),
      isObserver: kind === 'observer',
    };
    const toWallClock = (forMs: number | null): number | null =>
      forMs === null ? null : Math.round(clock.wallMs() - (this.nowMs - atMs) - forMs);
    if (sid === config.sid) {
      const { health, reason, forMs, celsius, card, facts } = this.ownSummary();
      const { rejoinWait } = this;
      const isSpare = summary?.isSpare ?? null;
      const localView = {
        ...identity,
        celsius,
        card,
        facts,
        ...this.linkProtection,
        behind: summary?.behind ?? null,
        isSpare,
      };
      if (rejoinWait !== null) {
        const sinceMs = toWallClock(this.nowMs - rejoinWait.sinceMs);
        const { reason, rejoinsAtMs: rejoinMonotonicMs } = rejoinWait;
        const rejoinsAtMs =
          rejoinMonotonicMs === null
            ? null
            : Math.round(clock.wallMs() + rejoinMonotonicMs - this.nowMs);
        return { ...localView, role: 'waiting', health: 'failed', reason, sinceMs, rejoinsAtMs };
      }
      const sinceMs = health === 'sound' ? null : toWallClock(forMs);
      return { ...localView, role: this.ownRole, health, reason, sinceMs };
    }
    if (summary === undefined) {
      const { forMs, ...known } = this.summarizeMissing(sid, atMs);
      // Without a leader's report, nothing tells a serving server that another has joined since.
      const lastRole = this.lookingRole(sid);
      const role = lastRole === 'looking' && this.options.zab.isServing ? null : lastRole;
      return { ...identity, ...known, role, sinceMs: toWallClock(forMs), isSpare: null };
    }
    const { role, health, reason, forMs, celsius, card, facts, behind, isSpare } = summary;
    const sinceMs = health === 'sound' ? null : toWallClock(forMs);
    const state = { role, health, reason, sinceMs, celsius, card, facts };
    return { ...identity, ...state, ...pickLinkProtection(summary), behind, isSpare };
  }

  private get ownRole(): BoardRole {
    const { zab, config } = this.options;
    if (!zab.isServing) return 'looking';
    if (zab.leading !== null) return 'leading';
    return config.isObserver ? 'observing' : 'following';
  }

  /** Learners that are serving and have responded recently. */
  private learners(): LearnerHandler[] {
    const { leading } = this.options.zab;
    if (leading === null) return [];
    return [...leading.learners].filter(
      (learner) =>
        learner.phase === 'synced' && learner.isUpToDate && leading.isResponsive(learner),
    );
  }

  /**
   * Synchronized voters without a failover risk or permission to halt. This leader always counts:
   * while it lives, its followers need no new connection.
   */
  private onlineVoters(risks = this.failoverRisks()): Set<number> {
    const onlineVoters = new Set([this.options.config.sid]);
    for (const { sid, isCounted } of this.learners()) {
      if (isCounted && !this.permissions.has(sid) && !risks.has(sid)) onlineVoters.add(sid);
    }
    return onlineVoters;
  }

  /** The online voters that would also come back by themselves after a restart. */
  private dependableVoters(risks = this.failoverRisks()): Set<number> {
    return new Set([...this.onlineVoters(risks)].filter((sid) => !this.onRestart(sid)));
  }

  private connectedServers(): Map<number, ConnectedServer> {
    const risks = this.linkRisks();
    const servers = new Map<number, ConnectedServer>();
    const self = { sid: this.options.config.sid, link: -1, isCounted: true, voters: null };
    for (const { sid, link, isCounted, voters } of [self, ...this.learners()]) {
      if (this.haltNotices.get(sid)?.link === link || this.permissions.has(sid)) continue;
      const latest = sid === self.sid ? { link, report: this.report() } : this.received.get(sid);
      const report = latest?.link === link ? latest.report : undefined;
      const isHealthy =
        (report?.health ?? 'sound') === 'sound' && !report?.dataProblem && !risks.has(sid);
      servers.set(sid, { link, isCounted, voters, report, isHealthy });
    }
    return servers;
  }

  private failureTolerance(): number | null {
    const { zab } = this.options;
    if (!zab.isServing) return null;
    if (zab.leading === null) return this.leaderView?.message.mayFail ?? null;
    const tolerated = toleratedFailures(zab.verifier, this.dependableVoters());
    if (tolerated >= 0) return tolerated;
    // Voters with a failover risk or damage still keep the current quorum.
    return zab.verifier.containsQuorum(this.onlineVoters(new Map())) ? 0 : -1;
  }

  /** Calls `onChange` on any change. Returns true if more than this board's metrics changed. */
  private publishView(): boolean {
    const view = this.view();
    const { leaderSid, mayFail: tolerated, boards } = view;
    const states = boards.map((board) => {
      const { sid, host, role, health, reason, isSpare, isEncrypted, failoverRisk } = board;
      return [
        sid,
        host,
        role,
        health,
        reason,
        isSpare,
        isEncrypted,
        failoverRisk,
        board.dataProblem,
        board.onRestart,
        board.sensorProblem,
        board.catchUp,
      ];
    });
    // A quick restart may change nothing but the incarnation, which the host agent must learn.
    const publishedState = JSON.stringify([
      leaderSid,
      tolerated,
      states,
      this.options.config.servers.length,
      [...this.latestIncarnations],
      this.voters.statusKey,
    ]);
    // The MQTT broker retains this board's metrics, so they must be republished when they change.
    const celsius = Math.round(this.localState.celsius ?? Number.NaN);
    const metrics = `${celsius} ${this.options.card()} ${this.rejoinWait?.rejoinsAtMs}`;
    const isChanged = publishedState !== this.publishedState;
    if (!isChanged && metrics === this.publishedMetrics) return false;
    this.publishedState = publishedState;
    this.publishedMetrics = metrics;
    this.options.onChange(view);
    return isChanged;
  }
}

/** The leader's report on a board, without the fields derived from other state. */
type ReportedSummary = Omit<BoardSummary, 'boot' | 'isSpare'>;

type HealthState = Pick<LocalBoardState, 'health' | 'reason' | 'asksToGo'>;

function hasChanged(previous: HealthState, current: HealthState): boolean {
  const { health, reason, asksToGo } = current;
  return previous.health !== health || previous.reason !== reason || previous.asksToGo !== asksToGo;
}

/** How many transactions a tree lags; null across epochs, whose counters are not comparable. */
function computeLag(last: Zxid, zxid: Zxid): number | null {
  if (zxid >= last) return 0;
  return epochOf(zxid) === epochOf(last) ? counterOf(last) - counterOf(zxid) : null;
}

function standaloneServer({ sid, clientPort }: BoardReportsOptions['config']): ServerSpec {
  return {
    sid,
    host: 'localhost',
    quorumPort: 0,
    electionPort: 0,
    role: 'participant',
    clientPort,
  };
}
