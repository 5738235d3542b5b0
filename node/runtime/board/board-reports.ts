/**
 * The exchange of board health within the ensemble. Each learner reports its board to the leader,
 * and the leader responds with its view of all boards, so that any server can be queried. Servers
 * without this extension, including ZooKeeper, receive none of these messages.
 *
 * Nothing here may affect who votes or what is committed.
 */
import type { PeerConfig, ServerSpec } from '../../config/peer-config.ts';
import type { BoardFacts } from '../../core/boards/board-facts.ts';
import type {
  BoardHalt,
  BoardReport,
  BoardRole,
  BoardSummary,
  BoardView,
  EnsembleView,
  Health,
} from '../../core/boards/board-report.ts';
import { sharedDomainCount } from '../../core/boards/domains.ts';
import { isQuorumWithout, mayFail } from '../../core/boards/spare.ts';
import type { Cancel, Clock } from '../../core/clock.ts';
import { type Notification, PeerState } from '../../core/zab/election/vote.ts';
import type { Input } from '../../core/zab/inputs.ts';
import type { LearnerHandler } from '../../core/zab/leader/learner-handler.ts';
import type { BoardsMessage, ZabMessage } from '../../core/zab/messages.ts';
import type { Role } from '../../core/zab/outputs.ts';
import type { ZabPeer } from '../../core/zab/peer.ts';
import { counterOf, epochOf, type Zxid } from '../../core/zxid.ts';
import { HaltPermissions } from './halt-permissions.ts';
import type { RejoinWait } from './rejoin-backoff.ts';

export interface LocalBoardState {
  readonly health: Health;
  readonly reason: string;
  /** Monotonic; null while the board is healthy. */
  readonly sinceMs: number | null;
  readonly celsius: number | null;
  /** The board requests permission to halt. */
  readonly asksToGo: boolean;
}

export interface BoardReportsOptions {
  readonly config: Pick<PeerConfig, 'sid' | 'servers' | 'isObserver' | 'clientPort' | 'domains'>;
  readonly zab: Pick<ZabPeer, 'verifier' | 'leading' | 'leaderSid' | 'isServing'>;
  /** The id of this incarnation. */
  readonly boot: string;
  readonly clock: Clock;
  readonly lastZxid: () => Zxid;
  /** Describes the journal's disk. */
  readonly card: () => string;
  readonly facts: () => BoardFacts;
  readonly toLeader: (message: ZabMessage) => void;
  readonly send: (link: number, message: ZabMessage) => void;
  readonly onChange: (view: EnsembleView) => void;
}

const POLL_MS = 1000;
/** Interval for metrics such as the temperature. State changes are reported sooner. */
const REPORT_INTERVAL_MS = 5000;
/** A server in the LOOKING state repeats its notification within this time. */
const LOOKING_MS = 10_000;
const ONLINE_ROLES: ReadonlySet<BoardRole> = new Set(['leading', 'following', 'observing']);
/** The maximum assumed delay of a message. */
const LATE_MS = 1000;
/** Exceeds any count of shared domains: a degraded board leads only if all are degraded. */
const DEGRADED_RANK = 1000;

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
  readonly behind: number | null;
}

interface HaltNotice {
  readonly reason: string;
  readonly atMs: number;
  /** As leader: the board's link when the notice was recorded. */
  readonly link: number | undefined;
}

export class BoardReports {
  private readonly options: BoardReportsOptions;
  private own = HEALTHY;
  /** Why this server has not joined yet; null once it has. */
  waitsFor: RejoinWait | null = null;
  private reportedAtMs = Number.NEGATIVE_INFINITY;
  /** As leader: the last report of each learner in this epoch. */
  private readonly received = new Map<number, ReceivedReport>();
  /** Boards that have announced a halt, with their reasons. */
  private readonly haltNotices = new Map<number, HaltNotice>();
  /** Servers that are electing a leader or waiting, and the time of their last notification. */
  private readonly looking = new Map<number, { readonly role: BoardRole; readonly atMs: number }>();
  /** When each other board was last seen online. */
  private readonly leftAtMs = new Map<number, number>();
  private readonly permissions: HaltPermissions;
  /** As learner: the leader's latest message. */
  private news: { readonly message: BoardsMessage; readonly atMs: number } | null = null;
  /** The id of each server's latest known incarnation. */
  private readonly latestIncarnations: Map<number, string>;
  private shown = '';
  private shownFigures = '';
  private cancel: Cancel | null = null;

