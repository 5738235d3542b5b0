/**
 * Finds expected events that never occurred in a campaign (a run of many seeds). That is a coverage
 * gap, so the campaign fails.
 */
import {
  COVERAGE_EVENTS,
  type CoverageEvent,
  HOST_AGENT_EVENTS,
  RECONFIG_EVENTS,
  SELF_CARE_EVENTS,
} from '../checkers/coverage.ts';

/** Expected only in long campaigns. */
const RARE_EVENTS: ReadonlySet<CoverageEvent> = new Set([
  ...SELF_CARE_EVENTS,
  'torn tail',
  'start refused',
  'damaged snapshot skipped',
  'write of a session that has moved',
  'write of a closed session',
  'MQTT resync without a gap',
  'MQTT broker failover',
  'MQTT broker failover with the leader',
  'MQTT load interrupted by a new leader',
  'MQTT reply of a deposed leader',
]);
const SEEDS_FOR_FREQUENT = 100;
const SEEDS_FOR_HOSTS = 20;
const SEEDS_FOR_ALL = 1000;

const SPECIAL_EVENTS: ReadonlySet<CoverageEvent> = new Set([
  ...HOST_AGENT_EVENTS,
  ...RECONFIG_EVENTS,
]);

/**
 * Returns the expected events that never occurred, or none if there were too few seeds. `campaign`
 * is its command-line option. Most focused campaigns expect nothing.
 */
export function coverageGaps(
  counts: ReadonlyMap<string, number>,
  seeds: number,
  campaign = '',
): readonly CoverageEvent[] {
  return expectedEvents(seeds, campaign).filter((name) => (counts.get(name) ?? 0) === 0);
}

function expectedEvents(seeds: number, campaign: string): readonly CoverageEvent[] {
  if (campaign === 'hosts') return seeds < SEEDS_FOR_HOSTS ? [] : HOST_AGENT_EVENTS;
  if (seeds < SEEDS_FOR_FREQUENT) return [];
  if (campaign === 'reconfig') return RECONFIG_EVENTS;
  if (campaign === 'self-care') return SELF_CARE_EVENTS;
  if (campaign !== '' && campaign !== 'cards') return [];
  const absent: readonly CoverageEvent[] = campaign === 'cards' ? SELF_CARE_EVENTS : [];
  return COVERAGE_EVENTS.filter(
    (name) =>
      !SPECIAL_EVENTS.has(name) &&
      !absent.includes(name) &&
      (seeds >= SEEDS_FOR_ALL || !RARE_EVENTS.has(name)),
  );
}
