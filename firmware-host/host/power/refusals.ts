/**
 * Confirmation numbers for overriding a refused `off`. The user must repeat the command with the
 * number from the refusal, so a script that merely retries cannot override it.
 */
import { randomInt } from 'node:crypto';
import type { Timers } from '../../../node/core/clock.ts';

export const NUMBER_MINUTES = 5;

interface Refusal {
  readonly number: number;
  readonly untilMs: number;
}

export class Refusals {
  private readonly timers: Timers;
  /** The latest refusal for each board. */
  private readonly refusals = new Map<number, Refusal>();

  constructor(timers: Timers) {
    this.timers = timers;
  }

  /** Issues a new number for board `sid`, which invalidates the previous one. */
  refuse(sid: number): number {
    const number = randomInt(1000, 10_000);
    this.refusals.set(sid, { number, untilMs: this.timers.nowMs() + NUMBER_MINUTES * 60_000 });
    return number;
  }

  /** Checks `number` against the latest refusal. Only one attempt is allowed. */
  isOverridden(sid: number, number: number | null): boolean {
    const refusal = this.refusals.get(sid);
    if (number === null || refusal === undefined) return false;
    this.refusals.delete(sid);
    return refusal.number === number && this.timers.nowMs() < refusal.untilMs;
  }
}
