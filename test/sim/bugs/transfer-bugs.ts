/** Bugs in leadership transfer: see node/core/zab/leader/leadership-transfer.ts. */
import { generateLeaderPlan, type Plan } from '../plan.ts';
import type { Bug } from './bug.ts';

/** Stops one leader after another gracefully. */
function gracefulStopPlan({ seed, durationMs }: Plan): Plan {
  const plan = generateLeaderPlan(seed, durationMs);
  const faults = plan.faults.map((fault) =>
    fault.kind === 'fell' ? ({ ...fault, how: 'stop' } as const) : fault,
  );
  return { ...plan, faults };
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
      from: 'if (history.outstanding > 0)\n            return false;',
      to: '',
    },
    narrow: gracefulStopPlan,
    seedsMax: 40,
  },
];
