/** Bugs in leadership transfer: see node/core/zab/leader/leadership-transfer.ts. */
import { generateLeaderPlan, type Plan } from '../plan.ts';
import { generatePreferencePlan } from '../preference-plans.ts';
import type { Bug } from './bug.ts';

/** Stops one leader after another gracefully. */
function gracefulStopPlan({ seed, durationMs }: Plan): Plan {
  const plan = generateLeaderPlan(seed, durationMs);
  const faults = plan.faults.map((fault) =>
    fault.kind === 'fell' ? ({ ...fault, how: 'stop' } as const) : fault,
  );
  return { ...plan, faults };
}

const preferencePlan = ({ seed, durationMs }: Plan): Plan =>
  generatePreferencePlan(seed, durationMs);

export const TRANSFER_BUGS: readonly Bug[] = [
  {
    name: 'successor-lacks-something',
    description: 'a leadership transfer does not check that the histories are complete',
    file: 'core/zab/learner/succession',
    from: 'return isCaughtUp ? this.pendingSuccessor : null;',
    to: 'return this.pendingSuccessor;',
    extraPatch: {
      file: 'core/zab/leader/leadership-transfer',
      from: 'if (history.outstanding > 0)\n            return false;',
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
    narrow: preferencePlan,
    seedsMax: 40,
  },
  {
    name: 'preference-moves-within-the-domain',
    description: 'the voters in the preferred domain pass leadership to each other',
    file: 'runtime/board/preferred-leader',
    from: 'zab.leading === null || this.isInside',
    to: 'zab.leading === null',
    narrow: preferencePlan,
    seedsMax: 20,
  },
];
