/**
 * What a host says and does of peers: it announces only runs that have ended, and kills no peer
 * that works or is merely busy.
 */
import type { Run } from '../../../firmware-host/host/last-words.ts';
import { Violation } from '../../../node/lab/checkers/violation.ts';
import type { SimBoard } from '../world/sim-board.ts';
import type { Checker } from './checker.ts';

const RULE = 'announced';
/** A peer that has answered nothing for so long hangs. A crystal may be a little fast. */
const HUNG_MS = 9950;

interface KnownRun {
  readonly board: SimBoard;
  readonly process: number;
}

export class Announced implements Checker {
  /** Every run so far, by its name. */
  private readonly runs = new Map<string, KnownRun>();

  started(board: SimBoard): void {
    const boot = board.peer?.board.runs.get(board.sid);
    if (boot !== undefined) this.runs.set(boot, { board, process: board.host.processNumber });
  }

  announced(by: SimBoard, { sid, boot }: Run): void {
    const run = this.runs.get(boot);
    const what = `the host of board ${by.sid} announces the end of peer ${sid}`;
    if (run?.board.sid !== sid) throw new Violation(RULE, `${what}, which had no run ${boot}`);
    if (run.board.host.stateOf(run.process) === null) return;
    throw new Violation(RULE, `${what}, whose process ${run.process} lives`);
  }

  killedByHost({ sid, host }: SimBoard, reason: string): void {
    const state = host.stateOf(host.processNumber);
    if (state === 'T' || host.heldUpMs >= HUNG_MS) return;
    const text = `peer ${sid} is killed by its host (${reason}), and has state ${state}`;
    throw new Violation(RULE, `${text} for ${host.heldUpMs.toFixed(1)} ms`);
  }
}
