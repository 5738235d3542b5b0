/** The summary of each board, which the leader derives from the reports and sends to learners. */

import { pickBoardDetails } from '../../../core/boards/board-details.ts';
import {
  type BoardRole,
  type BoardSummary,
  isServingRole,
} from '../../../core/boards/board-report.ts';
import type { ServerStats } from '../../../core/boards/server-stats.ts';
import { LAGGING } from '../../../core/zab/leader/catch-up.ts';
import type { LearnerHandler } from '../../../core/zab/leader/learner-handler.ts';
import { counterOf, epochOf, type Zxid } from '../../../core/zxid.ts';
import type { KnownBoards } from './known-boards.ts';
import type { LocalReport, ReportedSummary } from './local-report.ts';
import type { BoardReportsOptions } from './report-options.ts';
import type { VoterRisks } from './voter-risks.ts';

export class BoardSummaries {
  private readonly options: BoardReportsOptions;
  private readonly known: KnownBoards;
  private readonly local: LocalReport;
  private readonly risks: VoterRisks;

  constructor(
    options: BoardReportsOptions,
    known: KnownBoards,
    local: LocalReport,
    risks: VoterRisks,
  ) {
    this.options = options;
    this.known = known;
    this.local = local;
    this.risks = risks;
  }

  /** Returns the leader's view, or a learner's copy of it; empty without a leader. */
  currentSummaries(): readonly BoardSummary[] {
    if (this.known.isViewStale) return [];
    if (this.options.zab.leading === null) {
      const summaries = this.known.leaderView?.message.news ?? [];
      return summaries.map((board) =>
        this.known.haltNotices.has(board.sid)
          ? { ...board, ...this.summarizeMissing(board.sid, this.known.leaderView?.atMs) }
          : board,
      );
    }
    const learners = new Map(this.known.learners().map((learner) => [learner.sid, learner]));
    for (const { sid, link } of learners.values()) {
      // A new connection means that the server is back, so clear its halt notice. Do not wait for a
      // health report, because ZooKeeper never sends one.
      if (this.known.haltNotices.get(sid)?.link !== link) this.known.haltNotices.delete(sid);
    }
    const linkRisks = this.risks.linkRisks();
    const risks = this.risks.failoverRisks(linkRisks);
    return this.options.config.servers.map(({ sid }) => ({
      ...this.summarize(sid, learners.get(sid)),
      ...pickBoardDetails({ failoverRisk: risks.get(sid) }),
      boot: this.known.latestIncarnations.get(sid) ?? null,
      isSpare: this.risks.isSpare(sid, linkRisks),
    }));
  }

  /** The latest statistics of each online server that reports them, this one first. */
  serverStats(): Map<number, ServerStats> {
    const { config, zab } = this.options;
    const own = this.options.stats?.();
    const all = new Map(own === undefined ? [] : [[config.sid, own]]);
    for (const { sid, role, health, stats: relayed } of this.currentSummaries()) {
      if (all.has(sid) || !isServingRole(role) || health === null) continue;
      const received = this.known.received.get(sid);
      const stats = zab.leading === null ? relayed : received?.report.stats;
      const ageMs =
        this.known.nowMs - ((received ?? this.known.leaderView)?.atMs ?? this.known.nowMs);
      if (stats) all.set(sid, { ...stats, uptimeMs: Math.floor(stats.uptimeMs + ageMs) });
    }
    return all;
  }

  /** Summarizes an offline board. Durations are relative to `atMs`, the time of the view. */
  summarizeMissing(sid: number, atMs = this.known.nowMs): ReportedSummary {
    const entry = this.known.haltNotices.get(sid);
    const catchUp = this.options.zab.describeCatchUp(sid);
    const lastOnlineMs = entry?.atMs ?? this.known.lastOnlineMs.get(sid);
    return {
      sid,
      ...(catchUp !== '' && { catchUp }),
      role: this.known.lookingRole(sid) ?? 'offline',
      health: entry === undefined ? null : 'failed',
      reason: entry?.reason ?? '',
      ...(entry?.faultSignal && { faultSignal: entry.faultSignal }),
      forMs: lastOnlineMs === undefined ? null : atMs - lastOnlineMs,
      celsius: null,
      card: null,
      facts: {},
      behind: null,
    };
  }

  private summarize(sid: number, learner: LearnerHandler | undefined): ReportedSummary {
    if (sid === this.options.config.sid)
      return { ...this.local.condition(), role: 'leading', behind: 0 };
    const isOnline = learner !== undefined && !this.known.haltNotices.has(sid);
    if (!isOnline) return this.summarizeMissing(sid);
    return { ...this.summarizeLearner(learner), ...(learner.lagNotice && { catchUp: LAGGING }) };
  }

  private summarizeLearner({
    sid,
    isObserver,
    link,
    ackedZxid,
    boot,
  }: LearnerHandler): ReportedSummary {
    this.known.lastOnlineMs.set(sid, this.known.nowMs);
    if (boot !== null) this.known.latestIncarnations.set(sid, boot);
    this.known.looking.delete(sid);
    const role: BoardRole = isObserver ? 'observing' : 'following';
    const received = this.known.received.get(sid);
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
    const state = { health, reason, forMs: forMs + this.known.nowMs - received.atMs };
    const details = pickBoardDetails({ ...received.report, catchUp: undefined });
    return { sid, role, ...state, celsius, card, facts, ...details, behind };
  }
}

/** How many transactions a tree lags; null across epochs, whose counters are not comparable. */
export function computeLag(last: Zxid, zxid: Zxid): number | null {
  if (zxid >= last) return 0;
  return epochOf(zxid) === epochOf(last) ? counterOf(last) - counterOf(zxid) : null;
}
