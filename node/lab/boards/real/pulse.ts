/** Asks a real board again and again, to see when it falls silent and when it is back. */
import { setTimeout as delay } from 'node:timers/promises';
import { askWord } from '../../../client/four-letter-word.ts';
import type { Board } from '../boards.ts';

const EVERY_MS = 50;
const SILENCE_MS = 1500;

export interface Pulse {
  readonly board: Board;
  readonly answers: boolean;
  /** Since when it has answered, or has not, without exception. */
  readonly sinceMs: number;
}

/** The last question is asked after `isOver` has turned true. */
export async function takePulse(
  board: Board,
  isOver: (last: Pulse | undefined) => boolean,
): Promise<Pulse> {
  for (let pulse: Pulse | undefined; ; await delay(EVERY_MS)) {
    const isLast = isOver(pulse);
    const askedMs = performance.now();
    const answers = await isHeard(board);
    // A peer that gives up waiting for a leader closes its connections, so one silence is no proof.
    const isSure = answers || pulse?.answers === false;
    if (pulse?.answers !== answers) {
      // The board fell silent during the pause; the earlier end keeps the cause before its effects.
      const silentMs = pulse === undefined ? askedMs : askedMs - EVERY_MS;
      pulse = { board, answers, sinceMs: answers ? performance.now() : silentMs };
    }
    if (isLast && isSure) return pulse;
  }
}

export async function isHeard({ client }: Board): Promise<boolean> {
  return (await askWord('srvr', { ...client, timeoutMs: SILENCE_MS })) !== '';
}
