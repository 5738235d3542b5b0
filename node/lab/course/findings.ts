/** The verdict on a promise of a demonstration, from what contradicts it. */
import type { Finding } from '../record.ts';

const OBJECTIONS_MAX = 10;

/** `checked` counts what was looked at: a promise about nothing is not tried. */
export function findingOf(checked: number, objections: readonly string[], proof: string): Finding {
  if (objections.length > 0) {
    const more = objections.length - OBJECTIONS_MAX;
    const rest = more > 0 ? [`And ${more} more like these.`] : [];
    return { verdict: 'broken', evidence: [...objections.slice(0, OBJECTIONS_MAX), ...rest] };
  }
  if (checked === 0) return notTried('Nothing happened that this promise is about.');
  return { verdict: 'held', evidence: [proof] };
}

export function notTried(why: string): Finding {
  return { verdict: 'not tried', evidence: [why] };
}
