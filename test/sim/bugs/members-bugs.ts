/** Bugs in how servers remember past voter lists: see node/core/zab/membership-memory.ts. */
import type { Plan, TimedFault } from '../plan.ts';
import type { Bug } from './bug.ts';

/** Grows three voters to five, then restarts two boards with the original list. */
function staleConfigPlan(plan: Plan): Plan {
  const staleConfigFaults = [1, 2].map((target): TimedFault => {
    return { kind: 'oldFile', target, back: 2, atMs: 18_000 + target, forMs: 6000 };
  });
  return {
    ...plan,
    participants: 3,
    observers: 2,
    durationMs: 26_000,
    tickTimeMs: 200,
    delayMaxMs: 2,
    lateOneIn: 0,
    diskLatencyMaxMs: 1,
    publishes: false,
    faults: [
      { kind: 'relist', sid: 4, atMs: 2000, forMs: 1 },
      { kind: 'relist', sid: 5, atMs: 10_000, forMs: 1 },
      ...staleConfigFaults,
    ],
  };
}

export const MEMBERS_BUGS: readonly Bug[] = [
  {
    name: 'list-of-voters-forgotten',
    description: 'a server does not remember its previous voter lists',
    file: 'storage/replica/voters-file',
    from: 'if (lists === null)',
    to: '',
    narrow: staleConfigPlan,
    seedsMax: 5,
  },
  {
    name: 'old-list-forgotten-too-early',
    description: 'a server drops the previous voter list as soon as it sees a new one',
    file: 'core/zab/membership-memory',
    from: 'this.lists = [...this.lists, list];',
    to: 'this.lists = [list];',
    narrow: staleConfigPlan,
    seedsMax: 5,
  },
  {
    name: 'memory-of-followers-ignored',
    description: 'a leader ignores the voter lists that its followers remember',
    file: 'core/zab/membership-memory',
    from: '(others.get(sid) ?? [])',
    to: '[]',
    test: 'unit/core/zab/membership-memory.test',
    seedsMax: 0,
  },
];
