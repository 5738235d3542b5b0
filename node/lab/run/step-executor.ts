/** Executes the steps of a plan on the boards: injects faults, waits, and repairs them. */
import { Prng } from '../../core/prng.ts';
import type { Effect, Injected } from '../boards/boards.ts';
import { type Fault, sidsOf } from '../boards/faults.ts';
import { isGuaranteePending } from '../guarantees/during-faults.ts';
import { formatElapsed, toSentence } from '../report/format.ts';
import type { PlannedStep } from '../scenario/plan.ts';
import type { FaultStep } from '../scenario/scenario.ts';
import { absentOf, resolveTarget, type Situation } from '../scenario/targets.ts';
import { boardsText, faultText, repairText } from './fault-text.ts';
import { awaitAllBoards, type InjectedFault, type RunState } from './run-state.ts';

/** If a fault is extended by more than this, the record gets a note with the reason. */
const QUIET_OVERTIME_MS = 2000;

export class StepExecutor {
  /** The reason why a step failed. Later steps depend on it, so they are skipped. */
  abortReason: string | undefined;
  private readonly run: RunState;
  private readonly isByHand: boolean;
  private readonly active = new Map<InjectedFault, Injected>();
  private named: readonly number[] = [];

  constructor(run: RunState, isByHand: boolean) {
    this.run = run;
    this.isByHand = isByHand;
  }

  /** Checks that the boards support every fault in the plan, before any is injected. */
  checkSupported(plan: readonly PlannedStep[]): void {
    const { boards } = this.run;
    const sids = boards.all.map(({ sid }) => sid);
    for (const { action } of plan) {
      if (action.type !== 'fault') continue;
      const absent = absentOf([...action.target, ...action.other], boards.all);
      if (absent !== undefined) this.giveUp(action.sentence, `there is no ${absent}`);
      const reasons = sids.flatMap((sid) => {
        const others = sids.filter((other) => other !== sid);
        const support = boards.support(action.faultOf([sid], others));
        return support.can === 'not' ? [support.why] : [];
      });
      if (reasons.length === sids.length) this.giveUp(action.sentence, reasons[0] ?? '');
    }
  }

  async executeStep(step: PlannedStep): Promise<void> {
    const { clock, states, waitTimeoutMs } = this.run;
    const { action } = step;
    const waited = `after ${formatElapsed(waitTimeoutMs)}`;
    if (action.type === 'fault') await this.faultStep(action, step);
    else if (action.type === 'repair everything') await this.repairAll();
    else if (action.type === 'correct the server lists') await this.correctLists(action.sentence);
    else if (action.type === 'wait for a leader') {
      const sinceMs = clock.nowMs();
      const leader = await clock.until(waitTimeoutMs, () => states.leader(sinceMs));
      if (leader === null) this.giveUp(action.sentence, `there was no leader ${waited}`);
    } else if (action.type === 'wait for all boards') {
      const missing = await awaitAllBoards(this.run);
      if (missing.length > 0)
        this.giveUp(action.sentence, `${boardsText(missing)} still did not serve ${waited}`);
    }
  }

  /** For workloads that inject faults themselves. */
  async inject(fault: Fault): Promise<(() => Promise<void>) | null> {
    await this.injectFault(faultText(fault, undefined).text, fault, sidsOf(fault), undefined);
    const injectedFault = [...this.active.keys()].findLast((it) => it.fault === fault);
    return injectedFault === undefined ? null : () => this.repair([injectedFault]);
  }

  repairAll(): Promise<void> {
    return this.repair([...this.active.keys()]);
  }

  private async faultStep(action: FaultStep, { ms, seed, board }: PlannedStep): Promise<void> {
    const { clock, waitTimeoutMs } = this.run;
    const sides = await clock.until(waitTimeoutMs, () => {
      const prng = new Prng(seed);
      const now = this.situation(board === undefined ? this.named : [board]);
      const sids = resolveTarget(action.target, now, prng);
      if (sids === null) return null;
      // Exclude the first side's boards when resolving "the others" or "a follower".
      const boards = now.boards.map((it) =>
        sids.includes(it.sid) ? { ...it, hasFault: true } : it,
      );
      const named = action.other.includes('the others') ? sids : now.named;
      const others =
        resolveTarget(action.other, { ...now, boards, named }, prng)?.filter(
          (sid) => !sids.includes(sid),
        ) ?? [];
      return (others.length > 0 || action.other.length === 0) && { sids, others };
    });
    if (sides === null)
      return this.giveUp(
        action.sentence,
        `no board matched within ${formatElapsed(waitTimeoutMs)}`,
      );
    this.named = sides.sids;
    const fault = action.faultOf(sides.sids, sides.others);
    await this.injectFault(action.sentence, fault, sides.sids, ms);
  }

