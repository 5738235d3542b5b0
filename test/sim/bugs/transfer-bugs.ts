/** Bugs in leadership transfer: see node/core/zab/leader/leadership-transfer.ts. */
import { generateLeaderPlan, type Plan, type TimedFault } from '../plan.ts';
import { generatePreferencePlan } from '../preference-plans.ts';
import { generateFlappingLeaderPlan } from '../repeat-plans.ts';
import type { Bug } from './bug.ts';

/** Stops one leader after another gracefully. */
function gracefulStopPlan({ seed, durationMs }: Plan): Plan {
  const plan = generateLeaderPlan(seed, durationMs);
  const faults = plan.faults.map((fault) =>
    fault.kind === 'fell' ? ({ ...fault, how: 'stop' } as const) : fault,
  );
  return { ...plan, faults };
}

/** Leadership reaches the preferred domain after about 31 s. */
function preferencePlan(homeSids: number[], ...faults: TimedFault[]): (plan: Plan) => Plan {
  const quiet = { participants: 3, observers: 0, tickTimeMs: 2000, lateOneIn: 0, vanishes: false };
  const preference = { homeSids };
  return ({ seed }) => ({ ...generatePreferencePlan(seed, 8000), ...quiet, preference, faults });
}

export const TRANSFER_BUGS: readonly Bug[] = [
  {
    name: 'successor-lacks-something',
    description: 'a leadership transfer does not check that the histories are complete',
    file: 'core/zab/learner/succession',
    from: 'return isCaughtUp ? this.pendingSuccessor : null;',
    to: 'return this.pendingSuccessor;',
    extraPatch: {
      file: 'core/zab/leader/leadership-transfer',
      from: 'if (history.outstanding > 0) return false;',
      to: '',
    },
    narrow: gracefulStopPlan,
    seedsMax: 40,
  },
  {
    name: 'preference-forgets-a-handover',
    description: 'leadership returns to a preferred voter that has just handed over',
    file: 'core/boards/leader-preference',
    from: 'this.unfitAtMs.set(this.sid, nowMs);',
    to: '',
    narrow: preferencePlan([1], { kind: 'handOver', target: 1, atMs: 36_000, forMs: 1 }),
    seedsMax: 5,
  },
  {
    name: 'preference-forgets-failures',
    description: 'a preferred voter gets the leadership back after 30 s, however often it fails',
    file: 'server/runtime/board/preferred-leader',
    from: 'rules.recordFailure(this.known.nowMs, formerLeader);',
    to: ';',
    narrow: ({ seed }) => generateFlappingLeaderPlan(seed),
    seedsMax: 5,
  },
  {
    name: 'preference-trusts-old-dial-tests',
    description: 'leadership goes to a voter that a follower has just lost its link to',
    file: 'server/runtime/board/preferred-leader',
    from: 'if (isTesting) return;',
    to: '',
    seedsMax: 0,
    test: 'sim/preferred-leader.slow',
  },
  {
    name: 'preference-moves-within-the-domain',
    description: 'the voters in the preferred domain pass leadership to each other',
    file: 'server/runtime/board/preferred-leader',
    from: 'zab.leading === null || this.isInside',
    to: 'zab.leading === null',
    narrow: preferencePlan([1, 2]),
    seedsMax: 5,
  },
];
