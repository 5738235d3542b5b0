/** Builds the verdict on a course guarantee from a list of violations. */
import type { Finding } from '../record.ts';

const OBJECTIONS_MAX = 10;

/** `checked` is the number of items examined. If it is 0, the verdict is `not tried`. */
export function findingOf(checked: number, objections: readonly string[], proof: string): Finding {
  if (objections.length > 0) {
    const more = objections.length - OBJECTIONS_MAX;
    const rest = more > 0 ? [`And ${more} more.`] : [];
    return { verdict: 'broken', evidence: [...objections.slice(0, OBJECTIONS_MAX), ...rest] };
  }
  if (checked === 0) return notTried('Nothing in this run exercised this guarantee.');
  return { verdict: 'held', evidence: [proof] };
}

export function notTried(why: string): Finding {
  return { verdict: 'not tried', evidence: [why] };
}
