/** A leader's timers for one member, which tell whether it is a dead voter or a standby. */
import type { VotersConfig } from '../../../common/config/peer-config.ts';
import type { BoardReport } from '../../../core/boards/board-report.ts';
import type { Candidate, HealthRecord } from '../../../core/boards/voter-policy.ts';
import { HEALTH_PERIOD_DELAYS } from '../../../core/boards/voter-text.ts';
import type { VoterList } from '../../../core/zab/voter-list.ts';
import { counterOf, type Zxid } from '../../../core/zxid.ts';

/** The leader, or a synchronized learner that responds and is not about to halt. */
export interface ConnectedServer {
  readonly link: number;
  /** Whether its ACKs count. */
  readonly isCounted: boolean;
  readonly isHealthy: boolean;
  /** The voters that it listed when it connected. */
  readonly voters: VoterList | null;
  /** Its latest report on this link. */
  readonly report:
    | Pick<BoardReport, 'boot' | 'zxid' | 'voting' | 'dataProblem' | 'volatileStorage'>
    | undefined;
}

const STANDBY_MS_MAX = 10_000;
/** An observer lags if it reports a tree that the leader had passed this long before. */
const LAG_MS_MAX = 3000;

export class MemberTimers {
  private readonly config: VotersConfig;
  server: ConnectedServer | undefined;
  /** The last probe since the member connected. `problem` is empty if it succeeded. */
  probe: { readonly problem: string; readonly atMs: number } | null = null;
  /** From its last report, which is remembered while it is offline. */
  volatileStorage: string | undefined;
  private nowMs = 0;
  private missingSinceMs: number | null = null;
  private syncedSinceMs: number | null = null;
  private healthSinceMs = 0;
  private lastDegradedMs = Number.NEGATIVE_INFINITY;
  /** The leader's position, which the member must reach next. */
  private target = { zxid: 0, atMs: 0 };

  constructor(config: VotersConfig) {
    this.config = config;
  }

  update(nowMs: number, isVoter: boolean, server: ConnectedServer | undefined, last: Zxid): void {
    const previous = this.server;
    this.server = server;
    this.nowMs = nowMs;
    if (isVoter && server?.isCounted !== true) this.missingSinceMs ??= nowMs;
    else this.missingSinceMs = null;
    const isNewLink = server?.link !== previous?.link;
    if (isNewLink) {
      this.probe = null;
      this.syncedSinceMs = null;
      this.target = { zxid: 0, atMs: nowMs };
    }
    if (isNewLink || server?.isHealthy !== previous?.isHealthy) this.healthSinceMs = nowMs;
    if (server?.isHealthy === false) this.lastDegradedMs = nowMs;
    if (server?.report === undefined || server.report === previous?.report) return;
    this.volatileStorage = server.report.volatileStorage;
    // A counter of 0 marks the start of an epoch, which is not a transaction.
    if (server.report.zxid >= this.target.zxid || counterOf(this.target.zxid) === 0) {
      this.target = { zxid: last, atMs: nowMs };
      this.syncedSinceMs ??= nowMs;
    } else if (nowMs - this.target.atMs > LAG_MS_MAX) this.syncedSinceMs = null;
  }

  get voterState(): Candidate['state'] {
    if (this.missingSinceMs === null) return 'online';
    return this.nowMs - this.missingSinceMs >= this.config.delayMs ? 'dead' : 'missing';
  }

  get health(): HealthRecord {
    const periodMs = HEALTH_PERIOD_DELAYS * this.config.delayMs;
    const isSustained = this.nowMs - this.healthSinceMs >= periodMs;
    if (this.server?.isHealthy === false) return isSustained ? 'failing' : 'degraded';
    if (isSustained) return 'proven';
    return this.nowMs - this.lastDegradedMs < periodMs ? 'recovered' : 'healthy';
  }

  get isExcluded(): boolean {
    return this.server?.report?.voting?.isEligible === false;
  }

  /** Why this observer is not a standby, as a predicate; empty if it is one. */
  get obstacle(): string {
    const report = this.server?.report;
    if (report === undefined) return 'is offline';
    const { max } = this.config;
    if (report.voting?.max !== max) return `does not report picket.voters=${max}`;
    if (report.dataProblem !== undefined) return 'has damaged data';
    if (!report.voting.hasVote) return 'has no vote yet';
    if (this.nowMs - (this.syncedSinceMs ?? this.nowMs) < this.standbyMs)
      return `has not been synchronized for ${this.standbyMs / 1000} s`;
    return this.probe?.problem ?? 'is being probed';
  }

  get isProbeDue(): boolean {
    const { probe, server } = this;
    if (server?.report?.voting?.isEligible !== true) return false;
    return probe === null || (probe.problem !== '' && this.nowMs - probe.atMs >= this.standbyMs);
  }

  private get standbyMs(): number {
    return Math.min(STANDBY_MS_MAX, this.config.delayMs);
  }
}
