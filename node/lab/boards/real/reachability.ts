/** Polls a real board to detect when it goes offline and when it comes back. */
import { setTimeout as delay } from 'node:timers/promises';
import { sendFourLetterWord } from '../../../client/four-letter-word.ts';
import type { Board } from '../boards.ts';

const EVERY_MS = 50;
const PROBE_TIMEOUT_MS = 1500;

export interface Reachability {
  readonly board: Board;
  readonly isUp: boolean;
  /** Since when the board has been continuously reachable or unreachable. */
  readonly sinceMs: number;
}

/** Sends at least one more probe after `isOver` returns true. */
export async function watchReachability(
  board: Board,
  isOver: (last: Reachability | undefined) => boolean,
): Promise<Reachability> {
  for (let current: Reachability | undefined; ; await delay(EVERY_MS)) {
    const isLast = isOver(current);
    const requestedMs = performance.now();
    const isUp = await isReachable(board);
    // One failed probe is inconclusive: a server drops connections when its leader wait times out.
    const isSure = isUp || current?.isUp === false;
    if (current?.isUp !== isUp) {
      // It failed between two probes. Use the earlier time, so the fault precedes its effects.
      const silentMs = current === undefined ? requestedMs : requestedMs - EVERY_MS;
      current = { board, isUp, sinceMs: isUp ? performance.now() : silentMs };
    }
    if (isLast && isSure) return current;
  }
}

export async function isReachable({ client }: Board): Promise<boolean> {
  return (await sendFourLetterWord('srvr', { ...client, timeoutMs: PROBE_TIMEOUT_MS })) !== '';
}
