/**
 * After the word that it halts nothing leaves a process: whatever it says then may rest on what is
 * not on its medium. Closing its connections is all that it may do.
 */

import { Violation } from '../../../node/lab/checkers/violation.ts';
import type { SimHost } from '../world/host.ts';
import type { SimBoard } from '../world/sim-board.ts';
import type { Checker } from './checker.ts';

const RULE = 'silence';

export class Silence implements Checker {
  /** The number of the process that has halted last, by the address of its host. */
  private readonly halts = new Map<string, number>();

  halted({ host }: Pick<SimBoard, 'host'>): void {
    this.halts.set(host.address, host.processNumber);
  }

  sent({ address }: SimHost, process: number): void {
    if (this.halts.get(address) !== process) return;
    throw new Violation(RULE, `process ${process} of ${address} says something after its halt`);
  }
}
