/**
 * All members settle on one ensemble id, and none ever halts for lost writes. A server with a
 * foreign SD card never leads, follows or changes its data.
 */
import type { Input } from '../../../node/core/zab/inputs.ts';
import type { Output } from '../../../node/core/zab/outputs.ts';
import { Violation } from '../../../node/tools/lab/checkers/violation.ts';
import type { SimBoard } from '../world/sim-board.ts';
import type { Checker, CheckerContext } from './checker.ts';

const RULE = 'ensemble identity';

export class Identity implements Checker {
  private readonly scene: CheckerContext;
  private settledId: string | null = null;

  constructor(scene: CheckerContext) {
    this.scene = scene;
  }

  onZabStep(board: SimBoard, _input: Input, outputs: readonly Output[]): void {
    for (const output of outputs) {
      if (board.hasForeignCard) checkForeign(board, output);
      else if (output.type === 'halt' && output.cause === 'lostWrites') {
        throw new Violation(RULE, `board ${board.sid} halts for lost writes`);
      } else if (output.type === 'storeId' && output.ensemble.isSettled) {
        this.settledId ??= output.ensemble.id;
        if (output.ensemble.id === this.settledId) continue;
        const ids = `${output.ensemble.id} after ${this.settledId}`;
        throw new Violation(RULE, `board ${board.sid} settles on a second id, ${ids}`);
      }
    }
  }

  finish(): void {
    for (const { sid, peer } of this.scene.ensemble.boards) {
      const ensemble = peer?.peer.ensembleId;
      if (ensemble?.isSettled === true && ensemble.id === this.settledId) continue;
      throw new Violation(RULE, `board ${sid} ends with the id ${JSON.stringify(ensemble)}`);
    }
  }
}

function checkForeign({ sid, peer }: SimBoard, output: Output): void {
  const hasLeader = peer !== null && peer.peer.leaderSid !== -1;
  if (hasLeader || ['append', 'installSnapshot', 'storeId'].includes(output.type)) {
    throw new Violation(RULE, `board ${sid} participates with a foreign SD card: ${output.type}`);
  }
}
