/** What this server has heard of the other boards: their reports, halts and incarnations. */

import type {
  BoardHalt,
  BoardReport,
  BoardRole,
  BoardSummary,
} from '../../../core/boards/board-report.ts';
import type { FailedDial } from '../../../core/boards/failover-risks.ts';
import type { RestartOutcome } from '../../../core/boards/self-care.ts';
import { type Notification, PeerState } from '../../../core/zab/election/vote.ts';
import type { LearnerHandler } from '../../../core/zab/leader/learner-handler.ts';
import type { BoardsMessage } from '../../../core/zab/messages.ts';
import type { BoardReportsOptions } from './report-options.ts';

/** A server in the LOOKING state repeats its notification within this time. */
const LOOKING_TIMEOUT_MS = 10_000;
/** The maximum assumed delay of a message. */
const MESSAGE_DELAY_MS_MAX = 1000;

interface ReceivedReport {
  readonly link: number;
  readonly report: BoardReport;
  readonly atMs: number;
  /** Replication lag in transactions; null if unknown. */
  readonly behind: number | null;
}

interface HaltNotice {
  readonly reason: string;
  readonly faultSignal?: string | undefined;
  readonly atMs: number;
  /** As leader: the id of the connection to that server when the notice was recorded. */
  readonly link: number | undefined;
}

export class KnownBoards {
  private readonly options: BoardReportsOptions;
  /** As leader: the last report of each learner in this epoch. */
  readonly received = new Map<number, ReceivedReport>();
  /** Boards that have announced a halt, with their reasons. */
  readonly haltNotices = new Map<number, HaltNotice>();
  /** Servers in an election or waiting for their board to recover, and when each was last seen. */
  readonly looking = new Map<number, { readonly role: BoardRole; readonly atMs: number }>();
  /** When each other board was last seen online. */
  readonly lastOnlineMs = new Map<number, number>();
  /** As learner: the leader's latest message. */
  leaderView: { readonly message: BoardsMessage; readonly atMs: number } | null = null;
  /** The id of each server's latest known incarnation. */
  readonly latestIncarnations: Map<number, string>;

  constructor(options: BoardReportsOptions) {
    this.options = options;
    this.latestIncarnations = new Map([[options.config.sid, options.boot]]);
  }

  get nowMs(): number {
    return this.options.clock.nowMs();
  }

  /** This learner is far behind, or an observer that serves although its leader is silent. */
  get isViewStale(): boolean {
    const { zab, voters } = this.options;
    return zab.isLagging || voters.clock.nowMs() > zab.staleAtMs;
  }

  /** An observer's views are rare, but its leader would have reported a change. */
  renewLastOnline(): void {
    if (!this.options.config.isObserver || this.isViewStale) return;
    for (const { sid, role } of this.leaderView?.message.news ?? [])
      if (role !== 'offline') this.lastOnlineMs.set(sid, this.nowMs);
  }

  /** Learners that are serving and have responded recently. */
  learners(): LearnerHandler[] {
    const { leading } = this.options.zab;
    if (leading === null) return [];
    return [...leading.learners].filter(
      (learner) =>
        learner.phase === 'synced' && learner.isUpToDate && leading.isResponsive(learner),
    );
  }

  /** Whether the server is among `learners` only because this leader has stalled. */
  isInDoubt(sid: number): boolean {
    const heartbeat = this.options.zab.leading?.heartbeat;
    return this.learners().some((it) => it.sid === sid && heartbeat?.isUnheardSinceStall(it));
  }

  linkOf(sid: number): number | undefined {
    return this.learners().find((learner) => learner.sid === sid)?.link;
  }

  /** As leader: a learner's report on its current connection. */
  latestReport(sid: number): BoardReport | undefined {
    const received = this.received.get(sid);
    return received?.link === this.linkOf(sid) ? received?.report : undefined;
  }

  hasDamage(sid: number): boolean {
    return this.latestReport(sid)?.dataProblem !== undefined;
  }

  onRestart(sid: number): RestartOutcome | undefined {
    const { config, data } = this.options;
    return (sid === config.sid ? data?.() : this.latestReport(sid))?.onRestart;
  }

  get failedDials(): readonly FailedDial[] {
    return this.options.dialCheck?.()?.failedDials ?? [];
  }

  handleNotification(sid: number, { state, electionEpoch }: Notification): void {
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

  /** Records why a board failed, so that the reason can be shown after the board goes offline. */
  recordHalt(
    sid: number,
    { health, reason, faultSignal }: Pick<BoardSummary, 'health' | 'reason' | 'faultSignal'>,
  ): void {
    const notice = this.haltNotices.get(sid);
    if (health !== 'failed') this.haltNotices.delete(sid);
    else if (notice === undefined) {
      this.haltNotices.set(sid, { reason, faultSignal, atMs: this.nowMs, link: this.linkOf(sid) });
      this.looking.delete(sid);
    } else if (faultSignal && notice.reason === reason) {
      // The dying gasp, which names no signal, has arrived first.
      this.haltNotices.set(sid, { ...notice, faultSignal });
    }
  }

  /** As leader: records an offline board's dying gasp that another server received. */
  recordRelayedHalt({ sid, reason, faultSignal, agoMs }: BoardHalt): void {
    const isOffline = sid !== this.options.config.sid && this.linkOf(sid) === undefined;
    if (!isOffline || this.haltNotices.has(sid)) return;
    this.haltNotices.set(sid, { reason, faultSignal, atMs: this.nowMs - agoMs, link: undefined });
  }

  lookingRole(sid: number): BoardRole | null {
    // A server sends no votes while it catches up.
    const { leading } = this.options.zab;
    for (const it of leading?.learners ?? [])
      if (it.sid === sid && it.phase === 'syncing' && leading?.isResponsive(it)) return 'looking';
    const entry = this.looking.get(sid);
    return entry === undefined || this.nowMs - entry.atMs > LOOKING_TIMEOUT_MS ? null : entry.role;
  }
}
