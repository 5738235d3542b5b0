/**
 * Last words that lie may cost elections while they come, and nothing after that: where nothing
 * else goes wrong, all boards serve soon after the last of them.
 */

import { Violation } from '../../../node/lab/checkers/violation.ts';
import type { Checker, Scene } from './checker.ts';

const RULE = 'relief';
/** For an election and a synchronisation. */
const TICKS = 5;

export class Relief implements Checker {
  private readonly scene: Scene;
  private readonly isAlone: boolean;
  /** When all served last, a process began, or a false word may have come. */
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
    const waitedMs = nowMs - Math.max(this.excusedMs, ensemble.falseWords.quietFromMs);
    if (waitedMs < TICKS * plan.tickTimeMs) return;
    const who = idle.map(({ sid }) => sid).join(', ');
    throw new Violation(RULE, `${who} serve nobody ${waitedMs} ms after the last false word`);
  }
}
