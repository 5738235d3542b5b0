/**
 * False dying gasps may cause elections, but have no lasting effect: without other faults, all
 * boards serve soon after the last one.
 */

import { Violation } from '../../../node/lab/checkers/violation.ts';
import type { Checker, Scene } from './checker.ts';

const RULE = 'relief';
/** Time allowed for an election and synchronization. */
const TICKS = 5;

export class GaspRecovery implements Checker {
  private readonly scene: Scene;
  private readonly isAlone: boolean;
  /** The last time that all boards served, a process started or a board was down. */
  private excusedMs = 0;

  constructor(scene: Scene) {
    this.scene = scene;
    const { faults } = scene.plan;
    this.isAlone =
      faults.some(({ kind }) => kind === 'lastWords') &&
      faults.every(({ kind }) => kind === 'lastWords' || kind === 'failStop');
  }

  started(): void {
    this.excusedMs = this.scene.ensemble.time.nowMs;
  }

  stepped(): void {
    if (!this.isAlone) return;
    const { plan, ensemble } = this.scene;
    const { nowMs } = ensemble.time;
    const idle = ensemble.boards.filter(({ isServing }) => !isServing);
    const isExcused = idle.length === 0 || idle.some(({ isRunning }) => !isRunning);
    if (isExcused) this.excusedMs = nowMs;
    const waitedMs = nowMs - Math.max(this.excusedMs, ensemble.falseGasps.quietFromMs);
    if (waitedMs < TICKS * plan.tickTimeMs) return;
    const who = idle.map(({ sid }) => sid).join(', ');
    throw new Violation(RULE, `${who} not serving ${waitedMs} ms after the last false dying gasp`);
  }
}
