/** Bugs in who may do what, and in quotas. */
import type { Bug } from './bug.ts';
import { busy, calm, changing } from './narrow.ts';

export const ACCESS_BUGS: readonly Bug[] = [
  {
    name: 'list-guards-only-after-its-commit',
    what: 'a write right behind a setACL is judged by the list before',
    file: 'core/request/prepare',
    from: '{ ...viewOf(node), acl, aversion }',
    to: '{ ...viewOf(node), aversion }',
    narrow: calm,
    seedsMax: 10,
  },
  {
    name: 'delete-asks-the-wrong-znode',
    what: 'whoever may delete below a znode may delete the znode itself',
    file: 'core/request/prepare',
    from: `if (!scope.may(parent.acl, Perms.delete))
        return errorTxn(ErrorCode.noAuth);
    const node = overlay.get(path);`,
    to: `const node = overlay.get(path);
    if (node !== null && !scope.may(node.acl, Perms.delete)) return errorTxn(ErrorCode.noAuth);`,
    narrow: calm,
    seedsMax: 10,
  },
  {
    name: 'ids-lost-when-resent',
    what: 'a write that is sent to the next leader comes from nobody in particular',
    file: 'sessions/client-service',
    from: 'upstream.request(session.id, item.xid, item.opCode, item.body, item.ids);',
    to: 'upstream.request(session.id, item.xid, item.opCode, item.body, item.ids.slice(0, 1));',
    narrow: changing,
    seedsMax: 60,
  },
  {
    name: 'event-for-who-may-not-read',
    what: 'a watch tells of a znode that its owner may not read any more',
    file: 'sessions/client-session',
    from: 'if (isHidden)',
    to: 'if (false)',
    narrow: calm,
    seedsMax: 20,
  },
  {
    name: 'hashes-shown-to-all',
    what: 'whoever may read a znode sees the password hashes in its list',
    file: 'sessions/reads/read-request',
    from: 'isAdmin ? node.acl : maskDigest(node.acl)',
    to: 'node.acl',
    narrow: calm,
    seedsMax: 10,
  },
  {
    name: 'quota-forgotten-by-snapshots',
    what: 'a tree that comes with a snapshot has no quotas',
    file: 'core/tree/tree-image',
    from: 'this.tree.quotas.rebuild();',
    to: '',
    narrow: busy,
    seedsMax: 40,
  },
  {
    name: 'deleted-znodes-use-up-a-quota',
    what: 'a deletion gives the bytes back and not the znode',
    file: 'core/tree/quota',
    from: 'this.count(path, -node.dataLength, -1);',
    to: 'this.count(path, -node.dataLength, 0);',
    narrow: calm,
    seedsMax: 10,
  },
  {
    name: 'quota-without-its-own-znode',
    what: 'a recount leaves out the znode that has the quota',
    file: 'core/tree/quota',
    from: 'top.descendants + 1',
    to: 'top.descendants',
    narrow: calm,
    seedsMax: 10,
  },
];
