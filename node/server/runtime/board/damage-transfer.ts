/** Transfers leadership away from a server whose stored data is damaged. */

import type { LearnerHandler } from '../../../core/zab/leader/learner-handler.ts';
import type { KnownBoards } from './known-boards.ts';
import type { BoardReportsOptions } from './report-options.ts';
import type { VoterRisks } from './voter-risks.ts';

/** Delays the transfer from a damaged leader until the others have reported their own damage. */
const DAMAGE_MS = 5000;
/** A failed transfer is an election, which the damaged server may win again. */
const DAMAGE_RETRY_MS = 300_000;

export class DamageTransfer {
  private readonly options: BoardReportsOptions;
  private readonly known: KnownBoards;
  private readonly risks: VoterRisks;
  /** While the data is damaged: the earliest time for a leadership transfer. */
  private damageTransferAtMs: number | null = null;

  constructor(options: BoardReportsOptions, known: KnownBoards, risks: VoterRisks) {
    this.options = options;
    this.known = known;
    this.risks = risks;
  }

  /** A leader cannot be swapped for a standby, and its disk is likely to fail further. */
  transferIfDamaged(isDamaged: boolean): void {
    this.damageTransferAtMs = isDamaged
      ? (this.damageTransferAtMs ?? this.known.nowMs + DAMAGE_MS)
      : null;
    if (this.damageTransferAtMs === null || this.known.nowMs < this.damageTransferAtMs) return;
    const { zab, transferLeadership } = this.options;
    const isBetter = ({ sid, isCounted }: LearnerHandler): boolean =>
      isCounted &&
      zab.verifier.weightOf(sid) > 0 &&
      this.risks.isHealthy(sid) &&
      !this.known.hasDamage(sid);
    if (!this.known.learners().some(isBetter) || !this.risks.hasHealthyCandidate()) return;
    this.damageTransferAtMs = this.known.nowMs + DAMAGE_RETRY_MS;
    transferLeadership?.('its stored data is damaged');
  }
}
