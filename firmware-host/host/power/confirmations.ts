/**
 * Confirmation numbers for overriding a refused `picket power off`. The user must repeat the
 * command with the number from the refusal, so a script that merely retries is refused again.
 */
import { randomInt } from 'node:crypto';
import type { Timers } from '../../../node/core/clock.ts';

export const CONFIRMATION_MINUTES = 5;

interface Confirmation {
  readonly number: number;
  readonly expiresAtMs: number;
}

export class Confirmations {
  private readonly timers: Timers;
  /** By sid, the number issued with the latest refusal. */
  private readonly confirmations = new Map<number, Confirmation>();

  constructor(timers: Timers) {
    this.timers = timers;
  }

  /** Issues a new number for board `sid`, which invalidates the previous one. */
  issue(sid: number): number {
    const number = randomInt(1000, 10_000);
    const expiresAtMs = this.timers.nowMs() + CONFIRMATION_MINUTES * 60_000;
    this.confirmations.set(sid, { number, expiresAtMs });
    return number;
  }

  /** Checks `number` against the latest refusal. Only one attempt is allowed. */
  redeem(sid: number, number: number | null): boolean {
    const confirmation = this.confirmations.get(sid);
    if (number === null || confirmation === undefined) return false;
    this.confirmations.delete(sid);
    return confirmation.number === number && this.timers.nowMs() < confirmation.expiresAtMs;
  }
}
