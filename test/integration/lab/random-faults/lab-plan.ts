/**
 * Generates the fault plan of one run from a seed. It uses the simulator's faults that can be
 * injected on a real machine (test/sim/plan.ts describes them), plus full and read-only disks.
 */
import { Prng } from '../../../../node/core/prng.ts';
import type { Fault, Target } from '../../../sim/plan.ts';

type SimulatorFaultKind =
  | 'kill'
  | 'hang'
  | 'stop'
  | 'failStop'
  | 'handOver'
  | 'cut'
  | 'cutOneWay'
  | 'isolate'
  | 'moveClients';

export type LabFault =
  | Extract<Fault, { readonly kind: SimulatorFaultKind }>
  | { readonly kind: 'powerCut' | 'fullDisk' | 'readOnlyDisk'; readonly target: Target };

export type TimedLabFault = LabFault & { readonly atMs: number; readonly forMs: number };

export interface LabPlan {
  readonly seed: number;
  readonly boards: number;
  readonly clients: number;
  readonly tickTimeMs: number;
  readonly durationMs: number;
  readonly thinkMaxMs: number;
  readonly window: number;
  readonly faults: readonly TimedLabFault[];
  /** Each fault waits for a healthy ensemble, and not for its `atMs`. */
  readonly isSequential?: boolean;
}

export const LAB_FAULT_KINDS: ReadonlyArray<LabFault['kind']> = [
  'kill',
  'hang',
  'stop',
  'failStop',
  'handOver',
  'cut',
  'cutOneWay',
  'isolate',
  'moveClients',
  'powerCut',
  'fullDisk',
  'readOnlyDisk',
];

/**
 * The run is short enough that the journals still contain every transaction at the end. After 16
 * MiB of journal, a server takes its first snapshot and discards the older segments.
 */
const DURATION_MS = 30_000;
const FAULT_DURATION_MS = 2500;

export function generateLabPlan(seed: number): LabPlan {
  const prng = new Prng(seed);
  const boards = prng.pick([3, 3, 3, 5]);
  const meanIntervalMs = 500 + prng.below(4000);
  const maxDurationMs = 200 + prng.below(6000);
  const faults: TimedLabFault[] = [];
  for (let atMs = prng.below(2 * meanIntervalMs); atMs < DURATION_MS; ) {
    const fault = generateFault(prng.pick(LAB_FAULT_KINDS), prng, boards);
    faults.push({ ...fault, atMs, forMs: 50 + prng.below(maxDurationMs) });
    atMs += 1 + prng.below(2 * meanIntervalMs);
  }
  return {
    seed,
    boards,
    clients: 2 + prng.below(4),
    tickTimeMs: prng.pick([500, 1000, 2000]),
    durationMs: DURATION_MS,
    thinkMaxMs: prng.pick([100, 200, 400]),
    window: prng.pick([1, 4, 16]),
    faults,
  };
}

/** Injects each fault once, without overlap, so that each one hits a healthy ensemble. */
export function generateEachFaultPlan(seed: number): LabPlan {
  const prng = new Prng(seed);
  const faults = LAB_FAULT_KINDS.map((kind) => {
    return { ...generateFault(kind, prng, 3), atMs: 0, forMs: FAULT_DURATION_MS };
  });
  const common = { seed, boards: 3, clients: 4, tickTimeMs: 500, thinkMaxMs: 100, window: 4 };
  return { ...common, durationMs: 0, faults, isSequential: true };
}

function generateFault(kind: LabFault['kind'], prng: Prng, boards: number): LabFault {
  const target: Target = prng.oneIn(3) ? 'leader' : 1 + prng.below(boards);
  switch (kind) {
    case 'moveClients':
      return { kind };
    case 'cut':
    case 'cutOneWay': {
      const sid = 1 + prng.below(boards);
      return { kind, target: sid, other: 1 + (sid % boards) };
    }
    case 'handOver':
      return { kind, target: 'leader' };
    default:
      return { kind, target };
  }
}
