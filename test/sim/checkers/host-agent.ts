/**
 * A host agent sends dying gasps only for incarnations (runs of a server process) that have exited,
 * and never kills a server that is healthy or merely busy.
 */
import { HANG_TIMEOUT_MS } from '../../../firmware-host/host/hang-detector.ts';
import type { Incarnation } from '../../../firmware-host/host/incarnation-tracker.ts';
import { Violation } from '../../../node/tools/lab/checkers/violation.ts';
import type { SimBoard } from '../world/sim-board.ts';
import type { Checker } from './checker.ts';

const RULE = 'announced';
/** A server that is unresponsive for this long is hung. Allows for a slightly fast clock. */
const HUNG_MS = 0.995 * HANG_TIMEOUT_MS;

interface KnownIncarnation {
  readonly board: SimBoard;
  readonly process: number;
}

export class HostAgentChecker implements Checker {
  /** Every incarnation so far, by boot id. */
  private readonly incarnations = new Map<string, KnownIncarnation>();

  onStart(board: SimBoard): void {
    const bootId = board.peer?.boards.incarnations.get(board.sid);
    if (bootId !== undefined)
      this.incarnations.set(bootId, { board, process: board.host.processNumber });
  }

  onDyingGasp(sender: SimBoard, { sid, boot: bootId }: Incarnation): void {
    const incarnation = this.incarnations.get(bootId);
    const action = `the host agent of board ${sender.sid} sends a dying gasp for server ${sid}`;
    if (incarnation?.board.sid !== sid)
      throw new Violation(RULE, `${action}, which had no incarnation ${bootId}`);
    if (incarnation.board.host.stateOf(incarnation.process) === null) return;
    throw new Violation(RULE, `${action}, whose process ${incarnation.process} is alive`);
  }

  onAgentKill({ sid, host }: SimBoard, reason: string): void {
    const state = host.stateOf(host.processNumber);
    if (state === 'T' || host.unresponsiveMs >= HUNG_MS) return;
    const text = `server ${sid} is killed by its host agent (${reason}) in state ${state}`;
    throw new Violation(RULE, `${text} for ${host.unresponsiveMs.toFixed(1)} ms`);
  }
}
