/** Builds the `EnsembleView` that this server shows, and publishes its changes. */

import type { ServerSpec } from '../../../common/config/peer-config.ts';
import { pickBoardDetails } from '../../../core/boards/board-details.ts';
import type {
  BoardRole,
  BoardSummary,
  BoardView,
  EnsembleView,
} from '../../../core/boards/board-report.ts';
import { clientAddressOf } from '../../../core/zab/membership/client-address.ts';
import type { BoardSummaries } from './board-summaries.ts';
import type { KnownBoards } from './known-boards.ts';
import type { LocalReport } from './local-report.ts';
import type { BoardReportsOptions } from './report-options.ts';
import type { VoterReports } from './voter-reports.ts';
import type { VoterRisks } from './voter-risks.ts';

export class BoardViews {
  private readonly options: BoardReportsOptions;
  private readonly known: KnownBoards;
  private readonly local: LocalReport;
  private readonly risks: VoterRisks;
  private readonly summaries: BoardSummaries;
  private readonly voters: VoterReports;
  /**
   * The last known secureClientPort of each server, so that `picket status` can find the other
   * servers while there is no leader.
   */
  private readonly securePorts = new Map<number, number>();
  /** This server's entry in the view if it is standalone, or a reconfiguration has removed it. */
  readonly unlistedSelf: ServerSpec;
  /** The view as of the last change, and at most a second old. */
  published: EnsembleView | undefined;
  private publishedState = '';
  private publishedMetrics = '';

  constructor(
    options: BoardReportsOptions,
    known: KnownBoards,
    local: LocalReport,
    risks: VoterRisks,
    summaries: BoardSummaries,
    voters: VoterReports,
  ) {
    this.options = options;
    this.known = known;
    this.local = local;
    this.risks = risks;
    this.summaries = summaries;
    this.voters = voters;
    const own = options.config.servers.find(({ sid }) => sid === options.config.sid);
    this.unlistedSelf =
      own === undefined ? standaloneServer(options.config) : { ...own, role: 'observer' };
  }

  view(): EnsembleView {
    const { config, zab } = this.options;
    const summaries = new Map(this.summaries.currentSummaries().map((board) => [board.sid, board]));
    const atMs =
      zab.leading === null ? (this.known.leaderView?.atMs ?? this.known.nowMs) : this.known.nowMs;
    const isListed = config.servers.some(({ sid }) => sid === config.sid);
    const servers = isListed ? config.servers : [...config.servers, this.unlistedSelf];
    return {
      askedSid: config.sid,
      leaderSid: zab.isServing ? zab.leaderSid : null,
      boards: servers.map((server) => this.buildBoardView(server, summaries.get(server.sid), atMs)),
      mayFail: this.risks.failureTolerance(),
    };
  }

  /** Calls `onChange` on any change. Returns true if more than this board's metrics changed. */
  publishView(): boolean {
    const view = this.view();
    this.published = view;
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
      [...this.known.latestIncarnations],
      this.voters.statusKey,
    ]);
    // The MQTT broker retains this board's metrics, so they must be republished when they change.
    const celsius = Math.round(this.local.localState.celsius ?? Number.NaN);
    const metrics = `${celsius} ${this.options.card()} ${this.local.rejoinWait?.rejoinsAtMs}`;
    const isChanged = publishedState !== this.publishedState;
    if (!isChanged && metrics === this.publishedMetrics) return false;
    this.publishedState = publishedState;
    this.publishedMetrics = metrics;
    this.options.onChange(view);
    return isChanged;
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
      ...pickBoardDetails({ secureClientPort, failoverRisk: summary?.failoverRisk }),
      isObserver: kind === 'observer',
    };
    const toWallClock = (forMs: number | null): number | null =>
      forMs === null ? null : Math.round(clock.wallMs() - (this.known.nowMs - atMs) - forMs);
    if (sid === config.sid) {
      const { health, reason, forMs, ...condition } = this.local.condition();
      const { rejoinWait } = this.local;
      const isSpare = summary?.isSpare ?? null;
      const localView = {
        ...identity,
        ...condition,
        behind: summary?.behind ?? null,
        isSpare,
      };
      if (rejoinWait !== null) {
        const sinceMs = toWallClock(this.known.nowMs - rejoinWait.sinceMs);
        const { reason, rejoinsAtMs: rejoinMonotonicMs } = rejoinWait;
        const rejoinsAtMs =
          rejoinMonotonicMs === null
            ? null
            : Math.round(clock.wallMs() + rejoinMonotonicMs - this.known.nowMs);
        const { faultSignal: _, ...rest } = localView;
        const fault = { reason, ...pickBoardDetails({ faultSignal: rejoinWait.signal }) };
        return { ...rest, role: 'waiting', health: 'failed', ...fault, sinceMs, rejoinsAtMs };
      }
      const sinceMs = health === 'sound' ? null : toWallClock(forMs);
      return { ...localView, role: this.ownRole, health, reason, sinceMs };
    }
    if (summary === undefined) {
      const { forMs, ...known } = this.summaries.summarizeMissing(sid, atMs);
      // Without a leader's report, nothing tells a serving server that another has joined since.
      const lastRole = this.known.lookingRole(sid);
      const role = lastRole === 'looking' && this.options.zab.isServing ? null : lastRole;
      return { ...identity, ...known, role, sinceMs: toWallClock(forMs), isSpare: null };
    }
    const { role, health, reason, forMs, celsius, card, facts, behind, isSpare } = summary;
    const sinceMs = health === 'sound' ? null : toWallClock(forMs);
    const state = { role, health, reason, sinceMs, celsius, card, facts };
    return { ...identity, ...state, ...pickBoardDetails(summary), behind, isSpare };
  }

  private get ownRole(): BoardRole {
    const { zab, config } = this.options;
    if (!zab.isServing) return 'looking';
    if (zab.leading !== null) return 'leading';
    return config.isObserver ? 'observing' : 'following';
  }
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
