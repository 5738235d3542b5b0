/**
 * Filters the change history by ACL. A change in the requested subtree is visible only if the
 * caller has been able to read every znode from the subtree root down to the changed one ever since
 * just before the change. An instance is valid until the next transaction.
 */
import { type AclList, OPEN_ACL_UNSAFE } from '../../../core/tree/acl/acl.ts';
import type { DataTree } from '../../../core/tree/data-tree.ts';
import { parentOf } from '../../../core/tree/path.ts';
import { formatZxid } from '../../../core/zxid.ts';
import { isWithin, REGISTRY_SERVICE } from '../../../isos/paths.ts';
import type { ChangeLog, RecordedChange } from '../memory/change-log.ts';
import type { AccessChecker } from './access-checker.ts';

/** A path that has or had an ACL other than the open one. */
interface Guard {
  readonly pathLength: number;
  /** Maps each ACL to the serial number of the change that ended it; Infinity if current. */
  readonly acls: ReadonlyMap<AclList, number>;
  readonly above: Guard | null;
}

/**
 * Limits ancestor lookups, so that very deep paths neither block the event loop nor recurse more
 * than about 1000 calls. Changes beyond this budget count as hidden.
 */
const LOOKUP_CHARS_MAX = 1_000_000;

export class ChangeHistory {
  /** Newest first. */
  readonly changes: readonly RecordedChange[];
  private readonly tree: DataTree;
  private readonly oldAcls = new Map<string, Map<AclList, number>>();
  private readonly guards = new Map<string, Guard | null>();
  private lookupChars = 0;

  constructor(tree: DataTree, changeLog: ChangeLog, since = 0) {
    this.tree = tree;
    this.changes = [...changeLog.newestFirst(since)];
    for (const { path, oldAcl, serial } of this.changes) {
      if (oldAcl === null || oldAcl === OPEN_ACL_UNSAFE) continue;
      const acls = this.oldAcls.get(path) ?? new Map<AclList, number>();
      if (!acls.has(oldAcl)) this.oldAcls.set(path, acls.set(oldAcl, serial));
    }
  }

  /** Yields the changes that the caller may see, in order. */
  *visible(access: AccessChecker, top: string, changes = this.changes): Generator<RecordedChange> {
    const lastHidden = new Map<Guard, number>();
    const lastHiddenBy = (guard: Guard | null): number => {
      if (guard === null || guard.pathLength < top.length) return -1;
      let last = lastHidden.get(guard);
      if (last !== undefined) return last;
      last = lastHiddenBy(guard.above);
      for (const [acl, serial] of guard.acls)
        if (serial > last && !access.mayRead(acl)) last = serial;
      lastHidden.set(guard, last);
      return last;
    };
    const prefix = top === '/' ? top : `${top}/`;
    for (const change of changes) {
      if (change.path !== top && !change.path.startsWith(prefix)) continue;
      const guard = this.guardOf(change.path);
      if (guard !== undefined && change.serial > lastHiddenBy(guard)) yield change;
    }
  }

  /** The nearest guard at or above `path`: null if none, undefined if over the lookup budget. */
  private guardOf(path: string): Guard | null | undefined {
    const known = this.guards.get(path);
    if (known !== undefined) return known;
    this.lookupChars += path.length;
    if (this.lookupChars > LOOKUP_CHARS_MAX) return undefined;
    const above = path === '/' ? null : this.guardOf(parentOf(path));
    if (above === undefined) return undefined;
    const present = this.tree.get(path)?.acl ?? OPEN_ACL_UNSAFE;
    const old = this.oldAcls.get(path);
    const acls = present === OPEN_ACL_UNSAFE ? old : new Map(old).set(present, Infinity);
    const guard = acls === undefined ? above : { pathLength: path.length, acls, above };
    this.guards.set(path, guard);
    return guard;
  }
}

/** Includes the zxid, because serial numbers reset when the server restarts. */
export function idOf({ zxid, serial }: RecordedChange): string {
  return `${formatZxid(zxid)}-${serial}`;
}

/**
 * Servers register themselves in the service registry on every start. That would bury user changes
 * in the history of /, so these changes appear only in the history of /ISoS and below.
 */
export function* withoutSelfRegistrations(
  changes: Iterable<RecordedChange>,
  top: string,
): Generator<RecordedChange> {
  for (const change of changes) if (top !== '/' || !isSelfRegistration(change)) yield change;
}

function isSelfRegistration({ kind, path }: RecordedChange): boolean {
  if (path.startsWith(`${REGISTRY_SERVICE}/server`))
    return kind === 'created' || kind === 'deleted';
  return kind === 'created' && isWithin(REGISTRY_SERVICE, path);
}