  constructor(options: BoardReportsOptions) {
    this.options = options;
    this.permissions = new HaltPermissions(options.zab.verifier);
    this.latestIncarnations = new Map([[options.config.sid, options.boot]]);
  }

  start(): void {
    this.poll();
  }

  stop(): void {
    this.cancel?.();
  }

  entered(role: Role): void {
    this.received.clear();
    this.permissions.clear();
    this.news = null;
    this.reportedAtMs = Number.NEGATIVE_INFINITY;
    if (role !== 'looking') this.refresh();
  }

  /** Sets the local board's state. A change is reported immediately. */
  setLocalState(own: LocalBoardState): void {
    const isChanged = isChange(this.own, own);
    this.own = own;
    if (isChanged) this.reportedAtMs = Number.NEGATIVE_INFINITY;
    if (isChanged) this.refresh();
  }

  /** Sends the final report, with the reason for halting. */
  reportHalt(reason: string): void {
    const health = 'failed';
    this.setLocalState({ health, reason, sinceMs: this.nowMs, celsius: null, asksToGo: false });
  }

  /** As leader: whether a healthy, synchronized voter could take over. */
  isAnyBetter(): boolean {
    const { verifier } = this.options.zab;
    return this.learners().some(
      ({ sid, isCounted }) => isCounted && verifier.weightOf(sid) > 0 && this.isHealthy(sid),
    );
  }

  /** Ranks the candidates for a leadership transfer; lower is better. */
  ranks(): ReadonlyMap<number, number> {
    const { domains, servers, sid: ownSid } = this.options.config;
    const sids = servers.map((server) => server.sid);
    const ranks = new Map<number, number>();
    for (const { sid } of this.learners()) {
      const shared = sharedDomainCount(domains, sids, ownSid, sid);
      ranks.set(sid, shared + (this.isHealthy(sid) ? 0 : DEGRADED_RANK));
    }
    return ranks;
  }

  /** As leader: handles a learner's health report. */
  fromLearner(link: number, sid: number, message: ZabMessage): void {
    if (message.type !== 'board') return;
    const { report } = message;
    const behind = lag(this.options.lastZxid(), report.zxid);
    const before = this.received.get(sid);
    this.received.set(sid, { link, report, atMs: this.nowMs, behind });
    this.recordHalt(sid, report);
    for (const end of report.ends) this.adoptHalt(end);
    this.permissions.handleRequest(sid, link, report.asksToGo, this.present());
    const isChanged = before?.link !== link || isChange(before.report, report) || report.asksToGo;
    if (isChanged) this.reportedAtMs = Number.NEGATIVE_INFINITY;
    if (isChanged) this.refresh();
  }

  /** As learner: handles the leader's view of all boards. */
  fromLeader(message: BoardsMessage): void {
    this.news = { message, atMs: this.nowMs };
    for (const board of message.news) {
      // A leader that missed the board's dying gasp reports no health for it.
      if (ONLINE_ROLES.has(board.role) || board.health !== null) this.recordHalt(board.sid, board);
      if (board.boot !== null && board.sid !== this.options.config.sid) {
        this.latestIncarnations.set(board.sid, board.boot);
      }
      const isOffline = board.role === 'offline';
      if (!isOffline || board.forMs !== null) {
        this.leftAtMs.set(board.sid, this.nowMs - (isOffline ? (board.forMs ?? 0) : 0));
      }
    }
    this.show();
  }

  /** Call before passing the input to the core. */
  handleInput(input: Input): void {
    if (input.type === 'notification') this.notified(input.from, input.notification);
    else if (input.type === 'failStop') this.announced(input.sid, input.boot, input.reason);
  }