  private async correctLists(step: string): Promise<void> {
    const { boards, scenario } = this.run;
    const servers = boards.all.map(({ sid }) => sid);
    const sids = servers.filter(
      (sid) => (scenario.layout.boards[sid - 1]?.servers ?? servers).length < servers.length,
    );
    if (sids.length > 0)
      await this.injectFault(step, { kind: 'stop', sids, change: { servers } }, sids, 0);
  }

  private async injectFault(
    step: string,
    fault: Fault,
    sids: readonly number[],
    forMs: number | undefined,
  ): Promise<void> {
    const { boards, clock, recorder, states, faults } = this.run;
    clock.signal.throwIfAborted();
    const support = boards.support(fault);
    if (support.can === 'not') return this.giveUp(step, support.why);
    const leader = states.leader();
    const { label, text } = faultText(fault, leader);
    if (fault.kind === 'power') states.unplugging = sids;
    const injected = await boards.inject(fault);
    states.unplugging = [];
    const fromMs = clock.timeOf(injected.atMs);
    const caveat = support.can === 'partly' ? toSentence(support.why) : undefined;
    recorder.add(
      { type: 'fault', id: faults.length, boards: sids, label, text, ...this.delayOf(injected) },
      fromMs,
    );
    if (fault.kind === 'power') for (const sid of sids) this.switched(sid, false, injected);
    if (caveat !== undefined && !faults.some((earlier) => earlier.caveat === caveat))
      recorder.add({ type: 'note', text: caveat });
    const injectedFault = {
      fault,
      sids,
      text,
      leader,
      caveat,
      requestedMs: clock.timeOf(injected.requestedMs),
      fromMs,
      confirmedMs: clock.nowMs(),
      toMs: Number.POSITIVE_INFINITY,
    };
    faults.push(injectedFault);
    this.active.set(injectedFault, injected);
    if (forMs === undefined) return;
    await clock.pause(forMs);
    await this.repair([injectedFault]);
  }

  /** Extends faults on a slow machine, where a late election would look like a violation. */
  private async awaitGuarantees(due: readonly InjectedFault[]): Promise<void> {
    const { clock, recorder, waitTimeoutMs } = this.run;
    const isKept = (): boolean =>
      !due.some((injectedFault) => isGuaranteePending(this.run, injectedFault));
    const quietMs = Math.min(waitTimeoutMs, QUIET_OVERTIME_MS);
    if ((await clock.until(quietMs, isKept)) || quietMs === waitTimeoutMs || clock.signal.aborted)
      return;
    const text =
      `The fault lasts up to ${formatElapsed(waitTimeoutMs)} longer (--patience): the lab ` +
      'is waiting for the write or the new leader that the scenario expects.';
    recorder.add({ type: 'note', text });
    await clock.until(waitTimeoutMs - quietMs, isKept);
  }

  private async repair(due: readonly InjectedFault[]): Promise<void> {
    const { clock, recorder, faults } = this.run;
    await this.awaitGuarantees(due);
    for (const injectedFault of due) {
      clock.signal.throwIfAborted();
      const injected = this.active.get(injectedFault);
      if (injected === undefined) continue;
      this.active.delete(injectedFault);
      injectedFault.toMs = clock.nowMs();
      const effect = await injected.undo();
      const atMs = clock.timeOf(effect.atMs);
      const others = [...this.active.keys()].map(({ fault }) => fault);
      const text = repairText(injectedFault.fault, others);
      recorder.add(
        { type: 'repair', id: faults.indexOf(injectedFault), text, ...this.delayOf(effect) },
        atMs,
      );
      for (const sid of injectedFault.sids) {
        if (!this.faultsOn(sid).some(({ fault }) => fault.kind === 'power'))
          this.switched(sid, true, effect);
      }
    }
  }

  private switched(sid: number, isOn: boolean, { atMs, eachAtMs }: Effect): void {
    const { clock, states } = this.run;
    states.switched(sid, isOn, clock.timeOf(eachAtMs?.get(sid) ?? atMs));
  }

  private situation(named: readonly number[]): Situation {
    const { boards, states } = this.run;
    const all = boards.all.map(({ sid, domains }) => ({
      sid,
      domains,
      state: states.stateOf(sid),
      hasFault: this.faultsOn(sid).length > 0,
    }));
    return { boards: all, leader: states.leader(), named };
  }

  private faultsOn(sid: number): InjectedFault[] {
    return [...this.active.keys()].filter(({ sids }) => sids.includes(sid));
  }

  private delayOf({ requestedMs, atMs }: Effect): { personMs?: number } {
    return this.isByHand ? { personMs: Math.round(atMs - requestedMs) } : {};
  }

  private giveUp(step: string, why: string): void {
    if (this.abortReason !== undefined) return;
    this.abortReason = `The step "${step}" was not executed. ${toSentence(why)}`;
    this.run.recorder.add({ type: 'not tried', text: this.abortReason });
  }
}
