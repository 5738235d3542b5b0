/** Bugs in deleting containers and TTL znodes, including races with in-flight requests. */
import type { Bug } from './bug.ts';
import { faultFreePlan } from './narrow.ts';

export const TRANSIENT_BUGS: readonly Bug[] = [
  {
    name: 'container-deleted-over-a-create',
    description: 'a container is deleted although a create under it is in flight',
    file: 'core/request/prepare',
    from: 'return errorTxn(ErrorCode.notEmpty);\n  const kind = ownerKind(',
    to: 'if (false) {}\n  const kind = ownerKind(',
    extraPatch: {
      file: 'core/request/overlay',
      from: 'return this.pendingAt(path) !== undefined;',
      to: 'return false;',
    },
    narrow: faultFreePlan,
    seedsMax: 10,
  },
  {
    name: 'ttl-znode-deleted-over-a-write',
    description: 'a TTL znode is deleted although an in-flight write extends its life',
    file: 'core/request/overlay',
    from: 'return this.pendingAt(path) !== undefined;',
    to: 'return false;',
    // The simulator finds it too, but only with one seed in a hundred.
    test: 'unit/core/request/prepare-overlay.test',
    seedsMax: 0,
  },
  {
    name: 'create-below-a-deleted-container',
    description: 'requests do not see the pending deletion of a container',
    file: 'core/request/prepare',
    from: 'overlay.set(context.zxid, path, null);\n  return { type: OpCode.deleteContainer',
    to: 'return { type: OpCode.deleteContainer',
    narrow: faultFreePlan,
    seedsMax: 10,
  },
  {
    name: 'transients-forgotten-by-snapshots',
    description: 'containers and TTL znodes loaded from a snapshot are never deleted',
    file: 'core/tree/data-tree',
    from: 'this.owned.add(row, owner);',
    to: 'this.owned.add(row, owner); this.owned.transients.delete(row);',
    narrow: (plan) => ({
      ...faultFreePlan(plan),
      // Cut the power twice, because there may be no snapshot yet the first time.
      faults: [4000, 7000].map((atMs) => ({ kind: 'powerCutAll', atMs, forMs: 300 })),
    }),
    seedsMax: 20,
  },
  {
    name: 'unused-container-deleted',
    description: 'a container is deleted before it has ever had a child',
    file: 'core/tree/transient-nodes',
    from: 'node.cversion > 0',
    to: 'true',
    narrow: faultFreePlan,
    seedsMax: 5,
  },
  {
    name: 'ttl-counts-from-the-creation',
    description: 'a write does not extend the life of a TTL znode',
    file: 'core/tree/transient-nodes',
    from: 'ageOf(node.mzxid)',
    to: 'ageOf(node.czxid)',
    narrow: faultFreePlan,
    seedsMax: 10,
  },
  {
    name: 'last-child-not-counted-down',
    description: "a pending container deletion does not decrement the parent's child count",
    file: 'core/request/prepare',
    from:
      'overlay.set(context.zxid, parentPath, { ...viewOf(parent), numChildren: ' +
      'parent.numChildren - 1 });\n  overlay.set(context.zxid, path, null);\n  ' +
      'return { type: OpCode.deleteContainer',
    to: 'overlay.set(context.zxid, path, null);\n  return { type: OpCode.deleteContainer',
    test: 'unit/core/request/prepare-overlay.test',
    seedsMax: 0,
  },
];
