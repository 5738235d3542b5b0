/** Helpers for course workloads that control the boards directly and wait for their states. */
import { BoardsError } from '../boards/boards.ts';
import type { BoardState } from '../record.ts';
import { eventsOf } from '../report/spans.ts';
import { boardsText } from '../run/fault-text.ts';
import type { Maybe } from '../run/run-clock.ts';
import type { Stage } from '../workload.ts';

export function stateOf({ events }: Stage, board: number | undefined): BoardState | undefined {
  return eventsOf(events, 'board').findLast((it) => it.board === board)?.state;
}

/** The last zxid that the board has applied; 0 if it is not serving. */
export async function zxidOf(stage: Stage, board: number): Promise<number> {
  return Number(/^Zxid: (\w+)$/m.exec(await stage.askWord(board, 'srvr'))?.[1] ?? 0);
}

export async function awaitState(
  stage: Stage,
  boards: readonly number[],
  state: BoardState,
): Promise<void> {
  await waitFor(stage, `${boardsText(boards)} to be ${state}`, () =>
    boards.every((board) => stateOf(stage, board) === state),
  );
}

/** Aborts the run if `what` does not happen within the timeout. */
export async function waitFor<T>(
  stage: Stage,
  what: string,
  look: () => Maybe<T> | Promise<Maybe<T>>,
): Promise<T> {
  const found = await stage.until(stage.patienceMs, look);
  if (found === null) throw new BoardsError(`timed out waiting for ${what}`);
  return found;
}
