/**
 * Compares znodes with what they should be, for `picket revert`, `picket apply` and the web UI's
 * import. It takes one znode at a time, so that a server can plan in time slices.
 */
import { NO_SESSION, type SessionId } from '../../core/session-id.ts';
import { type AclList, isOpen } from '../../core/tree/acl/acl.ts';
import { isPrivate } from '../../core/tree/acl/inheritance.ts';
import { parentOf } from '../../core/tree/path.ts';
import type { ZnodeRecord } from '../../core/tree/table/znode.ts';
import type { Data } from '../../core/tree/txn.ts';
import { isEphemeral, isSameAcl, isSameData } from '../../storage/history/subtree.ts';

export type Content = Pick<ZnodeRecord, 'path' | 'data' | 'acl' | 'ephemeralOwner'>;
export type Present = Content & Pick<ZnodeRecord, 'czxid' | 'version' | 'aversion'>;

/** What it omits stays as it is. A new znode is empty and persistent, and has its parent's ACL. */
export interface Wanted {
  readonly path: string;
  readonly data?: Data | undefined;
  readonly acl?: AclList | undefined;
  readonly ephemeralOwner?: SessionId | undefined;
}

/** `recreate`: no request changes the type of a znode, so it and its descendants are replaced. */
export interface Replacement {
  readonly kind: 'change' | 'recreate';
  readonly path: string;
  readonly wanted: Content;
  readonly now: Present;
  readonly hasOtherData: boolean;
  readonly hasOtherAcl: boolean;
}

export type Action =
  | { readonly kind: 'create'; readonly path: string; readonly wanted: Content }
  | { readonly kind: 'delete'; readonly path: string; readonly now: Present }
  | Replacement;

/** A parent whose sequence counter would be too low for the sequential children that it gets. */
export interface Counter {
  readonly path: string;
  /** How many numbers it has to skip. */
  readonly shortfall: number;
}

export interface Plan {
  /** Parents first. */
  readonly actions: readonly Action[];
  /** The counters to advance. */
  readonly counters?: readonly Counter[];
  /** Under these, a closed ensemble gives a new znode their ACL instead of the open one. */
  readonly privateParents?: ReadonlySet<string>;
}

export class Planner implements Plan {
  readonly actions: Action[] = [];
  readonly privateParents = new Set<string>();
  /** They are ephemeral now, or below an ephemeral znode. */
  readonly blocked = new Set<string>();
  private readonly find: (path: string) => Present | undefined;
  private readonly inherit: (acl: AclList) => AclList;
  /** Of the znodes that are new, or get another one. */
  private readonly newAcls = new Map<string, AclList>();

  /** `inherit` turns the ACL that an existing parent keeps into the one to request for a child. */
  constructor(find: (path: string) => Present | undefined, inherit = (acl: AclList) => acl) {
    this.find = find;
    this.inherit = inherit;
  }

  /** The parent must exist, or have been added. Returns undefined if there is nothing to do. */
  add(znode: Wanted, isRecreated = false): Action | undefined {
    const { path } = znode;
    const parent = parentOf(path);
    const [now, above] = [this.find(path), this.find(parent)];
    if (isEphemeral(now) || isEphemeral(above) || this.blocked.has(parent)) {
      this.blocked.add(path);
      return undefined;
    }
    const parentAcls = [this.newAcls.get(parent), above?.acl ?? []] as const;
    const { data = now ? now.data : new Uint8Array(0) } = znode;
    const acl = znode.acl ?? now?.acl ?? parentAcls[0] ?? this.inherit(parentAcls[1]);
    const ephemeralOwner = znode.ephemeralOwner ?? now?.ephemeralOwner ?? NO_SESSION;
    const wanted = { path, data, acl, ephemeralOwner };
    const hasOtherData = now === undefined || !isSameData(data, now.data);
    const hasOtherAcl = now === undefined || !isSameAcl(acl, now.acl);
    if (!isRecreated && !hasOtherData && !hasOtherAcl) return undefined;
    if (hasOtherAcl) this.newAcls.set(path, acl);
    if (isOpen(acl) && parentAcls.some((it) => it && isPrivate(it)))
      this.privateParents.add(parent);
    const kind = isRecreated ? 'recreate' : 'change';
    const action: Action = now
      ? { kind, path, wanted, now, hasOtherData, hasOtherAcl }
      : { kind: 'create', path, wanted };
    this.actions.push(action);
    return action;
  }

  /** Takes parents first. Spares those above a path in `kept`, and returns their paths. */
  delete(znodes: readonly Present[], kept: Iterable<string>): string[] {
    const aboveKept = ancestorsOfAll(kept);
    for (const now of znodes)
      if (!aboveKept.has(now.path)) this.actions.push({ kind: 'delete', path: now.path, now });
    return znodes.map(({ path }) => path).filter((it) => aboveKept.has(it));
  }
}

export function ancestorsOfAll(paths: Iterable<string>): Set<string> {
  const ancestors = new Set<string>();
  for (const path of paths)
    for (let at = path; at !== '/' && !ancestors.has(parentOf(at)); at = parentOf(at))
      ancestors.add(parentOf(at));
  return ancestors;
}
