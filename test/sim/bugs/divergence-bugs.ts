/** Bugs of the tree that only one peer has, and of what is to find and stop such a peer. */
import { corruptedPlanOf, type Plan, type Target } from '../plan.ts';
import type { Bug } from './bug.ts';

/** Long enough for some comparisons after the fault. */
const DURATION_MS = 8000;

function corrupted({ seed }: Plan, target: Target, how: 'memory' | 'apply'): Plan {
  return corruptedPlanOf({ seed, durationMs: DURATION_MS }, target, how);
}

export const DIVERGENCE_BUGS: readonly Bug[] = [
  {
    name: 'applied-wrongly-on-one-peer',
    what: 'peer 2 changes a znode that one transaction in 256 does not speak of',
    file: 'runtime/peer-runtime',
    from: 'const applied = this.replica.apply(entry);',
    to:
      'const applied = this.replica.apply(entry);' +
      'if (this.config.sid === 2 && entry.zxid % 256 === 100) {' +
      "const { tree } = this.replica; const node = tree.get('/zookeeper');" +
      'node.mtime += 64; tree.digest.statChanged(node); }',
    narrow: (plan) => ({ ...corrupted(plan, 2, 'apply'), faults: [] }),
    seedsMax: 5,
  },
  {
    name: 'digests-not-compared',
    what: 'the leader takes reports of digests and judges nobody',
    file: 'replica/divergence-guard',
    from: 'for (const ruling of rulings) {',
    to: 'for (const ruling of []) {',
    narrow: (plan) => corrupted(plan, 1, 'apply'),
    seedsMax: 5,
  },
  {
    name: 'one-report-is-a-quorum',
    what: "the first digest that is reported of a zxid counts as a quorum's",
    file: 'core/zab/digest-jury',
    from: 'if (this.verifier.containsQuorum(counted)) {',
    to: 'if (counted.size > 0) {',
    narrow: (plan) => corrupted(plan, 'leader', 'apply'),
    seedsMax: 20,
  },
  {
    name: 'leader-above-the-law',
    what: "a leader whose own digest differs from the quorum's goes on",
    file: 'replica/divergence-guard',
    from: 'if (sid === this.options.sid) {',
    to: 'if (sid === this.options.sid) { return;',
    narrow: (plan) => corrupted(plan, 'leader', 'apply'),
    seedsMax: 5,
  },
  {
    name: 'memory-not-looked-over',
    what: 'a znode that has changed in memory without a transaction is not found',
    file: 'core/tree/digest/tree-scrub',
    from: 'return step.value;',
    to: 'continue;',
    narrow: (plan) => corrupted(plan, 1, 'memory'),
    seedsMax: 5,
  },
  {
    name: 'rejoins-by-a-difference',
    what: 'a peer that has diverged comes back with the tree that it has on its disk',
    file: 'runtime/peer-runtime',
    from: 'mustResync: isSuspect,',
    to: '',
    narrow: (plan) => corrupted(plan, 1, 'apply'),
    seedsMax: 20,
  },
];
