/**
 * If the only fault is one of slow-faults.ts, then one leader serves for as long as it lasts, once
 * the timeouts have adapted. Where they need not adapt, every server keeps serving. A pause
 * that no timeout outlasts may cause an election, which must be short.
 */
import { CAP_MS } from '../../../node/core/zab/adaptive-timeout.ts';
import { Violation } from '../../../node/tools/lab/checkers/violation.ts';
import { ADAPTATION_MS, needsAdaptation, SLOW_KINDS } from '../slow-faults.ts';
import type { Checker, CheckerContext } from './checker.ts';

const RULE = 'stays serving';

export class StaysServing implements Checker {
  private readonly scene: CheckerContext;
  private readonly fromMs: number = Number.POSITIVE_INFINITY;
  private readonly needsAll: boolean = false;
  private readonly outageMsMax: number = 0;
  private ledAtMs = 0;
  private epoch: number | undefined;

  constructor(scene: CheckerContext) {
    this.scene = scene;
    const { faults, lateOneIn, tickTimeMs } = scene.plan;
    const [fault, other] = faults;
    if (fault === undefined || other !== undefined || lateOneIn > 0 || tickTimeMs < 2000) return;
    if (![...SLOW_KINDS, 'uplink'].includes(fault.kind)) return;
    this.needsAll = !needsAdaptation(fault);
    if (fault.kind === 'pauses' && fault.pauseMs > CAP_MS) this.outageMsMax = fault.pauseMs;
    this.fromMs = fault.atMs + (this.needsAll ? 0 : ADAPTATION_MS);
  }

  afterEvent(): void {
    const { ensemble } = this.scene;
    const { nowMs } = ensemble.time;
    if (nowMs < this.fromMs || ensemble.leader !== undefined) this.ledAtMs = nowMs;
    if (nowMs < this.fromMs || nowMs - this.ledAtMs < this.outageMsMax) return;
    const epoch = ensemble.leader?.peer?.peer.epoch;
    this.epoch ??= epoch;
    if (epoch === undefined || epoch !== this.epoch)
      throw new Violation(RULE, 'a slow ensemble has lost its leader');
    const absent = this.needsAll ? ensemble.boards.find((it) => !it.isServing) : undefined;
    if (absent !== undefined) throw new Violation(RULE, `server ${absent.sid} does not serve`);
  }
}
