/** Tests whether servers can dial each other, and replaces a leader that members cannot dial. */

import type { ServerSpec } from '../../../common/config/peer-config.ts';
import type { KnownBoards } from './known-boards.ts';
import type { BoardReportsOptions } from './report-options.ts';
import type { VoterRisks } from './voter-risks.ts';

/** Long enough for a failed dial to be retried, so that an outdated result causes no transfer. */
const LOCKOUT_MS = 7000;
/** A failed transfer is an election, which this server may win again. The wait doubles to this. */
const RETRY_MS_MAX = 300_000;

export class Lockout {
  private readonly options: BoardReportsOptions;
  private readonly known: KnownBoards;
  private readonly risks: VoterRisks;
  /** As leader: since when it may be keeping a member out. */
  private lockoutSinceMs: number | null = null;
  private lastTransfer = { atMs: Number.NEGATIVE_INFINITY, waitMs: 0 };

  constructor(options: BoardReportsOptions, known: KnownBoards, risks: VoterRisks) {
    this.options = options;
    this.known = known;
    this.risks = risks;
  }

  /**
   * Each voter tests the others. Only servers that report statistics are dialed: ZooKeeper and
   * early Picket versions do not answer the probe, and a ZooKeeper follower keeps its quorum port
   * closed.
   */
  checkDials(): void {
    const { config, zab, dialCheck } = this.options;
    // Keep the results through an election.
    if (!zab.isServing || (this.known.leaderView === null && this.known.received.size === 0))
      return;
    const learners = this.known.learners();
    const online =
      this.known.leaderView?.message.news ??
      learners.flatMap(({ sid, link }) => {
        const received = this.known.received.get(sid);
        return received?.link === link ? received.report : [];
      });
    const servers = online
      .filter(({ sid, stats }) => sid !== config.sid && stats !== undefined)
      .map(({ sid, boot }) => {
        const isTestedOnce = learners.some((it) => it.sid === sid && it.neverVotes);
        return { sid, boot, isVoter: zab.verifier.isParticipant(sid), isTestedOnce };
      })
      .filter(({ isVoter }) => !config.isObserver && (isVoter || this.testsKeys));
    const hasHeartbeats = config.heartbeats.intervalMs > 0;
    dialCheck?.()?.poll(servers, hasHeartbeats ? zab.heartbeatTimeout.timeoutMs : 0);
  }

  /** The leader also tests whether servers that may become voters accept its key. */
  get testsKeys(): boolean {
    const { config, zab } = this.options;
    return zab.leading !== null && ['prefer', 'require'].includes(config.clusterTls);
  }

  /**
   * No member can join a leader that it cannot dial. While all have joined, that leader stays,
   * because as a follower it would lower the failure tolerance.
   */
  endLockout(): void {
    const { config, zab, transferLeadership } = this.options;
    const risk = zab.leading === null ? undefined : this.risks.linkRisks().get(config.sid);
    const isAbsent = ({ sid }: ServerSpec): boolean =>
      sid !== config.sid && !this.known.learners().some((it) => it.sid === sid);
    // A server that cannot dial the others could not follow them.
    if (risk === undefined || this.known.failedDials.length > 0 || !config.servers.some(isAbsent)) {
      this.lockoutSinceMs = null;
      return;
    }
    this.lockoutSinceMs ??= this.known.nowMs;
    if (this.known.nowMs - this.lockoutSinceMs < LOCKOUT_MS || !this.risks.hasHealthyCandidate())
      return;
    const { nowMs } = this.known;
    const { atMs, waitMs } = this.lastTransfer;
    if (nowMs - atMs < waitMs) return;
    const nextMs = nowMs - atMs < 2 * RETRY_MS_MAX ? 2 * waitMs : LOCKOUT_MS;
    this.lastTransfer = { atMs: nowMs, waitMs: Math.min(nextMs, RETRY_MS_MAX) };
    this.lockoutSinceMs = null;
    transferLeadership?.(risk);
  }
}
