/**
 * No server joins or keeps serving while its board is critically hot or its UPS is about to cut the
 * power, even if the ensemble has no quorum without it.
 */
import type { Input } from '../../../node/core/zab/inputs.ts';
import { Violation } from '../../../node/tools/lab/checkers/violation.ts';
import type { SimBoard } from '../world/sim-board.ts';
import type { Checker, CheckerContext } from './checker.ts';

const RULE = 'critical-readings';
/** A running server needs several readings before it stops. */
const HALT_DEADLINE_MS = 8000;

export class CriticalReadings implements Checker {
  private readonly scene: Pick<CheckerContext, 'plan' | 'ensemble'>;
  private readonly hasSharedFaults: boolean;
  private readonly criticalSinceMs = new Map<SimBoard, number>();
  /**
   * A board that joined with a critical reading. `afterEvent` throws the violation, because a
   * server joins inside a promise, which would swallow it.
   */
  private joinedBoard: SimBoard | null = null;

  constructor(scene: Pick<CheckerContext, 'plan' | 'ensemble'>) {
    this.scene = scene;
    const kinds = new Set(scene.plan.faults.map(({ kind }) => kind));
    this.hasSharedFaults = kinds.has('heatAll') || kinds.has('upsAll');
  }

  onZabStep(board: SimBoard, input: Input): void {
    if (input.type !== 'start') return;
    // Ignore a reading that turned critical in this millisecond: the server may have polled first.
    const sinceMs = this.criticalSinceMs.get(board) ?? Number.POSITIVE_INFINITY;
    if (sinceMs < this.scene.ensemble.time.nowMs) this.joinedBoard = board;
  }

  afterEvent(): void {
    if (!this.hasSharedFaults) return;
    if (this.joinedBoard !== null) {
      throw new Violation(RULE, `server ${this.joinedBoard.sid} joins with a critical reading`);
    }
    const { boards, time } = this.scene.ensemble;
    for (const board of boards) {
      if (!isCritical(board)) {
        this.criticalSinceMs.delete(board);
        continue;
      }
      const sinceMs = this.criticalSinceMs.get(board) ?? time.nowMs;
      this.criticalSinceMs.set(board, sinceMs);
      const elapsedMs = time.nowMs - sinceMs;
      if (elapsedMs < HALT_DEADLINE_MS || !board.isServing) continue;
      throw new Violation(
        RULE,
        `server ${board.sid} serves after ${elapsedMs} ms of critical readings`,
      );
    }
  }
}

/** Written independently of the product's policy, which is under test. */
export function isCritical({ sensors: { celsius, ups } }: SimBoard): boolean {
  if (celsius >= 105) return true;
  if (ups === null) return false;
  const { status, percent } = ups;
  const isOnBattery = status.includes('OB') && !status.includes('CAL');
  return status.includes('FSD') || (isOnBattery && (status.includes('LB') || percent <= 10));
}
