/** Bugs in handling a server that has lost its data: see node/core/zab/amnesia.ts. */
import { type Plan, relapsePlanOf } from '../plan.ts';
import type { Bug } from './bug.ts';

/** Long enough for one relapse. */
const DURATION_MS = 10_000;

function emptyCard({ seed }: Plan): Plan {
  return relapsePlanOf({ seed, durationMs: DURATION_MS }, 'empty card');
}

function earlierCard({ seed }: Plan): Plan {
  return relapsePlanOf({ seed, durationMs: DURATION_MS }, 'earlier card');
}

export const AMNESIA_BUGS: readonly Bug[] = [
  {
    name: 'amnesiac-votes',
    what: 'a server with an empty SD card considers itself entitled to vote',
    file: 'log/journal/fold',
    from: 'snapshots: [],\n    hasVote: false,',
    to: 'snapshots: [],\n    hasVote: true,',
    narrow: emptyCard,
    seedsMax: 5,
    isQuick: true,
  },
  {
    name: 'amnesiac-elects-and-promises',
    what: 'a server without a vote takes part in elections and epoch quorums',
    file: 'core/zab/context',
    from: 'return this.history.hasVote || this.assumesFirstStart;',
    to: 'return true;',
    also: { file: 'core/zab/amnesia', from: 'if (hasVote)', to: '' },
    narrow: emptyCard,
    seedsMax: 10,
  },
  {
    name: 'amnesiac-acknowledges',
    what: 'a server without a vote acknowledges proposals, and is counted',
    file: 'core/zab/learner/learner-acks',
    from: 'if (!this.ctx.history.hasVote)\n            return;',
    to: '',
    narrow: emptyCard,
    seedsMax: 5,
  },
  {
    name: 'vote-regained-by-what-was-under-way',
    what: 'any COMMIT restores the vote, even for a proposal from before UPTODATE',
    file: 'core/zab/learner/learner-acks',
    from: ' || zxid < this.firstNew',
    to: '',
    narrow: emptyCard,
    seedsMax: 100,
  },
  {
    name: 'earlier-card-believed',
    what: 'a server that has lost acknowledged writes keeps its vote',
    file: 'core/zab/amnesia',
    from: 'if (!history.hasVote)\n        return false;',
    to: 'return false;',
    narrow: earlierCard,
    seedsMax: 20,
  },
];