  /** Handles a dying gasp from incarnation `boot` of a server. */
  private announced(sid: number, boot: string, reason: string): void {
    const known = this.received.get(sid)?.report.boot;
    if (known !== undefined && known !== boot) return;
    this.haltNotices.set(sid, { reason, atMs: this.nowMs, link: this.linkOf(sid) });
    this.looking.delete(sid);
    this.reportedAtMs = Number.NEGATIVE_INFINITY;
    this.refresh();
  }

  /** As leader: the reason is reported until the server joins. Returns whether it is new. */
  refused(sid: number, reason: string): boolean {
    if (this.haltNotices.get(sid)?.reason === reason) return false;
    this.haltNotices.set(sid, { reason, atMs: this.nowMs, link: undefined });
    this.looking.delete(sid);
    this.refresh();
    return true;
  }

  private notified(sid: number, { state, electionEpoch }: Notification): void {
    if (state !== PeerState.looking) return;
    // A notification sent before the dying gasp may arrive after it.
    const endedMs = this.haltNotices.get(sid)?.atMs ?? Number.NEGATIVE_INFINITY;
    if (this.nowMs - endedMs < LATE_MS) return;
    const role = electionEpoch === 0 ? 'waiting' : 'looking';
    this.looking.set(sid, { role, atMs: this.nowMs });
  }

  /** The id of each server's latest incarnation, needed to send a dying gasp on its behalf. */
  get incarnations(): ReadonlyMap<number, string> {
    return this.latestIncarnations;
  }

  view(): EnsembleView {
    const { config, zab } = this.options;
    const news = new Map(this.currentSummaries().map((board) => [board.sid, board]));
    const atMs = zab.leading === null ? (this.news?.atMs ?? this.nowMs) : this.nowMs;
    const servers = config.servers.length > 0 ? config.servers : [standalone(config)];
    return {
      askedSid: config.sid,
      leaderSid: zab.isServing ? zab.leaderSid : null,
      boards: servers.map((server) => this.viewOf(server, news.get(server.sid), atMs)),
      mayFail: this.mayFailNow(),
    };
  }

  /** Keeps an unhealthy board's reason, so that it can be shown after the board goes offline. */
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
  private adoptHalt({ sid, reason, agoMs }: BoardHalt): void {
    const isOffline = sid !== this.options.config.sid && this.linkOf(sid) === undefined;
    if (!isOffline || this.haltNotices.has(sid)) return;
    this.haltNotices.set(sid, { reason, atMs: this.nowMs - agoMs, link: undefined });
  }

  private isHealthy(sid: number): boolean {
    return (this.received.get(sid)?.report.health ?? 'sound') === 'sound';
  }

  private linkOf(sid: number): number | undefined {
    return this.learners().find((learner) => learner.sid === sid)?.link;
  }

  private get nowMs(): number {
    return this.options.clock.nowMs();
  }

  private poll(): void {
    this.refresh();
    this.cancel = this.options.clock.after(POLL_MS, () => this.poll());
  }

  /** Sends a report if something changed or the last one is too old. */
  private refresh(): void {
    const { zab, toLeader, send } = this.options;
    const isChanged = this.show();
    // Only the leader can notify the learners that a board is missing.
    if (isChanged && zab.leading !== null) this.reportedAtMs = Number.NEGATIVE_INFINITY;
    if (!zab.isServing || this.nowMs - this.reportedAtMs < REPORT_INTERVAL_MS) return;
    this.reportedAtMs = this.nowMs;
    if (zab.leading === null) return toLeader({ type: 'board', report: this.report() });
    const message: BoardsMessage = {
      type: 'boards',
      news: this.currentSummaries(),
      mayFail: this.mayFailNow() ?? -1,
      mayGo: this.permissions.sids,
    };
    const links = new Set(this.learners().map(({ link }) => link));
    for (const { link } of this.received.values()) if (links.has(link)) send(link, message);
  }

