/** Plans in which the same fault strikes the same board again and again. */
import { SERVED_MS } from '../../node/core/boards/leader-preference.ts';
import { Prng } from '../../node/core/prng.ts';
import {
  type Fault,
  generateLeaderPlan,
  generatePlan,
  type Plan,
  type TimedFault,
} from './plan.ts';

const OUTAGES = ['kill', 'powerCut', 'hang', 'isolate', 'secede'] as const;
const LIGHT_LOAD = { tickTimeMs: 2000, clients: 2, thinkMaxMs: 800, window: 1, publishes: false };

export function generateRepeatPlan(seed: number, durationMs: number): Plan {
  const prng = new Prng(seed ^ 0x4e9e);
  if (prng.oneIn(4)) return generateFlappingLeaderPlan(seed);
  if (prng.oneIn(3)) return generateRouterPlan(seed, durationMs);
  const plan = generatePlan(seed, durationMs);
  const kind = prng.pick([...OUTAGES, 'stop', 'failStop', 'stall'] as const);
  const target = 1 + prng.below(plan.participants + plan.observers);
  const forMs = 1 + prng.below(prng.pick([100, 3000]));
  // The board often has no time to recover from one strike before the next.
  const everyMs = forMs + 200 + prng.below(prng.pick([500, 5000]));
  return { ...plan, faults: repeat({ kind, target }, 2000, forMs, everyMs, durationMs) };
}

/** An observer's router keeps restarting. checkers/recovery.ts applies. */
export function generateRouterPlan(seed: number, durationMs: number): Plan {
  const prng = new Prng(seed ^ 0x4a7e);
  const plan = { ...generateLeaderPlan(seed, durationMs), ...LIGHT_LOAD, observers: 1 };
  const fault = { kind: 'routerRestart', target: plan.participants + 1 } as const;
  const forMs = 1 + prng.below(prng.pick([10, 10, 4000]));
  const everyMs = 2 * forMs + 7000 + prng.below(1000);
  return { ...plan, faults: repeat(fault, 3000, forMs, everyMs, durationMs) };
}

/** The preferred board fails shortly after each chance to lead. checkers/preference.ts applies. */
export function generateFlappingLeaderPlan(seed: number): Plan {
  const prng = new Prng(seed ^ 0xf1a9);
  const forMs = 3000 + prng.below(3000);
  const everyMs = forMs + SERVED_MS + 8000 + prng.below(8000);
  const durationMs = 3 * everyMs + forMs;
  const fault = { kind: prng.pick(OUTAGES), target: 1 };
  const faults = repeat(fault, everyMs, forMs, everyMs, durationMs);
  const preference = { homeSids: [1] };
  return { ...generateLeaderPlan(seed, durationMs), ...LIGHT_LOAD, preference, faults };
}

function repeat(
  fault: Fault,
  firstMs: number,
  forMs: number,
  everyMs: number,
  endMs: number,
): TimedFault[] {
  const faults: TimedFault[] = [];
  for (let atMs = firstMs; atMs < endMs; atMs += everyMs) faults.push({ ...fault, atMs, forMs });
  return faults;
}
