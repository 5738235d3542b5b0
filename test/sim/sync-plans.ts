/** Plans in which a deposed leader does not know it, and its clients keep calling sync. */
import { Prng } from '../../node/core/prng.ts';
import { generatePlan, type Plan, type TimedFault } from './plan.ts';

/** The leader's clock runs this slowly, so it notices a partition long after its followers. */
export const SLOW_CLOCK = 0.1;

export function generateSyncPlan(seed: number, durationMs = 30_000): Plan {
  const prng = new Prng(seed ^ 0x5c);
  const faults: TimedFault[] = [];
  for (let atMs = 2000 + prng.below(1000); atMs < durationMs; atMs += 4000 + prng.below(1000)) {
    const forMs = 1000 + prng.below(2000);
    if (prng.oneIn(4)) faults.push({ kind: 'handOver', target: 'leader', atMs: atMs - 500, forMs });
    faults.push({ kind: 'clockDrift', target: 'leader', factor: SLOW_CLOCK, atMs, forMs });
    faults.push({ kind: 'secede', target: 'leader', atMs, forMs });
  }
  return {
    ...generatePlan(seed, durationMs),
    participants: prng.pick([3, 3, 5]),
    observers: prng.below(2),
    clients: 5,
    tickTimeMs: 1000,
    delayMaxMs: 20,
    lateOneIn: 0,
    thinkMaxMs: 200,
    window: 64,
    dataBytesMax: 8,
    workload: 'syncs',
    publishes: false,
    faults,
  };
}
