/** Random plans with repair, scrubbing and automatic voters, on top of the default faults. */
import { Prng } from '../../../node/core/prng.ts';
import { type Fault, generatePlan, type Plan, type TimedFault } from '../plan.ts';
import type { Strike } from '../reconfig-faults.ts';
import { retarget, STRIKES } from '../reconfig-plans.ts';
import type { DamageFault, VotersSetup } from './setup.ts';

const MIXES = [
  ['repair'],
  ['scrub'],
  ['voters'],
  ['voters'],
  ['repair', 'scrub'],
  ['repair', 'scrub'],
  ['repair', 'voters'],
  ['repair', 'scrub', 'voters'],
  ['repair', 'scrub', 'voters'],
] as const;

export const ROLE_CHANGES = { newcomers: 0, votersMin: 3, lacksTransfer: false };

export function generateMixedPlan(seed: number, durationMs: number): Plan {
  const prng = new Prng(seed ^ 0x5e1f);
  const parts: readonly string[] = prng.pick(MIXES);
  const base = generatePlan(seed, durationMs);
  const participants = prng.pick([3, 3, 3, 4, 5]);
  const observers = parts.includes('voters') ? 1 + prng.below(7 - participants) : prng.below(2);
  const boards = participants + observers;
  const isEnabled = parts.includes('repair');
  const scrubIntervalMs = parts.includes('scrub') ? prng.pick([1000, 3000]) : 0;
  const plan: Plan = {
    ...base,
    participants,
    observers,
    clients: Math.min(base.clients, 3),
    thinkMaxMs: Math.max(base.thinkMaxMs, 200),
    snapshotLogBytesMin: 131_072,
    repair: { isEnabled, scrubIntervalMs },
    faults: [
      // Healing bit rot would also undo the lasting damage.
      ...base.faults
        .filter(({ kind }) => !isEnabled || kind !== 'bitRot')
        .map((fault) => retarget(fault, prng, boards)),
      ...(isEnabled || scrubIntervalMs > 0 ? generateDiskFaults(prng, boards, durationMs) : []),
    ],
  };
  return parts.includes('voters') ? addVoters(plan, prng) : plan;
}

export function generateDamage(prng: Prng, target: DamageFault['target']): DamageFault {
  return {
    kind: 'damage',
    target,
    what: prng.pick(['journal', 'journal', 'newest snapshot', 'all snapshots']),
    how: prng.pick(['bit', 'zeroed sector']),
    place: prng.below(65_536) / 65_536,
    cutsPower: prng.oneIn(2),
  };
}

export function generateStrike(prng: Prng): Strike {
  const step = prng.below(prng.pick([2, 6, 16]));
  return { step, kind: prng.pick(STRIKES), onLeader: prng.oneIn(2) };
}

function generateDiskFaults(prng: Prng, boards: number, durationMs: number): TimedFault[] {
  const faults: TimedFault[] = [];
  for (let atMs = 2000 + prng.below(4000); atMs < durationMs; atMs += 1 + prng.below(9000)) {
    const first = prng.below(boards);
    const forMs = 10 + prng.below(1500);
    if (prng.oneIn(3)) faults.push({ kind: 'misread', target: 1 + first, atMs: atMs / 2, forMs });
    // Some strike a majority, or all boards.
    const count = prng.oneIn(6) ? 2 + prng.below(boards - 1) : 1;
    for (let index = 0; index < count; index += 1) {
      faults.push({
        ...generateDamage(prng, 1 + ((first + index) % boards)),
        ...(prng.oneIn(2) && { cutAtStep: prng.below(40) }),
        ...(prng.oneIn(4) && { lure: 'initialize' }),
        atMs,
        forMs,
      });
    }
  }
  return faults;
}

export function addVoters(plan: Plan, prng: Prng): Plan {
  const boards = plan.participants + plan.observers;
  const sid = (): number => 1 + prng.below(boards);
  const voters: VotersSetup = {
    max: prng.pick([3, 5]),
    delayMs: prng.pick([1000, 1000, 2000]),
    racks: prng.oneIn(2) ? [] : Array.from({ length: boards }, () => prng.below(4)),
    ...(prng.oneIn(4) && { ineligibleSid: sid() }),
    ...(prng.oneIn(10) && { outdatedSid: sid() }),
  };
  const faults = [...plan.faults];
  for (let atMs = 1000; atMs < plan.durationMs; atMs += 1 + prng.below(5000)) {
    const target = sid();
    const fault = prng.pick<Fault>([
      { kind: 'powerCut', target },
      { kind: 'failStop', target },
      { kind: 'kill', target },
      { kind: 'newCard', target },
      { kind: 'firewall', target },
      { kind: 'reconfig', how: 'change role', choice: prng.next() },
    ]);
    faults.push({ ...fault, atMs, forMs: 10 + prng.below(5 * voters.delayMs) });
    const forMs = 10 + prng.below(2000);
    if (prng.oneIn(3))
      faults.push({ kind: 'duringSwap', strike: generateStrike(prng), atMs, forMs });
  }
  return { ...plan, publishes: false, reconfig: ROLE_CHANGES, voters, faults };
}
