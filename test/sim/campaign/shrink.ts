/**
 * Shrinks a failing plan while the same rule still fails. It removes the time after the failure,
 * then as many faults as possible (Zeller's delta debugging), then boards, clients and delays. Each
 * attempt is a full run, so there is a time budget.
 */
import type { Plan } from '../plan.ts';
import type { Verdict } from './verdict.ts';

export interface ShrinkOptions {
  /** Runs a plan and returns its verdict. */
  readonly evaluate: (plan: Plan) => Promise<Verdict>;
  readonly budgetMs: number;
  readonly nowMs: () => number;
}

export async function shrink(plan: Plan, first: Verdict, options: ShrinkOptions): Promise<Plan> {
  // What a directed plan forbids depends on all of its faults.
  if (first.violation === null || plan.forbids !== undefined) return plan;
  return await new Shrinker(plan, first, options).shrink(first);
}

class Shrinker {
  private best: Plan;
  private readonly rule: string;
  private readonly options: ShrinkOptions;
  private readonly endMs: number;

  constructor(plan: Plan, first: Verdict, options: ShrinkOptions) {
    this.best = plan;
    this.rule = first.violation?.rule ?? '';
    this.options = options;
    this.endMs = options.nowMs() + options.budgetMs;
  }

  async shrink(first: Verdict): Promise<Plan> {
    await this.truncateAt(Math.ceil(first.simulatedMs));
    await this.removeFaults();
    await this.simplifyEnvironment();
    await this.removeFaults();
    await this.shortenDuration();
    return this.best;
  }

  /** Truncates the plan at the time of the failure. */
  private async truncateAt(endMs: number): Promise<void> {
    const { best } = this;
    if (endMs >= best.durationMs) return;
    const faults = best.faults.filter(({ atMs }) => atMs <= endMs);
    await this.accept({ ...best, durationMs: endMs, faults });
  }

  /** Removes chunks of faults, halves first, until no single fault can be removed. */
  private async removeFaults(): Promise<void> {
    let length = Math.ceil(this.best.faults.length / 2);
    while (length >= 1) {
      let hasShrunk = false;
      for (let at = 0; at < this.best.faults.length; ) {
        const faults = this.best.faults.filter((_, index) => index < at || index >= at + length);
        if (await this.accept({ ...this.best, faults })) hasShrunk = true;
        else at += length;
      }
      if (length === 1 && !hasShrunk) return;
      if (this.isOutOfTime) return;
      length = length === 1 ? 1 : Math.ceil(length / 2);
    }
  }

  private async simplifyEnvironment(): Promise<void> {
    const { participants, clients } = this.best;
    // Reconfigurations and repairs depend on the number of boards.
    const isResizable = this.best.reconfig === undefined && this.best.repair === undefined;
    for (const count of isResizable ? [1, 3, 4] : []) {
      if (count < participants && (await this.accept({ ...this.best, participants: count }))) break;
    }
    if (isResizable && this.best.observers > 0) await this.accept({ ...this.best, observers: 0 });
    for (let count = 1; count < clients; count += 1) {
      if (await this.accept({ ...this.best, clients: count })) break;
    }
    await this.accept({ ...this.best, window: 1 });
    await this.accept({ ...this.best, lateOneIn: 0 });
    await this.accept({ ...this.best, delayMaxMs: 1 });
    await this.accept({ ...this.best, diskLatencyMaxMs: 1 });
  }

  private async shortenDuration(): Promise<void> {
    for (let part = 2; part <= 8; part *= 2) {
      const durationMs = Math.ceil(this.best.durationMs * (1 - 1 / part));
      const faults = this.best.faults.filter(({ atMs }) => atMs <= durationMs);
      await this.accept({ ...this.best, durationMs, faults });
    }
  }

  private get isOutOfTime(): boolean {
    return this.options.nowMs() >= this.endMs;
  }

  /** Keeps the smaller plan if it violates the same rule. */
  private async accept(candidate: Plan): Promise<boolean> {
    if (this.isOutOfTime || !hasValidTargets(candidate)) return false;
    const { violation } = await this.options.evaluate(candidate);
    if (violation?.rule !== this.rule) return false;
    this.best = candidate;
    return true;
  }
}

/** Whether every fault targets a board that exists in the plan. */
function hasValidTargets({ participants, observers, faults }: Plan): boolean {
  const boards = participants + observers;
  return faults.every((fault) => {
    const sids = [
      'target' in fault && fault.target !== 'leader' ? fault.target : 1,
      'other' in fault ? fault.other : 1,
    ];
    return sids.every((sid) => sid <= boards);
  });
}
