/** Polls a real board to detect when it goes offline and when it comes back. */
import { setTimeout as delay } from 'node:timers/promises';
import { sendFourLetterWord } from '../../../../client/session/four-letter-word.ts';
import type { Board } from '../boards.ts';

const PROBE_INTERVAL_MS = 50;
const PROBE_TIMEOUT_MS = 1500;

export interface Reachability {
  readonly board: Board;
  readonly isUp: boolean;
  /** Since when the board has been continuously reachable or unreachable. */
  readonly sinceMs: number;
}

/** Sends at least one more probe after `shouldStop` returns true. */
export async function pollReachability(
  board: Board,
  shouldStop: (last: Reachability | undefined) => boolean,
): Promise<Reachability> {
  for (let current: Reachability | undefined; ; await delay(PROBE_INTERVAL_MS)) {
    const isLast = shouldStop(current);
    const requestedMs = performance.now();
    const isUp = await isReachable(board);
    // Require two failed probes: a live server also drops connections when it loses its leader.
    const isConclusive = isUp || current?.isUp === false;
    if (current?.isUp !== isUp) {
      // The board may have failed right after the previous probe. Use that earlier time, so that
      // the report never shows the failure after its effects.
      const offlineSinceMs = current === undefined ? requestedMs : requestedMs - PROBE_INTERVAL_MS;
      current = { board, isUp, sinceMs: isUp ? performance.now() : offlineSinceMs };
    }
    if (isLast && isConclusive) return current;
  }
}

export async function isReachable({ client }: Board): Promise<boolean> {
  return (await sendFourLetterWord('srvr', { ...client, timeoutMs: PROBE_TIMEOUT_MS })) !== '';
}
