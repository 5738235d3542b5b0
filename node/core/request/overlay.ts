/**
 * The tree as it will be once everything proposed is applied: the committed tree under the changes
 * of transactions that are on their way. A leader validates against this, so that pipelined
 * requests see each other. An entry goes when its transaction is applied, unless a later one has
 * replaced it.
 */
import { broken, invariant } from '../invariant.ts';
import { type SessionId, SessionMap } from '../session-id.ts';
import type { AclList } from '../tree/acl/acl.ts';
import type { DataTree } from '../tree/data-tree.ts';
import { ownerKind } from '../tree/owner.ts';
import type { Zxid } from '../zxid.ts';

/** What validation needs to know of a znode; a `Znode` is one. */
export interface NodeView {
  readonly version: number;
  /** As stored. */
  readonly cversion: number;
  readonly aversion: number;
  readonly acl: AclList;
  readonly ephemeralOwner: SessionId;
  readonly numChildren: number;
  /** Bytes. */
  readonly dataLength: number;
}

/** A copy with the fields of a view and no more; a znode has many others. */
export function viewOf(
  node: NodeView,
  version = node.version,
  dataLength = node.dataLength,
): NodeView {
  return {
    version,
    cversion: node.cversion,
    aversion: node.aversion,
    acl: node.acl,
    ephemeralOwner: node.ephemeralOwner,
    numChildren: node.numChildren,
    dataLength,
  };
}

interface Change {
  readonly zxid: Zxid;
  readonly path: string;
  /** Null: deleted. */
  readonly view: NodeView | null;
  /** The change of this path before this one; only needed for a rollback. */
  replaced: Change | undefined;
  /** In place of `path`: all of these are deleted, and none had a change on its way. */
  readonly paths?: readonly string[];
}

export class Overlay {
  private readonly tree: DataTree;
  private readonly byPath = new Map<string, Change>();
  /** The ephemerals in `byPath`, by owner. */
  private readonly ephemerals = new SessionMap<Set<string>>();
  /** In zxid order; those before `head` are applied. */
  private readonly changes: Change[] = [];
  private head = 0;
  private lastZxid: Zxid = 0;

  constructor(tree: DataTree) {
    this.tree = tree;
  }

  /** Changes on their way. */
  get size(): number {
    return this.changes.length - this.head;
  }

  /** The znode as it will be, null when it will not be there. */
  get(path: string): NodeView | null {
    const pending = this.byPath.get(path);
    if (pending !== undefined) return pending.view;
    return this.tree.get(path) ?? null;
  }

  /** Whether a change of the znode itself, or of its children, is on its way. */
  isChanging(path: string): boolean {
    return this.byPath.has(path);
  }

  /** Records that the transaction `zxid` makes the znode `view`, or deletes it (null). */
  set(zxid: Zxid, path: string, view: NodeView | null): void {
    this.advance(zxid, path);
    const replaced = this.byPath.get(path);
    const change = { zxid, path, view, replaced };
    this.changes.push(change);
    this.replace(path, replaced, change);
  }

  /**
   * Records that the transaction `zxid` deletes all ephemerals that `session` will own by then, and
   * returns them. There may be a hundred thousand, so they share one change.
   */
  deleteEphemerals(zxid: Zxid, session: SessionId): readonly string[] {
    const pending = [...(this.ephemerals.get(session) ?? [])];
    const paths = this.tree.ephemeralsOf(session).filter((path) => !this.byPath.has(path));
    for (const path of pending) this.set(zxid, path, null);
    if (paths.length === 0) return pending;
    this.advance(zxid, null);
    const change = { zxid, path: '', view: null, replaced: undefined, paths };
    this.changes.push(change);
    for (const path of paths) this.byPath.set(path, change);
    return [...paths, ...pending];
  }

  /** A point to roll back to; valid until the next `applied`. */
  mark(): number {
    return this.changes.length;
  }

  /** Takes back all changes since `mark`, newest first. */
  rollback(mark: number): void {
    invariant(mark >= this.head, 'what is rolled back is not applied', { mark, head: this.head });
    while (this.changes.length > mark) {
      const change = this.changes.pop();
      if (change?.paths !== undefined) this.forget(change, change.paths);
      else if (change !== undefined) this.replace(change.path, change, change.replaced);
    }
  }

  /** The transactions up to `zxid` are in the tree now. */
  applied(zxid: Zxid): void {
    for (;;) {
      const change = this.changes[this.head];
      if (change === undefined || change.zxid > zxid) break;
      this.head += 1;
      // Otherwise a znode that changes all the time would keep all its earlier changes in memory.
      change.replaced = undefined;
      if (change.paths !== undefined) this.forget(change, change.paths);
      else if (this.byPath.get(change.path) === change) {
        this.replace(change.path, change, undefined);
      }
    }
    // What is cut off is at least as long as what is moved, so a change costs constant time.
    if (this.head > 0 && this.head * 2 >= this.changes.length) {
      this.changes.splice(0, this.head);
      this.head = 0;
    }
  }

  /** Leadership ended: what was on its way may never happen. */
  clear(): void {
    this.byPath.clear();
    this.ephemerals.clear();
    this.changes.length = 0;
    this.head = 0;
    this.lastZxid = 0;
  }

  private advance(zxid: Zxid, path: string | null): void {
    if (zxid < this.lastZxid) broken('changes are proposed in zxid order', { zxid, path });
    this.lastZxid = zxid;
  }

  /** Removes `change` from `paths`, but not a later change that has replaced it. */
  private forget(change: Change, paths: readonly string[]): void {
    for (const path of paths) if (this.byPath.get(path) === change) this.byPath.delete(path);
  }

  private replace(path: string, now: Change | undefined, next: Change | undefined): void {
    const before = ownerOf(now);
    if (before !== null) {
      const owned = this.ephemerals.get(before);
      owned?.delete(path);
      if (owned?.size === 0) this.ephemerals.delete(before);
    }
    if (next === undefined) this.byPath.delete(path);
    else this.byPath.set(path, next);
    const owner = ownerOf(next);
    if (owner === null) return;
    const owned = this.ephemerals.get(owner);
    if (owned === undefined) this.ephemerals.set(owner, new Set([path]));
    else owned.add(path);
  }
}

/** The session that owns the znode, null when none does. */
function ownerOf(change: Change | undefined): SessionId | null {
  const owner = change?.view?.ephemeralOwner;
  return owner !== undefined && ownerKind(owner) === 'session' ? owner : null;
}
