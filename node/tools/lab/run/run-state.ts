/** The state that a lab run's steps and guarantee checks share. Model workloads have none. */
import type { BoardEvent } from '../boards/boards.ts';
import type { Outages, WatchedRun } from './outages.ts';

export interface RunState extends WatchedRun {
  readonly outages: Outages;
  /** Server exits that the lab did not request, each with the last lines of the log. */
  readonly exits: (Extract<BoardEvent, { type: 'ended' }> & {
    readonly log: readonly string[];
  })[];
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
