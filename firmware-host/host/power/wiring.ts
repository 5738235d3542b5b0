/** Detects miswired relays: a board that responds has power, whatever its relay reports. */
import type { Sight } from './ensemble.ts';
import { type Outcome, outcome } from './orders.ts';

/**
 * Returns a failure if the relay reports off while the board responds: `on` might then cut its
 * power.
 */
export function contradiction(sid: number, isOn: boolean | null, sight: Sight): Outcome | null {
  if (isOn !== false || !sight.answers) return null;
  const what = `The relay of board ${sid} reports that it is off, but its server responds`;
  return outcome('failed', `${what}. ${exchangedText(sid)} Nothing was switched.`);
}

/** The likely cause and the remedy, in one sentence. */
export function exchangedText(sid: number): string {
  const remedy = `correct contact= in picket.power.${sid}`;
  return `The relay contact is inverted, or it powers something else: ${remedy}.`;
}
