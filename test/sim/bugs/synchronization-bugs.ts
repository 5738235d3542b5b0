/** Bugs in learner synchronization, between ACKEPOCH and UPTODATE. */
import type { Bug } from './bug.ts';

export const SYNCHRONIZATION_BUGS: readonly Bug[] = [
  {
    name: 'difference-by-numbers',
    description: "a learner gets a DIFF if its zxid is merely in the log's range (ZOOKEEPER-1154)",
    file: 'core/zab/leader/sync-plan',
    from: 'if (history.contains(lastZxid))',
    to: 'if (lastZxid >= history.windowBase && lastZxid <= history.last)',
    seedsMax: 200,
  },
  {
    name: 'truncation-omitted',
    description: 'a learner acknowledges TRUNC without truncating its log',
    file: 'core/zab/learner/synchronization',
    from: "records.push({ type: 'truncate', zxid: sync.base });",
    to: '',
    seedsMax: 200,
  },
  {
    name: 'uptodate-before-quorum',
    description: 'the leader sends UPTODATE before a quorum has acknowledged NEWLEADER',
    file: 'core/zab/leader/leader',
    from: "if (this.phase === 'broadcast') this.sendUpToDate(handler);",
    to: 'this.sendUpToDate(handler); if (false) {}',
    seedsMax: 5,
  },
  {
    name: 'difference-compared-by-numbers',
    description: "a learner assumes that it has the DIFF's zxid if its history ends later",
    file: 'core/zab/learner/synchronization',
    from: 'return entries.some((entry) => entry.zxid === zxid);',
    to: 'return this.last >= zxid;',
    test: 'unit/core/zab/learner-sync.test',
    seedsMax: 0,
  },
  {
    name: 'taken-along-with-a-gap',
    description: 'a follower joins a successor although it lacks the last transactions',
    file: 'core/zab/learner/succession',
    from: 'return isCaughtUp ? this.pendingSuccessor : null;',
    to: 'return this.pendingSuccessor;',
    // This needs a unit test with a faulty leader: a correct leader announces the transfer after
    // the last COMMIT, so its followers lack nothing.
    test: 'unit/core/zab/succession.test',
    seedsMax: 0,
  },
];
