/** Executes the steps of a plan on the boards: injects faults, waits, and repairs them. */
import { Prng } from '../../../core/prng.ts';
import {
  BoardsError,
  type FaultTiming,
  type InjectionHandle,
  initialMembersOf,
} from '../boards/boards.ts';
import { type Fault, sidsOf } from '../boards/faults.ts';
import { isGuaranteePending } from '../guarantees/during-faults.ts';
import { findUnrepaired, haveVotersChanged } from '../guarantees/self-care.ts';
import { formatElapsed, toSentence } from '../report/format.ts';
import { eventsOf } from '../report/spans.ts';
import type { PlannedStep } from '../scenario/plan.ts';
import type { Action, FaultStep, ReplaceStep } from '../scenario/scenario.ts';
import { type EnsembleState, findAbsentTarget, resolveTarget } from '../scenario/targets.ts';
import { boardsText, faultText, repairText } from './fault-text.ts';
import type { InjectedFault } from './injected-fault.ts';
import { growTree } from './lab-tree.ts';
import { awaitAllBoards, type RunState } from './run-state.ts';

/** If `awaitGuarantees` delays a repair by more than this, it records a note with the reason. */
const SILENT_EXTENSION_MS = 2000;

export class StepExecutor {
  /** The reason why a step failed. Later steps depend on it, so they are skipped. */
  abortReason: string | undefined;
  private readonly run: RunState;
  private readonly isManual: boolean;
  private readonly active = new Map<InjectedFault, InjectionHandle & { readonly id: number }>();
  private lastTargets: readonly number[] = [];
  /** The current members of the ensemble; undefined until a board is replaced. */
  private members: readonly number[] | undefined;

  constructor(run: RunState, isManual: boolean) {
    this.run = run;
    this.isManual = isManual;
  }

  /** Checks that the boards support every fault in the plan, before any is injected. */
  checkSupported(plan: readonly PlannedStep[]): void {
    const { boards } = this.run;
    const sids = boards.all.map(({ sid }) => sid);
    for (const { action } of plan) {
      if (action.type === 'replace' && boards.replace === undefined)
        this.abortAt(action.sentence, 'the lab does not change the members of real boards');
      if (action.type === 'wait for a voter change' && boards.kind === 'real')
        this.abortAt(action.sentence, 'the lab does not track the voters of real boards');
      if (action.type === 'grow' && boards.kind === 'real')
        this.abortAt(action.sentence, 'the lab does not grow the tree of real boards');
      if (action.type !== 'fault') continue;
      const absent = findAbsentTarget([...action.target, ...action.other], boards.all);
      if (absent !== undefined) this.abortAt(action.sentence, `there is no ${absent}`);
      const named = action.target.filter((part) => typeof part === 'number');
      const candidates = named.length > 0 ? named : sids;
      const reasons = candidates.flatMap((sid) => {
        const others = sids.filter((other) => other !== sid);
        const support = boards.support(action.createFault([sid], others));
        return support.level === 'none' ? [support.reason] : [];
      });
      if (reasons.length === candidates.length) this.abortAt(action.sentence, reasons[0] ?? '');
    }
  }

