/** The state that a lab run's steps and guarantee checks share. Model workloads have none. */
import type { BoardEvent, Boards } from '../boards/boards.ts';
import type { Fault } from '../boards/faults.ts';
import type { Scenario } from '../scenario/scenario.ts';
import type { BoardStates } from './board-states.ts';
import type { Outages } from './outages.ts';
import type { Recorder } from './recorder.ts';
import type { RunClock } from './run-clock.ts';

export interface RunState {
  readonly scenario: Scenario;
  readonly clock: RunClock;
  readonly recorder: Recorder;
  readonly boards: Boards;
  readonly states: BoardStates;
  readonly outages: Outages;
  /** The timeout for anything that must eventually happen, such as an election. */
  readonly waitTimeoutMs: number;
  readonly faults: InjectedFault[];
  /** Server exits that the lab did not request, each with the last lines of the log. */
  readonly exits: (Extract<BoardEvent, { type: 'ended' }> & {
    readonly log: readonly string[];
  })[];
}

export interface InjectedFault {
  readonly fault: Fault;
  readonly sids: readonly number[];
  readonly text: string;
  /** The leader just before the fault. */
  readonly leader: number | undefined;
  /** The voters just before the fault. Undefined if they cannot have changed since the start. */
  readonly voters?: readonly number[] | undefined;
  /** How the emulation on this kind of board differs from the real fault. */
  readonly caveat: string | undefined;
  readonly requestedMs: number;
  /** When the fault started to take effect. */
  readonly fromMs: number;
  /** When the fault was confirmed on all its boards. On real boards, this is seconds later. */
  readonly confirmedMs: number;
  /** When the repair started; Infinity until then. */
  toMs: number;
}

/** Waits until a new poll shows every board serving. On timeout, returns those that are not. */
export async function awaitAllBoards(
  run: RunState,
  isExempt = (_sid: number): boolean => false,
): Promise<number[]> {
  const { clock, boards, states, waitTimeoutMs } = run;
  const sinceMs = clock.nowMs();
  const missing = (): number[] =>
    boards.all
      .map(({ sid }) => sid)
      .filter((sid) => !states.isServing(sid, sinceMs) && !isExempt(sid));
  await clock.until(waitTimeoutMs, () => missing().length === 0);
  return missing();
}
