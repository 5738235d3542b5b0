/** Plans with `picket.leader.prefer`: see checkers/preference.ts. */
import { SERVED_MS } from '../../node/core/boards/leader-preference.ts';
import { Prng } from '../../node/core/prng.ts';
import { generatePlan, type Plan, type TimedFault } from './plan.ts';

export type PreferenceSetup = NonNullable<Plan['preference']>;

/**
 * Two rounds of the default faults. The pause between them lets a transfer become due, so that it
 * happens shortly before the second round or within it.
 */
export function generatePreferencePlan(seed: number, durationMs: number): Plan {
  const prng = new Prng(seed ^ 0x9ef3);
  const roundMs = durationMs / 2;
  const plan = generatePlan(seed, roundMs);
  const participants = Math.max(3, plan.participants);
  const boards = participants + plan.observers;
  const secondMs = roundMs + SERVED_MS + prng.below(6000);
  const later = generatePlan(seed, durationMs).faults.filter(({ atMs }) => atMs >= roundMs);
  const faults: TimedFault[] = [
    ...plan.faults,
    ...later.map((fault) => ({ ...fault, atMs: fault.atMs - roundMs + secondMs })),
  ];
  // Elections favor high ids, so these are mostly elsewhere.
  const homeSids = prng.oneIn(2) ? [1] : [...new Set([1, 2 + prng.below(boards - 1)])];
  const outdated = prng.oneIn(4) ? { outdatedSid: 1 + prng.below(boards) } : {};
  const lightLoad = { clients: 2, thinkMaxMs: 800, dataBytesMax: 8, publishes: false };
  const preference = { homeSids, ...outdated };
  return {
    ...plan,
    ...lightLoad,
    participants,
    durationMs: secondMs + roundMs,
    preference,
    faults,
  };
}

/** The lines of one board's zoo.cfg. As after `picket join`, it has only its own domain. */
export function preferenceLines({ preference }: Plan, sid: number): string[] {
  if (preference === undefined) return [];
  const site = preference.homeSids.includes(sid) ? 'home' : 'away';
  const key = sid === preference.outdatedSid ? [] : ['picket.leader.prefer=site=home'];
  return [`picket.domain.${sid}=site=${site}`, ...key];
}
