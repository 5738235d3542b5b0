/** Bugs in what peers remember of the list of voters: see node/core/zab/membership-memory.ts. */
import type { Plan, TimedFault } from '../plan.ts';
import type { Bug } from './bug.ts';

/** Three voters become five, and then two boards come back with the list of three. */
function twoOldFiles(plan: Plan): Plan {
  const old = [1, 2].map((target): TimedFault => {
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
      ...old,
    ],
  };
}

export const MEMBERS_BUGS: readonly Bug[] = [
  {
    name: 'list-of-voters-forgotten',
    what: 'a peer forgets with whom it has served',
    file: 'replica/voters-file',
    from: 'if (lists === null)',
    to: '',
    narrow: twoOldFiles,
    seedsMax: 5,
  },
  {
    name: 'old-list-forgotten-too-early',
    what: 'a peer forgets the list before as soon as it hears of a new one',
    file: 'core/zab/membership-memory',
    from: 'this.lists = [...this.lists, list];',
    to: 'this.lists = [list];',
    test: 'unit/core/zab/membership-memory',
    seedsMax: 0,
  },
  {
    name: 'memory-of-followers-ignored',
    what: 'a leader does not ask which lists those remember who follow it',
    file: 'core/zab/membership-memory',
    from: '(others.get(sid) ?? [])',
    to: '[]',
    test: 'unit/core/zab/membership-memory',
    seedsMax: 0,
  },
];