  private report(): BoardReport {
    const { config, boot, lastZxid, card, facts } = this.options;
    const { health, reason, sinceMs, celsius, asksToGo } = this.own;
    const forMs = sinceMs === null ? 0 : Math.max(0, this.nowMs - sinceMs);
    const board = { card: card(), facts: facts(), zxid: lastZxid(), asksToGo };
    const ends = Array.from(this.haltNotices, ([sid, end]) => {
      return { sid, reason: end.reason, agoMs: Math.max(0, this.nowMs - end.atMs) };
    });
    return { sid: config.sid, boot, health, reason, forMs, celsius, ...board, ends };
  }

  /** Returns the leader's view, or a learner's copy of it; empty without a leader. */
  private currentSummaries(): readonly BoardSummary[] {
    if (this.options.zab.leading === null) {
      const news = this.news?.message.news ?? [];
      return news.map((board) =>
        this.haltNotices.has(board.sid)
          ? { ...board, ...this.summaryOfMissing(board.sid, this.news?.atMs) }
          : board,
      );
    }
    const learners = new Map(this.learners().map((learner) => [learner.sid, learner]));
    for (const { sid, link } of learners.values()) {
      // The server has reconnected since it halted. Other versions may never send a health report.
      if (this.haltNotices.get(sid)?.link !== link) this.haltNotices.delete(sid);
    }
    const present = this.present();
    return this.options.config.servers.map(({ sid }) => ({
      ...this.summaryOf(sid, learners.get(sid)),
      boot: this.latestIncarnations.get(sid) ?? null,
      isSpare: isQuorumWithout(this.options.zab.verifier, present, sid),
    }));
  }

  private summaryOf(sid: number, learner: LearnerHandler | undefined): ReportedSummary {
    if (sid === this.options.config.sid) return { ...this.ownSummary(), role: 'leading' };
    const isOnline = learner !== undefined && !this.haltNotices.has(sid);
    return isOnline ? this.summaryOfLearner(learner) : this.summaryOfMissing(sid);
  }

  private ownSummary(): Omit<ReportedSummary, 'role'> {
    const { sid, health, reason, forMs, celsius, card, facts } = this.report();
    return { sid, health, reason, forMs, celsius, card, facts, behind: 0 };
  }

  private summaryOfLearner({
    sid,
    isObserver,
    link,
    ackedZxid,
    boot,
  }: LearnerHandler): ReportedSummary {
    this.leftAtMs.set(sid, this.nowMs);
    if (boot !== null) this.latestIncarnations.set(sid, boot);
    this.looking.delete(sid);
    const role: BoardRole = isObserver ? 'observing' : 'following';
    const received = this.received.get(sid);
    const acked = lag(this.options.lastZxid(), ackedZxid);
    if (received === undefined || received.link !== link) {
      const nothing = {
        health: null,
        reason: '',
        forMs: null,
        celsius: null,
        card: null,
        facts: {},
      };
      return { sid, role, ...nothing, behind: isObserver ? null : acked };
    }
    const { health, reason, forMs, celsius, card, facts } = received.report;
    const lags = [received.behind, isObserver ? null : acked].filter((count) => count !== null);
    const behind = lags.length === 0 ? null : Math.min(...lags);
    const state = { health, reason, forMs: forMs + this.nowMs - received.atMs };
    return { sid, role, ...state, celsius, card, facts, behind };
  }

  /** Durations are relative to `atMs`, like the rest of the message from that time. */
  private summaryOfMissing(sid: number, atMs = this.nowMs): ReportedSummary {
    const entry = this.haltNotices.get(sid);
    const leftAtMs = entry?.atMs ?? this.leftAtMs.get(sid);
    return {
      sid,
      role: this.lookingRole(sid) ?? 'offline',
      health: entry === undefined ? null : 'failed',
      reason: entry?.reason ?? '',
      forMs: leftAtMs === undefined ? null : atMs - leftAtMs,
      celsius: null,
      card: null,
      facts: {},
      behind: null,
    };
  }

  private lookingRole(sid: number): BoardRole | null {
    const entry = this.looking.get(sid);
    return entry === undefined || this.nowMs - entry.atMs > LOOKING_MS ? null : entry.role;
  }

