/** What the steps and the judges of a run with boards both look at. */
import type { BoardEvent, Boards } from '../boards/boards.ts';
import type { Fault } from '../boards/faults.ts';
import type { Scenario } from '../scenario/scenario.ts';
import type { BoardStates } from './board-states.ts';
import type { Recorder } from './recorder.ts';
import type { RunClock } from './run-clock.ts';

export interface Scene {
  readonly scenario: Scenario;
  readonly clock: RunClock;
  readonly recorder: Recorder;
  readonly boards: Boards;
  readonly states: BoardStates;
  /** How long the lab waits for something that has to happen, such as an election. */
  readonly patienceMs: number;
  readonly faults: MadeFault[];
  /** Peers that the lab did not end, with the last lines of their logs. */
  readonly endings: (Extract<BoardEvent, { type: 'ended' }> & {
    readonly log: readonly string[];
  })[];
}

export interface MadeFault {
  readonly fault: Fault;
  /** The boards that it was aimed at. */
  readonly sids: readonly number[];
  readonly text: string;
  /** Who led just before. */
  readonly leader: number | undefined;
  /** How it differs from the real thing on this kind of board. */
  readonly caveat: string | undefined;
  readonly askedMs: number;
  /** When it began to take effect. */
  readonly fromMs: number;
  /** When the lab knew that it had, on all its boards. On real boards that is seconds later. */
  readonly certainMs: number;
  /** When its repair began; infinite until then. */
  toMs: number;
}

/** Waits until every board says anew that it serves. Resolves to those that do not. */
export async function awaitAllBoards({
  clock,
  boards,
  states,
  patienceMs,
}: Scene): Promise<number[]> {
  const sinceMs = clock.nowMs();
  const missing = (): number[] =>
    boards.all.map(({ sid }) => sid).filter((sid) => !states.serves(sid, sinceMs));
  await clock.until(patienceMs, () => missing().length === 0);
  return missing();
}
