/** Bugs in how host agents detect dead and hung servers. */
import { generateHostAgentPlan } from '../host-plans.ts';
import type { Plan, TimedFault } from '../plan.ts';
import type { Bug } from './bug.ts';

const hostAgentPlan = ({ seed }: Plan): Plan => generateHostAgentPlan(seed);

const SHORT_MS = 30_000;
/** Pause between cycles; a serial port is reopened within 10 s. */
const PAUSE_MS = 5000;

/** Repeats a cycle of faults, whose times are relative to the start of the cycle. */
function repeatCycle({ seed }: Plan, cycle: readonly TimedFault[]): Plan {
  const faults: TimedFault[] = [];
  const cycleMs = PAUSE_MS + Math.max(...cycle.map(({ atMs, forMs }) => atMs + forMs));
  for (let startMs = 3000 + 10 * seed; startMs < SHORT_MS; startMs += cycleMs) {
    for (const fault of cycle) faults.push({ ...fault, atMs: startMs + fault.atMs });
  }
  return { ...generateHostAgentPlan(seed, SHORT_MS), participants: 3, observers: 0, faults };
}

/**
 * A board loses power while the supervisor's cables are unplugged, and recovers long before they
 * are plugged in again.
 */
const unpluggedCablesPlan = (plan: Plan): Plan =>
  repeatCycle(plan, [
    { kind: 'cable', index: 0, how: 'pulled out', atMs: 0, forMs: 5000 },
    { kind: 'cable', index: 1, how: 'pulled out', atMs: 0, forMs: 5000 },
    { kind: 'powerCut', target: 1 + (plan.seed % 3), atMs: 2000, forMs: 100 },
  ]);

/** A server is briefly busy, and its host agent hangs before it reads the response. */
const stalledAgentPlan = (plan: Plan): Plan =>
  repeatCycle(plan, [
    { kind: 'busy', target: 1, atMs: 0, forMs: 1500 },
    { kind: 'host', target: 1, how: 'hangs', atMs: 1200, forMs: 12_000 },
  ]);

export const HOST_AGENT_BUGS: readonly Bug[] = [
  {
    name: 'next-run-announced-for-a-late-fall',
    description: 'a late power-loss report causes a dying gasp for the next incarnation',
    file: '../firmware-host/host/incarnation-tracker',
    from: 'nowMs - latest.sinceMs <= POWER_LOSS_AGE_MS_MAX',
    to: 'false',
    narrow: hostAgentPlan,
    seedsMax: 40,
  },
  {
    name: 'old-data-set-the-clock',
    description: 'stale bytes from an unplugged cable are treated as current supervisor data',
    file: '../firmware-host/serial/power-loss-detector',
    from: 'if (!isFresh) return [];',
    to: '',
    narrow: unpluggedCablesPlan,
    seedsMax: 20,
  },
  {
    name: 'busy-peer-killed',
    description: 'a server is killed after one second without a response',
    file: '../firmware-host/host/hang-detector',
    from: 'unresponsiveMs < HANG_TIMEOUT_MS',
    to: 'unresponsiveMs < 1000',
    narrow: hostAgentPlan,
    seedsMax: 10,
  },
  {
    name: 'held-up-host-judges',
    description: 'a host agent that was stalled treats unread responses as a timeout',
    file: '../firmware-host/host/hang-detector',
    from: 'if (wasStalled || EXEMPT_STATES',
    to: 'if (EXEMPT_STATES',
    narrow: stalledAgentPlan,
    seedsMax: 10,
  },
];
