/**
 * Counts the failure domains that two boards share: the more, the more likely they fail together.
 */
import type { Domains } from './domains.ts';

/** A domain that contains every board is ignored. */
export function nearness(domains: Domains, sids: readonly number[], a: number, b: number): number {
  let shared = 0;
  for (const [kind, name] of domains.get(a) ?? []) {
    const isIn = (sid: number): boolean => domains.get(sid)?.get(kind) === name;
    if (isIn(b) && !sids.every(isIn)) shared += 1;
  }
  return shared;
}
