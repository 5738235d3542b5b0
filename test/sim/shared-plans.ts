/** Plans whose faults hit all boards simultaneously, because they share a room or a UPS. */
import { Prng } from '../../node/core/prng.ts';
import { type Fault, generateBoardFaultPlan, type Plan, type TimedFault } from './plan.ts';

const SHARED_FAULTS: readonly Fault[] = [
  { kind: 'heatAll', celsius: 106 },
  { kind: 'heatAll', celsius: 108 },
  { kind: 'upsAll', status: 'OB LB', percent: 31 },
  { kind: 'upsAll', status: 'OB DISCHRG', percent: 9 },
  { kind: 'upsAll', status: 'FSD OL', percent: 100 },
  { kind: 'upsAll', status: 'OB DISCHRG LB CAL', percent: 9 },
];

/** One shared fault at a time, during which servers are killed and boards reboot. */
export function generateSharedFaultPlan(seed: number, durationMs = 300_000): Plan {
  const plan = generateBoardFaultPlan(seed, durationMs);
  const prng = new Prng(seed);
  const faults: TimedFault[] = [];
  for (let atMs = 3000 + prng.below(5000); atMs < durationMs; ) {
    // Some outlast the maximum rejoin backoff, which is two minutes in the simulator.
    const forMs = 1000 + prng.below(prng.oneIn(4) ? 180_000 : 30_000);
    faults.push({ ...prng.pick(SHARED_FAULTS), atMs, forMs });
    const target = 1 + prng.below(plan.participants + plan.observers);
    const restart = prng.pick<Fault>([
      { kind: 'powerCutAll' },
      { kind: 'powerCut', target },
      { kind: 'kill', target },
    ]);
    faults.push({ ...restart, atMs: atMs + prng.below(forMs), forMs: 10 + prng.below(3000) });
    atMs += forMs + 1000 + prng.below(30_000);
  }
  return { ...plan, faults };
}
