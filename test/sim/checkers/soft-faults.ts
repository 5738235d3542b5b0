/**
 * A board halts for a soft fault (non-critical heat or low voltage) only if the others can tolerate
 * one more failure.
 */

import { ExitCode } from '../../../node/server/runtime/exit-codes.ts';
import { Violation } from '../../../node/tools/lab/checkers/violation.ts';
import type { SimBoard } from '../world/sim-board.ts';
import type { Checker, CheckerContext } from './checker.ts';

const RULE = 'soft-faults';
/** Matches the policy's reasons for faults that need the leader's permission to halt. */
const SOFT_FAULT_PATTERN = /stayed over .* for too long|repeatedly/;

export class SoftFaults implements Checker {
  private readonly scene: Pick<CheckerContext, 'plan' | 'ensemble'>;

  constructor(scene: Pick<CheckerContext, 'plan' | 'ensemble'>) {
    this.scene = scene;
  }

  onHalt(board: SimBoard): void {
    const { plan, ensemble } = this.scene;
    // With automatic voters, standbys.ts checks this.
    if (!hasHaltedSoftly(board) || board.sid > plan.participants || plan.voters) return;
    const voters = ensemble.boards.slice(0, plan.participants);
    const servingCount = voters.filter((other) => other !== board && other.isServing).length;
    const majority = Math.floor(plan.participants / 2) + 1;
    if (servingCount > majority) return;
    const remainingText = `${servingCount} of ${voters.length}`;
    throw new Violation(
      RULE,
      `board ${board.sid} halts for a soft fault, leaving ${remainingText}`,
    );
  }
}

export function hasHaltedSoftly({ lastHalt }: SimBoard): boolean {
  return lastHalt?.exitCode === ExitCode.failStop && SOFT_FAULT_PATTERN.test(lastHalt.reason);
}
