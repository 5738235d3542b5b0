/** Plans in which servers are declared dead, by false dying gasps or by host agents. */
import { Prng } from '../../node/core/prng.ts';
import { type Fault, generatePlan, type Plan, type TimedFault } from './plan.ts';
import { GASP_FAULTS } from './world/false-gasps.ts';
import { CABLE_FAULTS } from './world/serial-cable.ts';
import { HOST_AGENT_FAULTS } from './world/sim-host-agent.ts';
import { SUPERVISOR_FAULTS } from './world/sim-supervisor.ts';

/** A fast network and disks, and a light load. */
const LIGHT_LOAD = {
  clients: 2,
  thinkMaxMs: 400,
  window: 1,
  delayMaxMs: 5,
  lateOneIn: 0,
  lateMaxMs: 0,
  diskLatencyMaxMs: 5,
  publishes: false,
  dataBytesMax: 8,
} as const;

/**
 * False dying gasps and real fail-stops. Odd seeds have no other faults, so that
 * `checkers/gasp-recovery.ts` applies. One seed in four has host agents.
 */
export function generateDyingGaspPlan(seed: number, durationMs = 30_000): Plan {
  const plan = generatePlan(seed, durationMs);
  const prng = new Prng(seed);
  const participants = Math.max(3, plan.participants);
  const boards = participants + plan.observers;
  const faults = seed % 2 === 0 ? [...plan.faults] : [];
  for (let atMs = 2000; atMs < durationMs; atMs += 200 + prng.below(3000)) {
    const fault = generateGaspFault(prng, boards);
    faults.push({ ...fault, atMs, forMs: 10 + prng.below(3000) });
  }
  return {
    ...plan,
    ...(seed % 2 === 0 ? {} : LIGHT_LOAD),
    participants,
    hasHosts: seed % 4 === 0,
    faults,
  };
}

type GaspFaultSpec = Pick<Extract<TimedFault, { kind: 'lastWords' }>, 'kind' | 'target' | 'how'>;

function generateGaspFault(
  prng: Prng,
  boards: number,
): GaspFaultSpec | { readonly kind: 'failStop'; readonly target: number | 'leader' } {
  const target = prng.oneIn(2) ? 'leader' : 1 + prng.below(boards);
  if (prng.oneIn(4)) return { kind: 'failStop', target };
  return {
    kind: 'lastWords',
    target,
    how: prng.pick([...GASP_FAULTS, 'forged', 'forged'] as const),
  };
}

/** Server faults; repeated entries are more likely. */
const SERVER_FAULTS = ['busy', 'busy', 'busy', 'hang', 'kill', 'powerCut', 'powerCut'] as const;
/** From very brief to longer than any healthy pause. Most are short, so that servers can serve. */
const DURATIONS_MS = [20, 200, 200, 800, 2500, 6000, 12_000] as const;

/** Every board has a host agent. Only servers, host agents, the supervisor and its cables fail. */
export function generateHostAgentPlan(seed: number, durationMs = 60_000): Plan {
  const prng = new Prng(seed);
  const participants = prng.pick([3, 3, 5]);
  const observers = prng.below(2);
  const faults: TimedFault[] = [];
  for (let atMs = 2000; atMs < durationMs; atMs += 1 + prng.below(2500)) {
    const medianMs = prng.pick(DURATIONS_MS);
    const forMs = Math.ceil(medianMs / 2) + prng.below(medianMs);
    faults.push({ ...generateHostFault(prng, participants + observers), atMs, forMs });
  }
  const plan = generatePlan(seed, durationMs);
  return { ...plan, ...LIGHT_LOAD, participants, observers, hasHosts: true, faults };
}

function generateHostFault(prng: Prng, boards: number): Fault {
  const target = prng.oneIn(4) ? 'leader' : 1 + prng.below(boards);
  switch (prng.below(5)) {
    case 0:
      return { kind: 'host', target, how: prng.pick(HOST_AGENT_FAULTS) };
    case 1:
      return { kind: 'cable', index: prng.below(2), how: prng.pick(CABLE_FAULTS) };
    case 2:
      return { kind: 'supervisor', how: prng.pick(SUPERVISOR_FAULTS) };
    default:
      return { kind: prng.pick(SERVER_FAULTS), target };
  }
}
