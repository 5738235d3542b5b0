/** Helpers for course workloads that control the boards directly and wait for their states. */
import { parseSrvr } from '../../../client/session/srvr-response.ts';
import { BoardsError } from '../boards/boards.ts';
import type { BoardState } from '../record.ts';
import { eventsOf } from '../report/spans.ts';
import { boardsText } from '../run/fault-text.ts';
import type { Maybe } from '../run/run-clock.ts';
import type { WorkloadContext } from '../workload.ts';

export function stateOf(
  { events }: WorkloadContext,
  board: number | undefined,
): BoardState | undefined {
  return eventsOf(events, 'board').findLast((it) => it.board === board)?.state;
}

/** The last zxid that the board has applied; 0 if it is not serving. */
export async function queryZxid(context: WorkloadContext, board: number): Promise<number> {
  return parseSrvr(await context.sendFourLetterWord(board, 'srvr')).zxid;
}

export async function awaitState(
  context: WorkloadContext,
  boards: readonly number[],
  state: BoardState,
): Promise<void> {
  await waitFor(context, `${boardsText(boards)} to be ${state}`, () =>
    boards.every((board) => stateOf(context, board) === state),
  );
}

/** Calls `poll` until it has a result. A timeout aborts the run; the error cites `description`. */
export async function waitFor<T>(
  context: WorkloadContext,
  description: string,
  poll: () => Maybe<T> | Promise<Maybe<T>>,
): Promise<T> {
  const result = await context.until(context.waitTimeoutMs, poll);
  if (result === null) throw new BoardsError(`timed out waiting for ${description}`);
  return result;
}