  async executeStep(step: PlannedStep): Promise<void> {
    const { action } = step;
    if (action.type === 'fault') await this.runFaultStep(action, step);
    else if (action.type === 'replace') await this.runReplaceStep(action, step);
    else if (action.type === 'grow') await this.runGrowStep(action.sentence, action.bytes);
    else if (action.type === 'repair everything') await this.repairAll();
    else if (action.type === 'repair any fault' || action.type === 'repair the last fault')
      await this.repairOne(step);
    else if (action.type === 'correct the server lists')
      await this.correctServerLists(action.sentence);
    else await this.runWaitStep(action);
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

  private async runWaitStep(action: Action): Promise<void> {
    const { clock, recorder, states, waitTimeoutMs } = this.run;
    const timeoutText = `after ${formatElapsed(waitTimeoutMs)}`;
    if (action.type === 'wait for a leader') {
      const sinceMs = clock.nowMs();
      const leader = await clock.until(waitTimeoutMs, () => states.leader(sinceMs));
      if (leader === null) this.abortAt(action.sentence, `there was no leader ${timeoutText}`);
    } else if (action.type === 'wait for all boards') {
      const missing = await awaitAllBoards(this.run);
      if (missing.length > 0)
        this.abortAt(action.sentence, `${boardsText(missing)} still did not serve ${timeoutText}`);
    } else if (action.type === 'wait for a voter change') {
      if (await clock.until(waitTimeoutMs, () => haveVotersChanged(recorder.events))) return;
      const remedy = 'check picket.voters and picket.voters.delayMs under "settings"';
      this.abortAt(action.sentence, `the voters were unchanged ${timeoutText}; ${remedy}`);
    } else if (action.type === 'wait for the data repair') {
      if (await clock.until(waitTimeoutMs, () => findUnrepaired(this.run).length === 0)) return;
      const subject = `the data of ${boardsText(findUnrepaired(this.run))}`;
      const remedy = 'a repair needs "picket.repair: true" under "settings", and a leader';
      this.abortAt(action.sentence, `${subject} was not repaired ${timeoutText}; ${remedy}`);
    }
  }

  private async runGrowStep(step: string, bytes: number): Promise<void> {
    const { boards, clock, recorder, states, waitTimeoutMs } = this.run;
    const isGrown = await clock.until(waitTimeoutMs, () => {
      const serving = boards.all.filter(({ sid }) => states.isServing(sid));
      return serving.length > 0 && growTree(serving, bytes, clock.signal);
    });
    if (isGrown) recorder.add({ type: 'note', text: `The tree has grown to ${bytes / 1e6} MB.` });
    else {
      const remedy = 'they need a leader, and limits that allow this size';
      const timeout = formatElapsed(waitTimeoutMs);
      this.abortAt(step, `the boards did not accept the data within ${timeout}; ${remedy}`);
    }
  }

  private async repairOne({ action, seed }: PlannedStep): Promise<void> {
    const active = [...this.active.keys()];
    if (active.length === 0) return this.abortAt(action.sentence, 'no fault is active');
    const chosen =
      action.type === 'repair any fault' ? [new Prng(seed).pick(active)] : active.slice(-1);
    // Wait for all faults, or a write after this repair would count for the others.
    await this.repair(chosen, active);
  }

  private async runFaultStep(action: FaultStep, { ms, seed, board }: PlannedStep): Promise<void> {
    const { clock, waitTimeoutMs } = this.run;
    const sides = await clock.until(waitTimeoutMs, () => {
      const prng = new Prng(seed);
      const state = this.captureState(board === undefined ? this.lastTargets : [board]);
      const sids = resolveTarget(action.target, state, prng);
      if (sids === null) return null;
      // Exclude the boards in `sids` when resolving `action.other`, such as "a follower".
      const boards = state.boards.map((it) =>
        sids.includes(it.sid) ? { ...it, hasFault: true } : it,
      );
      const lastTargets = action.other.includes('the others') ? sids : state.lastTargets;
      const others =
        resolveTarget(action.other, { ...state, boards, lastTargets }, prng)?.filter(
          (sid) => !sids.includes(sid),
        ) ?? [];
      return (others.length > 0 || action.other.length === 0) && { sids, others };
    });
    if (sides === null)
      return this.abortAt(
        action.sentence,
        `no board matched within ${formatElapsed(waitTimeoutMs)}`,
      );
    this.lastTargets = sides.sids;
    const fault = action.createFault(sides.sids, sides.others);
    await this.injectFault(action.sentence, fault, sides.sids, ms);
  }

  private async runReplaceStep(action: ReplaceStep, { seed, board }: PlannedStep): Promise<void> {
    const { boards, clock, recorder, scenario, waitTimeoutMs } = this.run;
    const { sentence, target, spare } = action;
    const sids = await clock.until(waitTimeoutMs, () => {
      const state = this.captureState(board === undefined ? this.lastTargets : [board]);
      return resolveTarget(target, state, new Prng(seed));
    });
    const [leaving, other] = sids ?? [];
    if (leaving === undefined || other !== undefined)
      return this.abortAt(sentence, `it needs one board, and ${sids?.length ?? 0} matched`);
    this.lastTargets = [leaving];
    try {
      await boards.replace?.(leaving, spare);
    } catch (error) {
      if (!(error instanceof BoardsError)) throw error;
      return this.abortAt(sentence, error.message);
    }
    const before = this.members ?? initialMembersOf(scenario.layout);
    this.members = [...before.filter((sid) => sid !== leaving), spare];
    const text = `Board ${spare} has replaced board ${leaving} as a member, without a restart.`;
    recorder.add({ type: 'note', text });
  }

  private async correctServerLists(step: string): Promise<void> {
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
    durationMs: number | undefined,
  ): Promise<void> {
    const { boards, clock, recorder, states, faults, outages } = this.run;
    clock.signal.throwIfAborted();
    const support = boards.support(fault);
    if (support.level === 'none') return this.abortAt(step, support.reason);
    const leader = states.leader();
    const voters = eventsOf(recorder.events, 'voters').at(-1)?.voters;
    const { label, text } = faultText(fault, leader);
    if (fault.kind === 'power') states.unplugging = sids;
    outages.switching = sids;
    const handle = await boards.inject(fault);
    outages.switching = [];
    states.unplugging = [];
    const fromMs = clock.toRunTime(handle.atMs);
    const caveat = support.level === 'partial' ? toSentence(support.reason) : undefined;
    const id = recorder.nextFaultId();
    recorder.add(
      { type: 'fault', id, boards: sids, label, text, ...this.manualDelayOf(handle) },
      fromMs,
    );
    if (fault.kind === 'power') for (const sid of sids) this.recordPowerChange(sid, false, handle);
    if (caveat !== undefined && !faults.some((earlier) => earlier.caveat === caveat))
      recorder.add({ type: 'note', text: caveat });
    const injectedFault = {
      fault,
      sids,
      text,
      leader,
      voters: voters ?? this.members?.filter((sid) => !boards.all[sid - 1]?.isObserver),
      caveat,
      requestedMs: clock.toRunTime(handle.requestedMs),
      fromMs,
      confirmedMs: clock.nowMs(),
      toMs: Number.POSITIVE_INFINITY,
    };
    faults.push(injectedFault);
    this.active.set(injectedFault, { ...handle, id });
    if (durationMs === undefined) return;
    await clock.sleep(durationMs);
    await this.repair([injectedFault]);
  }

  /**
   * Delays a repair until the write or election that the scenario expects during the fault has
   * happened. Otherwise a slow machine would appear to violate the guarantee.
   */
  private async awaitGuarantees(faultsToRepair: readonly InjectedFault[]): Promise<void> {
    const { clock, recorder, waitTimeoutMs } = this.run;
    const areGuaranteesMet = (): boolean =>
      !faultsToRepair.some((injectedFault) => isGuaranteePending(this.run, injectedFault));
    const quietMs = Math.min(waitTimeoutMs, SILENT_EXTENSION_MS);
    if (
      (await clock.until(quietMs, areGuaranteesMet)) ||
      quietMs === waitTimeoutMs ||
      clock.signal.aborted
    )
      return;
    const text =
      `The fault lasts up to ${formatElapsed(waitTimeoutMs)} longer (--patience): the lab ` +
      'is waiting for the write, new leader or voter change that the scenario expects.';
    recorder.add({ type: 'note', text });
    await clock.until(waitTimeoutMs - quietMs, areGuaranteesMet);
  }

  private async repair(
    faultsToRepair: readonly InjectedFault[],
    faultsToAwait = faultsToRepair,
  ): Promise<void> {
    const { clock, recorder } = this.run;
    await this.awaitGuarantees(faultsToAwait);
    for (const injectedFault of faultsToRepair) {
      clock.signal.throwIfAborted();
      const handle = this.active.get(injectedFault);
      if (handle === undefined) continue;
      this.active.delete(injectedFault);
      injectedFault.toMs = clock.nowMs();
      const effect = await handle.undo();
      const atMs = clock.toRunTime(effect.atMs);
      const others = [...this.active.keys()].map(({ fault }) => fault);
      const text = repairText(injectedFault.fault, others);
      recorder.add({ type: 'repair', id: handle.id, text, ...this.manualDelayOf(effect) }, atMs);
      for (const sid of injectedFault.sids) {
        if (!this.getActiveFaults(sid).some(({ fault }) => fault.kind === 'power'))
          this.recordPowerChange(sid, true, effect);
      }
    }
  }

  private recordPowerChange(sid: number, isOn: boolean, { atMs, atMsBySid }: FaultTiming): void {
    const { clock, states } = this.run;
    states.onPowerChange(sid, isOn, clock.toRunTime(atMsBySid?.get(sid) ?? atMs));
  }

  private captureState(lastTargets: readonly number[]): EnsembleState {
    const { boards, states, scenario } = this.run;
    const all = boards.all.map(({ sid, domains }) => ({
      sid,
      domains,
      state: states.stateOf(sid),
      hasFault: this.getActiveFaults(sid).length > 0,
      isUnlisted: this.members
        ? !this.members.includes(sid)
        : scenario.layout.boards[sid - 1]?.isSpare === true,
    }));
    return { boards: all, leader: states.leader(), lastTargets };
  }

  private getActiveFaults(sid: number): InjectedFault[] {
    return [...this.active.keys()].filter(({ sids }) => sids.includes(sid));
  }

  private manualDelayOf({ requestedMs, atMs }: FaultTiming): { personMs?: number } {
    return this.isManual ? { personMs: Math.round(atMs - requestedMs) } : {};
  }

  private abortAt(step: string, reason: string): void {
    if (this.abortReason !== undefined) return;
    this.abortReason = `The step "${step}" was not executed. ${toSentence(reason)}`;
    this.run.recorder.add({ type: 'not tried', text: this.abortReason });
  }
}
