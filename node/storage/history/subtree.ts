/**
 * A part of the tree at one moment, and the changes to it. Only that part is ever in memory,
 * because the running server's tree may already fill most of the board's.
 */
import type { SessionId } from '../../core/session-id.ts';
import type { AclList } from '../../core/tree/acl/acl.ts';
import { ownerKind } from '../../core/tree/owner.ts';
import { parentOf } from '../../core/tree/path.ts';
import { newRecord, type ZnodeRecord } from '../../core/tree/table/znode.ts';
import type { Data, TxnHeader } from '../../core/tree/txn.ts';

/** By path. `pzxid` is not kept up to date, and an ancestor's `cversion` may be too low. */
export type Subtree = Map<string, ZnodeRecord>;

export type Change = TxnHeader & { readonly path: string } & (
    | {
        readonly kind: 'create';
        readonly data: Data;
        readonly acl: AclList;
        readonly owner: SessionId;
        readonly parentCversion: number;
      }
    | { readonly kind: 'set'; readonly data: Data; readonly version: number }
    | { readonly kind: 'acl'; readonly acl: AclList; readonly aversion: number }
    /** `expire`: the leader has deleted an empty container, or a znode whose TTL had passed. */
    | { readonly kind: 'delete' | 'expire' }
  );

export function applyChange(subtree: Subtree, change: Change): void {
  const { path } = change;
  const update = (target: string, fields: (old: ZnodeRecord) => Partial<ZnodeRecord>): void => {
    const old = subtree.get(target);
    if (old !== undefined) subtree.set(target, { ...old, ...fields(old) });
  };
  switch (change.kind) {
    case 'create':
      subtree.set(path, newRecord(change, change, change.owner));
      update(parentOf(path), (old) => ({
        cversion: Math.max(old.cversion, change.parentCversion),
      }));
      break;
    case 'set': {
      const { data, version, zxid, timeMs } = change;
      update(path, () => ({ data, version, mzxid: zxid, mtime: timeMs }));
      break;
    }
    case 'acl':
      update(path, () => ({ acl: change.acl, aversion: change.aversion }));
      break;
    default:
      subtree.delete(path);
  }
}

export function isEphemeral(znode: Pick<ZnodeRecord, 'ephemeralOwner'> | undefined): boolean {
  return znode !== undefined && ownerKind(znode.ephemeralOwner) === 'session';
}

/** Whether both are absent, or have the same data, ACL and type. */
export function isSameZnode(a: ZnodeRecord | undefined, b: ZnodeRecord | undefined): boolean {
  if (a === undefined || b === undefined) return a === b;
  const isSameType = a.ephemeralOwner.equals(b.ephemeralOwner);
  return isSameType && isSameData(a.data, b.data) && isSameAcl(a.acl, b.acl);
}

export function isSameData(a: Data, b: Data): boolean {
  return a === null || b === null ? a === b : Buffer.compare(a, b) === 0;
}

/** Ignores repeated entries: an expanded `auth` entry can leave one, but no request can. */
export function isSameAcl(a: AclList, b: AclList): boolean {
  const textOf = (acl: AclList): string =>
    [...new Set(acl.map(({ perms, id }) => JSON.stringify([perms, id.scheme, id.id])))].join();
  return a === b || textOf(a) === textOf(b);
}
