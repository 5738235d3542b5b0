/**
 * The deposed leader stays unaware for longer than a session timeout, so that a wrongly confirmed
 * renewal is followed by an expiry. It is cut off during a leadership transfer or a disk stall, and
 * with even seeds amid reconfigurations.
 */
import { Prng } from '../../node/core/prng.ts';
import type { Plan, TimedFault } from './plan.ts';
import { generateReconfigPlan } from './reconfig-plans.ts';
import { generateSyncPlan, SLOW_CLOCK } from './sync-plans.ts';

export function generateLeasePlan(seed: number, durationMs = 30_000): Plan {
  const prng = new Prng(seed ^ 0x1e);
  const base = (seed % 2 === 0 ? generateReconfigPlan : generateSyncPlan)(seed, durationMs);
  const faults: TimedFault[] = [];
  for (let atMs = 2000 + prng.below(1000); atMs < durationMs; atMs += 8000) {
    const fault = { target: 'leader', atMs, forMs: 5500 } as const;
    const kind = prng.pick(['handOver', 'stall'] as const);
    faults.push({ ...fault, kind, atMs: atMs - prng.below(100), forMs: 1000 });
    faults.push({ ...fault, kind: 'clockDrift', factor: SLOW_CLOCK }, { ...fault, kind: 'secede' });
  }
  if (seed % 2 === 0) faults.push(...base.faults.filter(({ kind }) => kind === 'reconfig'));
  faults.sort((a, b) => a.atMs - b.atMs);
  return {
    ...base,
    clients: 8,
    tickTimeMs: 1000,
    thinkMaxMs: 400,
    window: 64,
    workload: 'syncs',
    publishes: false,
    faults,
  };
}