  private viewOf(server: ServerSpec, news: BoardSummary | undefined, atMs: number): BoardView {
    const { config, clock } = this.options;
    const { sid, host, role: kind } = server;
    const identity = {
      sid,
      host,
      clientPort: server.clientPort ?? null,
      isObserver: kind === 'observer',
    };
    const since = (forMs: number | null): number | null =>
      forMs === null ? null : Math.round(clock.wallMs() - (this.nowMs - atMs) - forMs);
    if (sid === config.sid) {
      const { health, reason, forMs, celsius, card, facts } = this.ownSummary();
      const { waitsFor } = this;
      const isSpare = news?.isSpare ?? null;
      const own = { ...identity, celsius, card, facts, behind: news?.behind ?? null, isSpare };
      if (waitsFor !== null) {
        const sinceMs = since(this.nowMs - waitsFor.sinceMs);
        const { reason, rejoinsAtMs: dueMs } = waitsFor;
        const rejoinsAtMs = dueMs === null ? null : Math.round(clock.wallMs() + dueMs - this.nowMs);
        return { ...own, role: 'waiting', health: 'failed', reason, sinceMs, rejoinsAtMs };
      }
      const sinceMs = health === 'sound' ? null : since(forMs);
      return { ...own, role: this.ownRole, health, reason, sinceMs };
    }
    if (news === undefined) {
      const { forMs, ...known } = this.summaryOfMissing(sid, atMs);
      const role = this.lookingRole(sid);
      return { ...identity, ...known, role, sinceMs: since(forMs), isSpare: null };
    }
    const { role, health, reason, forMs, celsius, card, facts, behind, isSpare } = news;
    const sinceMs = health === 'sound' ? null : since(forMs);
    return { ...identity, role, health, reason, sinceMs, celsius, card, facts, behind, isSpare };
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

  /** Synchronized voters without permission to halt, including this leader. */
  private present(): Set<number> {
    const present = new Set([this.options.config.sid]);
    for (const { sid, isCounted } of this.learners()) {
      if (isCounted && !this.permissions.has(sid)) present.add(sid);
    }
    return present;
  }

  private mayFailNow(): number | null {
    const { zab } = this.options;
    if (!zab.isServing) return null;
    if (zab.leading === null) return this.news?.message.mayFail ?? null;
    return mayFail(zab.verifier, this.present());
  }

  /** Calls `onChange` on any change. Returns true if more than this board's metrics changed. */
  private show(): boolean {
    const view = this.view();
    const { leaderSid, mayFail: more, boards } = view;
    const states = boards.map(({ role, health, reason, isSpare }) => {
      return [role, health, reason, isSpare];
    });
    // A quick restart may change nothing but the incarnation, which the host agent must learn.
    const shown = JSON.stringify([leaderSid, more, states, [...this.latestIncarnations]]);
    // The MQTT broker retains this board's metrics, so they must be republished when they change.
    const celsius = Math.round(this.own.celsius ?? Number.NaN);
    const figures = `${celsius} ${this.options.card()} ${this.waitsFor?.rejoinsAtMs}`;
    const isChanged = shown !== this.shown;
    if (!isChanged && figures === this.shownFigures) return false;
    this.shown = shown;
    this.shownFigures = figures;
    this.options.onChange(view);
    return isChanged;
  }
}

/** The leader's report on a board, without the fields derived from other state. */
type ReportedSummary = Omit<BoardSummary, 'boot' | 'isSpare'>;

type State = Pick<LocalBoardState, 'health' | 'reason' | 'asksToGo'>;

function isChange(before: State, now: State): boolean {
  const { health, reason, asksToGo } = now;
  return before.health !== health || before.reason !== reason || before.asksToGo !== asksToGo;
}

/** How many transactions a tree lags; null across epochs, whose counters are not comparable. */
function lag(last: Zxid, zxid: Zxid): number | null {
  if (zxid >= last) return 0;
  return epochOf(zxid) === epochOf(last) ? counterOf(last) - counterOf(zxid) : null;
}

function standalone({ sid, clientPort }: BoardReportsOptions['config']): ServerSpec {
  return {
    sid,
    host: 'localhost',
    quorumPort: 0,
    electionPort: 0,
    role: 'participant',
    clientPort,
  };
}
