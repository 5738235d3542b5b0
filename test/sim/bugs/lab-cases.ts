/** The seeded bugs that `picket lab` must find, and the guarantee that each one breaks. */
import { Guarantee } from '../../../node/tools/lab/guarantees/catalog.ts';
import { ClientGuarantee } from '../../../node/tools/lab/guarantees/client-guarantees.ts';

export type BugCase = readonly [
  bug: string,
  scenario: string,
  promise: string,
  runsMax: number,
  boards?: 'virtual',
];

export const BUG_CASES: readonly BugCase[] = [
  // The leader acknowledges writes for only a moment after the cut, and in some runs none.
  ['applied-when-proposed', 'split-brain', Guarantee.minority, 8],
  ['quorum-minus-one', 'split-brain', Guarantee.minority, 3],
  ['silent-leader-followed-for-ever', 'frozen-leader', Guarantee.newLeader, 2],
  ['leader-without-touch-goes-on', 'one-way-cut', Guarantee.recovery, 2],
  ['requests-prepared-against-the-past', 'leader-unplugged', Guarantee.noCrash, 3],
  ['failed-multi-leaves-traces', 'leader-killed', Guarantee.noCrash, 3],
  ['write-found-and-asked-for-again', 'leader-killed', ClientGuarantee.appliedOnce, 15],
  ['change-while-away-not-told', 'bad-day', ClientGuarantee.watches, 8],
  ['children-while-away-not-told', 'bad-day', ClientGuarantee.watches, 20],
  ['truncation-omitted', 'split-brain', Guarantee.sameData, 3],
  ['applied-wrongly-on-one-peer', 'rolling-restart', Guarantee.noCrash, 3],
  ['never-flushed', 'all-at-once', Guarantee.powerCut, 2, 'virtual'],
];
