/**
 * Finds expected events that never occurred in a campaign. That is a coverage gap, so the campaign
 * fails.
 */
import { HOST_SIGHTINGS, SIGHTINGS, type Sighting } from '../checkers/sightings.ts';

/** Expected only in long campaigns. */
const RARE: ReadonlySet<Sighting> = new Set([
  'torn tail',
  'start refused',
  'damaged snapshot skipped',
  'write of a session that has moved',
  'write of a closed session',
]);
const SEEDS_FOR_FREQUENT = 100;
const SEEDS_FOR_HOSTS = 20;
const SEEDS_FOR_ALL = 1000;

const OF_HOSTS: ReadonlySet<Sighting> = new Set(HOST_SIGHTINGS);

/** For campaigns with all faults or with host agents. Empty if there were too few seeds. */
export function unseen(
  counts: ReadonlyMap<string, number>,
  seeds: number,
  hasHosts = false,
): readonly Sighting[] {
  if (hasHosts && seeds < SEEDS_FOR_HOSTS) return [];
  if (hasHosts) return HOST_SIGHTINGS.filter((name) => (counts.get(name) ?? 0) === 0);
  if (seeds < SEEDS_FOR_FREQUENT) return [];
  const expected = SIGHTINGS.filter(
    (name) => !OF_HOSTS.has(name) && (seeds >= SEEDS_FOR_ALL || !RARE.has(name)),
  );
  return expected.filter((name) => (counts.get(name) ?? 0) === 0);
}
