/**
 * A host agent sends dying gasps only for incarnations that have exited, and never kills a server
 * that is healthy or merely busy.
 */
import type { Incarnation } from '../../../firmware-host/host/incarnation-tracker.ts';
import { Violation } from '../../../node/lab/checkers/violation.ts';
import type { SimBoard } from '../world/sim-board.ts';
import type { Checker } from './checker.ts';

const RULE = 'announced';
/** A server that is unresponsive for this long is hung. Allows for a slightly fast clock. */
const HUNG_MS = 9950;

interface KnownIncarnation {
  readonly board: SimBoard;
  readonly process: number;
}

export class Announced implements Checker {
  /** Every incarnation so far, by boot id. */
  private readonly incarnations = new Map<string, KnownIncarnation>();

  started(board: SimBoard): void {
    const boot = board.peer?.boards.incarnations.get(board.sid);
    if (boot !== undefined)
      this.incarnations.set(boot, { board, process: board.host.processNumber });
  }

  announced(by: SimBoard, { sid, boot }: Incarnation): void {
    const run = this.incarnations.get(boot);
    const what = `the host agent of board ${by.sid} sends a dying gasp for server ${sid}`;
    if (run?.board.sid !== sid)
      throw new Violation(RULE, `${what}, which had no incarnation ${boot}`);
    if (run.board.host.stateOf(run.process) === null) return;
    throw new Violation(RULE, `${what}, whose process ${run.process} is alive`);
  }

  killedByHost({ sid, host }: SimBoard, reason: string): void {
    const state = host.stateOf(host.processNumber);
    if (state === 'T' || host.unresponsiveMs >= HUNG_MS) return;
    const text = `server ${sid} is killed by its host agent (${reason}) in state ${state}`;
    throw new Violation(RULE, `${text} for ${host.unresponsiveMs.toFixed(1)} ms`);
  }
}
