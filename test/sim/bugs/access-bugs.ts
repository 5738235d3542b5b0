/** Bugs in access control and quotas. */
import type { Bug } from './bug.ts';
import { busyPlan, failoverPlan, faultFreePlan } from './narrow.ts';

export const ACCESS_BUGS: readonly Bug[] = [
  {
    name: 'list-guards-only-after-its-commit',
    description: 'a write pipelined after a setACL is checked against the old ACL',
    file: 'core/request/prepare',
    from: '{ ...viewOf(node), acl, aversion }',
    to: '{ ...viewOf(node), aversion }',
    narrow: faultFreePlan,
    seedsMax: 10,
  },
  {
    name: 'delete-asks-the-wrong-znode',
    description: 'delete checks the ACL of the znode instead of its parent',
    file: 'core/request/prepare',
    from: `if (!scope.mayChange(parentPath, parent.acl, Perms.delete, path))
    return errorTxn(ErrorCode.noAuth);
  const node = overlay.get(path);`,
    to: `const node = overlay.get(path);
  if (node !== null && !scope.isAllowed(node.acl, Perms.delete))
    return errorTxn(ErrorCode.noAuth);`,
    narrow: faultFreePlan,
    seedsMax: 10,
  },
  {
    name: 'ids-lost-when-resent',
    description: 'a write that is resent to the next leader loses its credentials',
    file: 'server/sessions/client-service',
    from: 'upstream.request(session.id, item.cxid, item.opCode, item.body, item.ids);',
    to: 'upstream.request(session.id, item.cxid, item.opCode, item.body, item.ids.slice(0, 1));',
    narrow: failoverPlan,
    seedsMax: 60,
  },
  {
    name: 'event-for-who-may-not-read',
    description: 'a watch fires for a znode that its session may no longer read',
    file: 'server/sessions/client-session',
    from: 'if (isHidden)',
    to: 'if (false)',
    narrow: faultFreePlan,
    seedsMax: 20,
  },
  {
    name: 'hashes-shown-to-all',
    description: 'any client that may read a znode sees the password hashes in its ACL',
    file: 'server/sessions/reads/read-request',
    from: 'isAdmin ? node.acl : maskDigest(node.acl)',
    to: 'node.acl',
    narrow: faultFreePlan,
    seedsMax: 10,
  },
  {
    name: 'quota-forgotten-by-snapshots',
    description: 'a tree loaded from a snapshot has no quotas',
    file: 'core/tree/tree-image',
    from: 'this.tree.quotas.rebuild();',
    to: '',
    narrow: busyPlan,
    seedsMax: 40,
  },
  {
    name: 'deleted-znodes-use-up-a-quota',
    description: 'a deletion reduces the byte count of a quota but not the znode count',
    file: 'core/tree/quota',
    from: 'this.updateUsage(path, -node.dataLength, -1);',
    to: 'this.updateUsage(path, -node.dataLength, 0);',
    narrow: faultFreePlan,
    seedsMax: 10,
  },
  {
    name: 'quota-without-its-own-znode',
    description: 'a recount omits the znode that has the quota',
    file: 'core/tree/quota',
    from: 'subtreeRoot.descendants + 1',
    to: 'subtreeRoot.descendants',
    narrow: faultFreePlan,
    seedsMax: 10,
  },
];
