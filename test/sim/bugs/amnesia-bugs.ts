/** Bugs in handling a server that has lost its data: see node/core/zab/amnesia.ts. */
import { generateRelapsePlan, type Plan } from '../plan.ts';
import type { Bug } from './bug.ts';

/** Long enough for one `relapse` fault, the worst-case data loss of ../relapse.ts. */
const DURATION_MS = 10_000;

function emptyCardPlan({ seed }: Plan): Plan {
  return generateRelapsePlan({ seed, durationMs: DURATION_MS }, 'empty card');
}

function earlierCardPlan({ seed }: Plan): Plan {
  return generateRelapsePlan({ seed, durationMs: DURATION_MS }, 'earlier card');
}

export const AMNESIA_BUGS: readonly Bug[] = [
  {
    name: 'amnesiac-votes',
    description: 'a server with an empty SD card considers itself entitled to vote',
    file: 'storage/log/journal/fold',
    from: 'snapshots: [],\n  hasVote: false,',
    to: 'snapshots: [],\n  hasVote: true,',
    narrow: emptyCardPlan,
    seedsMax: 5,
  },
  {
    name: 'amnesiac-elects-and-promises',
    description: 'a server without a vote takes part in elections and epoch quorums',
    file: 'core/zab/context',
    from: 'return this.history.hasVote || this.assumesFirstStart;',
    to: 'return true;',
    extraPatch: { file: 'core/zab/amnesia', from: 'if (hasVote)', to: '' },
    narrow: emptyCardPlan,
    seedsMax: 10,
  },
  {
    name: 'amnesiac-acknowledges',
    description: 'a server without a vote acknowledges proposals, and is counted',
    file: 'core/zab/learner/learner-acks',
    from: 'if (!this.ctx.history.hasVote) return;',
    to: '',
    narrow: emptyCardPlan,
    seedsMax: 5,
  },
  {
    name: 'vote-regained-by-what-was-under-way',
    description: 'any COMMIT restores the vote, even for a proposal from before UPTODATE',
    file: 'core/zab/learner/learner-acks',
    from: ' || zxid < this.firstZxidAfterUpToDate',
    to: '',
    narrow: emptyCardPlan,
    seedsMax: 100,
  },
  {
    name: 'earlier-card-believed',
    description: 'a server that has lost acknowledged writes keeps its vote',
    file: 'core/zab/amnesia',
    from: 'if (!history.hasVote) return false;',
    to: 'return false;',
    narrow: earlierCardPlan,
    seedsMax: 20,
  },
];
