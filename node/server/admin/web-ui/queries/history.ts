/**
 * Filters the change history by ACL. To see a change, the caller needs READ on the changed znode
 * and on its ancestors within the requested subtree. This applies to every ACL that those znodes
 * have had, from just before the change until now. A `ChangeHistory` is valid only until the next
 * transaction.
 */
import { type AclList, OPEN_ACL_UNSAFE } from '../../../../core/tree/acl/acl.ts';
import type { DataTree } from '../../../../core/tree/data-tree.ts';
import { isInSubtree, parentOf } from '../../../../core/tree/path.ts';
import { formatZxid } from '../../../../core/zxid.ts';
import { REGISTRY_SERVICE } from '../../../isos/paths.ts';
import type { ChangeLog, RecordedChange } from '../history/change-log.ts';
import type { AccessChecker } from './access-checker.ts';

/** A path that has or had an ACL other than the open one. */
interface AclBoundary {
  readonly pathLength: number;
  /** Each ACL with the serial number of the change that removed it; Infinity if it is current. */
  readonly acls: ReadonlyMap<AclList, number>;
  readonly parent: AclBoundary | null;
}

/**
 * Limits ancestor lookups, so that very deep paths neither block the event loop nor recurse more
 * than about 1000 calls. Once this many path characters have been looked up, changes that need
 * another lookup are hidden.
 */
const LOOKUP_CHARS_MAX = 1_000_000;

export class ChangeHistory {
  /** Newest first. */
  readonly changes: readonly RecordedChange[];
  private readonly tree: DataTree;
  private readonly oldAcls = new Map<string, Map<AclList, number>>();
  private readonly boundaries = new Map<string, AclBoundary | null>();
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

  *filterVisible(
    access: AccessChecker,
    root: string,
    changes = this.changes,
  ): Generator<RecordedChange> {
    const hiddenSerialCache = new Map<AclBoundary, number>();
    const lastHiddenSerial = (boundary: AclBoundary | null): number => {
      if (boundary === null || boundary.pathLength < root.length) return -1;
      let last = hiddenSerialCache.get(boundary);
      if (last !== undefined) return last;
      last = lastHiddenSerial(boundary.parent);
      for (const [acl, serial] of boundary.acls)
        if (serial > last && !access.canRead(acl)) last = serial;
      hiddenSerialCache.set(boundary, last);
      return last;
    };
    const prefix = root === '/' ? root : `${root}/`;
    for (const change of changes) {
      if (change.path !== root && !change.path.startsWith(prefix)) continue;
      const boundary = this.findBoundary(change.path);
      if (boundary !== undefined && change.serial > lastHiddenSerial(boundary)) yield change;
    }
  }

  /** The nearest boundary at or above `path`: null if none, undefined if over the budget. */
  private findBoundary(path: string): AclBoundary | null | undefined {
    const cached = this.boundaries.get(path);
    if (cached !== undefined) return cached;
    this.lookupChars += path.length;
    if (this.lookupChars > LOOKUP_CHARS_MAX) return undefined;
    const parent = path === '/' ? null : this.findBoundary(parentOf(path));
    if (parent === undefined) return undefined;
    const currentAcl = this.tree.get(path)?.acl ?? OPEN_ACL_UNSAFE;
    const oldAcls = this.oldAcls.get(path);
    const acls =
      currentAcl === OPEN_ACL_UNSAFE ? oldAcls : new Map(oldAcls).set(currentAcl, Infinity);
    const boundary = acls === undefined ? parent : { pathLength: path.length, acls, parent };
    this.boundaries.set(path, boundary);
    return boundary;
  }
}

/** Includes the zxid, because serial numbers reset when the server restarts. */
export function changeIdOf({ zxid, serial }: RecordedChange): string {
  return `${formatZxid(zxid)}-${serial}`;
}

/**
 * Servers register themselves in the service registry on every start. That would bury user changes
 * in the history of /, so these changes appear only in the history of /ISoS and below.
 */
export function* withoutSelfRegistrations(
  changes: Iterable<RecordedChange>,
  root: string,
): Generator<RecordedChange> {
  for (const change of changes) if (root !== '/' || !isSelfRegistration(change)) yield change;
}

function isSelfRegistration({ kind, path }: RecordedChange): boolean {
  if (path.startsWith(`${REGISTRY_SERVICE}/server`))
    return kind === 'created' || kind === 'deleted';
  return kind === 'created' && isInSubtree(REGISTRY_SERVICE, path);
}
