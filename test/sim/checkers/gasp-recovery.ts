/**
 * False dying gasps may cause elections, but have no lasting effect: without other faults, all
 * boards serve soon after the last one.
 */

import { Violation } from '../../../node/tools/lab/checkers/violation.ts';
import type { Checker, CheckerContext } from './checker.ts';

const RULE = 'relief';
/** Time allowed for an election and synchronization. */
const TICKS = 5;

export class GaspRecovery implements Checker {
  private readonly scene: CheckerContext;
  private readonly isApplicable: boolean;
  /** The last time that all boards served, a process started or a board was down. */
  private graceStartMs = 0;

  constructor(scene: CheckerContext) {
    this.scene = scene;
    const { faults } = scene.plan;
    this.isApplicable =
      faults.some(({ kind }) => kind === 'lastWords') &&
      faults.every(({ kind }) => kind === 'lastWords' || kind === 'failStop');
  }

  onStart(): void {
    this.graceStartMs = this.scene.ensemble.time.nowMs;
  }

  afterEvent(): void {
    if (!this.isApplicable) return;
    const { plan, ensemble } = this.scene;
    const { nowMs } = ensemble.time;
    const notServing = ensemble.boards.filter(({ isServing }) => !isServing);
    const resetsDeadline =
      notServing.length === 0 || notServing.some(({ isRunning }) => !isRunning);
    if (resetsDeadline) this.graceStartMs = nowMs;
    const waitedMs = nowMs - Math.max(this.graceStartMs, ensemble.falseGasps.quietFromMs);
    if (waitedMs < TICKS * plan.tickTimeMs) return;
    const sids = notServing.map(({ sid }) => sid).join(', ');
    throw new Violation(RULE, `${sids} not serving ${waitedMs} ms after the last false dying gasp`);
  }
}
