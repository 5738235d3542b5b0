/** Plans with many observers, or with a distant one. */
import { Prng } from '../../node/core/prng.ts';
import { generateLeaderPlan, generatePlan, type Plan, type TimedFault } from './plan.ts';
import { addVoters } from './self-care/plans.ts';

export function generateObserverPlan(seed: number, durationMs = 30_000): Plan {
  const prng = new Prng(seed ^ 0x0b5e);
  return prng.oneIn(3) ? generateUplinkPlan(seed, durationMs) : generateCrowdPlan(seed, durationMs);
}

/** The only fault is the uplink of the last observer, so that checkers/stays-serving.ts applies. */
export function generateUplinkPlan(seed: number, durationMs: number): Plan {
  const prng = new Prng(seed ^ 0xd157);
  const load = { clients: 2, thinkMaxMs: 800, window: 1, publishes: false };
  const faults = [{ ...generateUplink(prng), atMs: 3000, forMs: durationMs }];
  const plan = generateLeaderPlan(seed, durationMs + 4000);
  return { ...plan, ...load, tickTimeMs: 2000, observers: 1 + prng.below(2), faults };
}

/** The default faults, often with a distant observer, and in half of the plans with standbys. */
function generateCrowdPlan(seed: number, durationMs: number): Plan {
  const prng = new Prng(seed ^ 0xc20d);
  const base = generatePlan(seed, durationMs);
  const participants = Math.max(3, base.participants);
  const faults: TimedFault[] = [...base.faults];
  if (prng.oneIn(2)) faults.push({ ...generateUplink(prng), atMs: 1000, forMs: durationMs });
  const load = { clients: Math.min(base.clients, 3), thinkMaxMs: 400, publishes: false };
  const plan = { ...base, ...load, participants, observers: 7 + prng.below(6), faults };
  return prng.oneIn(2) ? addVoters(plan, prng) : plan;
}

function generateUplink(prng: Prng) {
  const [roundTripMs, pauseMs] = [prng.pick([20, 60, 120]), 1000 + prng.below(4500)];
  return { kind: 'uplink', roundTripMs, pauseMs, everyMs: 9000 + prng.below(6000) } as const;
}
