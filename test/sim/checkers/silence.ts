/**
 * A process sends nothing after it halts, because its messages might depend on state that is not on
 * disk. It may only close its connections.
 */

import { Violation } from '../../../node/tools/lab/checkers/violation.ts';
import type { SimBoard } from '../world/sim-board.ts';
import type { SimMachine } from '../world/sim-machine.ts';
import type { Checker } from './checker.ts';

const RULE = 'silence';

export class Silence implements Checker {
  /** The number of the last halted process, by host address. */
  private readonly halts = new Map<string, number>();

  onHalt({ host }: Pick<SimBoard, 'host'>): void {
    this.halts.set(host.address, host.processNumber);
  }

  onSend({ address }: SimMachine, process: number): void {
    if (this.halts.get(address) !== process) return;
    throw new Violation(RULE, `process ${process} of ${address} sends data after its halt`);
  }
}
