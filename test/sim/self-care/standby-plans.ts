/**
 * Automatic voters on boards with undervoltage, heat and volatile storage. The boards fail in turn,
 * far enough apart that a standby must replace each voter: see checkers/standbys.ts.
 */
import { Prng } from '../../../node/core/prng.ts';
import { generateLeaderPlan, type Plan, type TimedFault } from '../plan.ts';
import { ROLE_CHANGES } from './plans.ts';
import type { VotersSetup } from './setup.ts';

/** The time for a halted standby to return and be promoted, with a leadership transfer between. */
export const REPLACEMENT_MS = 20_000;
const CRITICAL_CELSIUS = 106;
const FIRST_FAULT_MS = 8000;
const STEP_MS = REPLACEMENT_MS + 2000;

export function generateStandbyPlan(seed: number): Plan {
  const prng = new Prng(seed ^ 0x57b1);
  const max = prng.pick([3, 3, 5] as const);
  const sids = sidsUpTo(max + 1 + prng.below(2));
  const sid = (): number => prng.pick(sids);
  // A majority of the first voters has disks, unless no board has one.
  const hasDisks = !prng.oneIn(10);
  const someVolatile = sids.filter((it) => (it > max || it < max / 2) && prng.oneIn(4));
  const faults: TimedFault[] = [];
  const firstDeathMs = FIRST_FAULT_MS + prng.pick([5000, 20_000, 70_000]);
  const deaths = 1 + prng.below(Math.min(3, sids.length - 2));
  const durationMs = firstDeathMs + deaths * STEP_MS;
  const left = [...sids];
  for (let step = 0; step < deaths; step += 1) {
    const [target = 0] = left.splice(prng.below(Math.min(max, left.length)), 1);
    const timing = { atMs: firstDeathMs + step * STEP_MS, forMs: durationMs };
    faults.push({ kind: 'powerCut', target, ...timing });
  }
  // Without disks, each death erases a copy. A critically hot board cannot replace it, and servers
  // rightly wait for an operator once a majority of the voters has lost its data.
  let spareBoards = hasDisks ? sids.length : sids.length - deaths - (max + 1) / 2;
  for (let count = 1 + prng.below(3); count > 0; count -= 1) {
    const atMs = FIRST_FAULT_MS + (prng.oneIn(2) ? 0 : prng.below(durationMs - FIRST_FAULT_MS));
    const forMs = prng.pick([4000, 15_000, 65_000, durationMs]);
    const celsius = prng.pick([0, 0, 0, 82, 88, 88, spareBoards > 0 ? CRITICAL_CELSIUS : 88]);
    if (celsius === CRITICAL_CELSIUS) spareBoards -= 1;
    const isShared = celsius !== CRITICAL_CELSIUS && !prng.oneIn(3);
    for (const target of isShared ? sids : [sid()]) {
      const fault =
        celsius === 0 ? ({ kind: 'sag' } as const) : ({ kind: 'heat', celsius } as const);
      faults.push({ ...fault, target, atMs, forMs });
    }
  }
  if (hasDisks && prng.oneIn(2)) {
    const atMs = FIRST_FAULT_MS + prng.below(durationMs - FIRST_FAULT_MS);
    // Only the boards that are still on return from this blackout.
    const isOn = (it: number): boolean =>
      !faults.some(
        (fault) => fault.kind === 'powerCut' && fault.target === it && fault.atMs < atMs + 1000,
      );
    for (const target of sids.filter(isOn))
      faults.push({ kind: 'powerCut', target, atMs, forMs: 10 + prng.below(900) });
  }
  const volatileSids = hasDisks ? someVolatile : sids;
  return { ...withStandbys(seed, max, sids.length, faults, { volatileSids }), durationMs };
}

export function withStandbys(
  seed: number,
  max: 3 | 5,
  boards: number,
  faults: readonly TimedFault[],
  details: Partial<VotersSetup> = {},
): Plan {
  return {
    ...generateLeaderPlan(seed, Math.max(0, ...faults.map(({ atMs, forMs }) => atMs + forMs))),
    participants: max,
    observers: boards - max,
    clients: 1,
    window: 1,
    thinkMaxMs: 2000,
    diskLatencyMaxMs: 5,
    publishes: false,
    remembersFaults: true,
    reconfig: ROLE_CHANGES,
    voters: { max, delayMs: 2000, racks: [], replacementMs: REPLACEMENT_MS, ...details },
    faults,
  };
}

function sidsUpTo(count: number): number[] {
  return Array.from({ length: count }, (_, index) => index + 1);
}
