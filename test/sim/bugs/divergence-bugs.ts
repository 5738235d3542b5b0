/** Bugs that corrupt one server's tree, and bugs in detecting and halting such a server. */
import { generateCorruptionPlan, type Plan, type Target } from '../plan.ts';
import type { Bug } from './bug.ts';

/** Long enough for a few digest comparisons after the fault. */
const DURATION_MS = 8000;

function corruptionPlan({ seed }: Plan, target: Target, how: 'memory' | 'apply'): Plan {
  return generateCorruptionPlan({ seed, durationMs: DURATION_MS }, target, how);
}

export const DIVERGENCE_BUGS: readonly Bug[] = [
  {
    name: 'applied-wrongly-on-one-peer',
    description: 'server 2 modifies an unrelated znode in one transaction out of 256',
    file: 'server/runtime/peer-runtime',
    from: 'const applied = this.replica.apply(entry);',
    to:
      'const applied = this.replica.apply(entry);' +
      'if (this.config.sid === 2 && entry.zxid % 256 === 100) {' +
      "const { tree } = this.replica; const node = tree.get('/zookeeper');" +
      'node.mtime += 64; tree.digest.statChanged(node); }',
    narrow: (plan) => ({ ...corruptionPlan(plan, 2, 'apply'), faults: [] }),
    seedsMax: 5,
  },
  {
    name: 'digests-not-compared',
    description: 'the leader receives digests but never acts on a mismatch',
    file: 'storage/replica/divergence-guard',
    from: 'for (const verdict of verdicts) {',
    to: 'for (const verdict of []) {',
    narrow: (plan) => corruptionPlan(plan, 1, 'apply'),
    seedsMax: 5,
  },
  {
    name: 'one-report-is-a-quorum',
    description: 'the first digest reported for a zxid counts as a quorum',
    file: 'core/zab/digest-quorum',
    from: 'if (this.verifier.containsQuorum(supporters)) {',
    to: 'if (supporters.size > 0) {',
    narrow: (plan) => corruptionPlan(plan, 'leader', 'apply'),
    seedsMax: 20,
  },
  {
    name: 'leader-above-the-law',
    description: "a leader keeps serving although its digest differs from the quorum's",
    file: 'storage/replica/divergence-guard',
    from: 'if (sid === this.options.sid) {',
    to: 'if (sid === this.options.sid) { return;',
    narrow: (plan) => corruptionPlan(plan, 'leader', 'apply'),
    seedsMax: 5,
  },
  {
    name: 'memory-not-looked-over',
    description: 'the scrub misses a znode that changed in memory without a transaction',
    file: 'core/tree/digest/tree-scrub',
    from: 'return step.value;',
    to: 'continue;',
    narrow: (plan) => corruptionPlan(plan, 1, 'memory'),
    seedsMax: 5,
  },
  {
    name: 'rejoins-by-a-difference',
    description: 'a diverged server rejoins with the tree from its own disk',
    file: 'server/runtime/peer-parts',
    from: 'mustResync: isDiverged,',
    to: '',
    narrow: (plan) => corruptionPlan(plan, 1, 'apply'),
    seedsMax: 20,
  },
];
