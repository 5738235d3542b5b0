/** Polls a real board to detect when it goes offline and when it comes back. */
import { setTimeout as delay } from 'node:timers/promises';
import { askWord } from '../../../client/four-letter-word.ts';
import type { Board } from '../boards.ts';

const EVERY_MS = 50;
const SILENCE_MS = 1500;

export interface Pulse {
  readonly board: Board;
  readonly answers: boolean;
  /** Since when the board has been continuously reachable or unreachable. */
  readonly sinceMs: number;
}

/** Sends at least one more probe after `isOver` returns true. */
export async function takePulse(
  board: Board,
  isOver: (last: Pulse | undefined) => boolean,
): Promise<Pulse> {
  for (let pulse: Pulse | undefined; ; await delay(EVERY_MS)) {
    const isLast = isOver(pulse);
    const askedMs = performance.now();
    const answers = await isHeard(board);
    // One failed probe is inconclusive: a server drops connections when its leader wait times out.
    const isSure = answers || pulse?.answers === false;
    if (pulse?.answers !== answers) {
      // It failed between two probes. Use the earlier time, so the fault precedes its effects.
      const silentMs = pulse === undefined ? askedMs : askedMs - EVERY_MS;
      pulse = { board, answers, sinceMs: answers ? performance.now() : silentMs };
    }
    if (isLast && isSure) return pulse;
  }
}

export async function isHeard({ client }: Board): Promise<boolean> {
  return (await askWord('srvr', { ...client, timeoutMs: SILENCE_MS })) !== '';
}
