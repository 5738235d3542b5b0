/** Plans narrowed to a bug's trigger, so that a few short runs find it. */

import { generatePlan, type Plan, type Target, type TimedFault } from '../plan.ts';
import { generateScenarioPlan, SCENARIOS } from '../self-care/scenarios.ts';
import type { Bug } from './bug.ts';

/** Resizes the ensemble and drops faults for boards that no longer exist. */
export function withBoards(plan: Plan, participants: number, observers: number): Plan {
  const exists = (sid: Target): boolean => sid === 'leader' || sid <= participants + observers;
  const faults = plan.faults.filter(
    (fault) =>
      exists('target' in fault ? fault.target : 'leader') &&
      exists('other' in fault ? fault.other : 'leader'),
  );
  return { ...plan, participants, observers, faults };
}

/** Searches with a directed plan for repair or automatic voters. */
export function inScenario(
  name: keyof typeof SCENARIOS,
  seedsMax = 5,
): Pick<Bug, 'narrow' | 'seedsMax'> {
  return { narrow: ({ seed }) => generateScenarioPlan(SCENARIOS[name], seed), seedsMax };
}

const SHORT_MS = 8000;

/** Three boards, fast clients and the full workload. */
export function busyPlan({ seed }: Plan): Plan {
  const plan = withBoards(generatePlan(seed, SHORT_MS), 3, 0);
  const clients = { clients: 4, window: 4, thinkMaxMs: 40, dataBytesMax: 8 };
  const timing = { tickTimeMs: 200, lateOneIn: 0, publishes: false, vanishes: false };
  return { ...plan, ...clients, ...timing, workload: 'wide' };
}

/** No faults. */
export function faultFreePlan(plan: Plan): Plan {
  return { ...busyPlan(plan), faults: [], vanishes: true };
}

/** The only faults are leadership transfers and leader kills. */
export function failoverPlan(plan: Plan): Plan {
  const { seed } = plan;
  const faults: TimedFault[] = [];
  for (let atMs = 1500 + 10 * seed; atMs < SHORT_MS; atMs += 900) {
    const isTransfer = faults.length % 2 === 0;
    const forMs = 600;
    if (isTransfer) faults.push({ kind: 'handOver', target: 'leader', atMs, forMs });
    else faults.push({ kind: 'fell', how: 'kill', atMs, forMs });
  }
  return { ...busyPlan(plan), faults };
}

/** Clients keep moving between servers. */
export function reconnectPlan(plan: Plan): Plan {
  const count = Math.floor((SHORT_MS - 1000) / 150);
  const faults = Array.from({ length: count }, (_, index): TimedFault => {
    return { kind: 'moveClients', atMs: 1000 + index * 150 + (plan.seed % 100), forMs: 1 };
  });
  return { ...busyPlan(plan), faults };
}

export function publishingPlan(plan: Plan): Plan {
  return {
    ...failoverPlan(plan),
    publishes: true,
    broker: 'reliable',
    subscribers: 0,
    hasLocks: false,
  };
}

/** The workload ends during a failover, so that later changes do not repair a wrong lock topic. */
export function lockPlan(broker: Plan['broker']): (plan: Plan) => Plan {
  return (plan) => {
    const base = publishingPlan(plan);
    const durationMs = (base.faults.at(3)?.atMs ?? SHORT_MS) + 20;
    return { ...base, faults: base.faults.slice(0, 4), durationMs, broker, hasLocks: true };
  };
}

export function lossyBrokerPlan(plan: Plan): Plan {
  return { ...publishingPlan(plan), broker: 'lossy' };
}

/** Slower than `publishingPlan`, so that subscribers can catch up between the faults. */
export function brokerFailoverPlan(plan: Plan): Plan {
  const base = publishingPlan(plan);
  const faults = base.faults.slice(0, 4).map((fault) => ({ ...fault, atMs: 2 * fault.atMs }));
  const timing = { durationMs: 1.5 * SHORT_MS, thinkMaxMs: 200 };
  return { ...base, ...timing, faults, broker: 'floating', subscribers: 8 };
}

export function reconfiguredBridgePlan(plan: Plan): Plan {
  return { ...publishingPlan(plan), broker: 'reconfigured' };
}
