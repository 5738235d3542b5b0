/**
 * The watches that the clients of one peer have set. They live with the connection, not with the
 * session, and are never replicated: every peer fires its own when it applies a transaction. The
 * table listens to the tree, so a watcher hears of a change before anyone can read beyond it.
 */
import { LIMITS } from '../../limits.ts';
import { type SetWatchesRequest, WatcherType } from '../../request/requests.ts';
import type { Zxid } from '../../zxid.ts';
import type { AclList } from '../acl/acl.ts';
import type { DataTree, TreeListener } from '../data-tree.ts';
import { pathToRead } from '../path.ts';
import type { Znode } from '../table/znode.ts';
import type { TxnHeader } from '../txn.ts';
import { WatchBudget, type WatchLimits } from './watch-budget.ts';
import { WatchIndex, WatchMode } from './watch-index.ts';

/** Event types of ZooKeeper's WatcherEvent record, as far as a server sends them. */
export const WatchEventType = {
  created: 1,
  deleted: 2,
  dataChanged: 3,
  childrenChanged: 4,
} as const;
export type WatchEventType = (typeof WatchEventType)[keyof typeof WatchEventType];

/** One connection. */
export interface Watcher {
  /**
   * `zxid` is the transaction that fired the watch, -1 for an event that setWatches makes up.
   * `acl` guards the znode at `path`: who may not read it is not to learn that it changed
   * (CVE-2024-23944). Null where ZooKeeper does not ask.
   */
  deliver(type: WatchEventType, path: string, zxid: Zxid, acl: AclList | null): void;
}

/** The modes in each table that a kind of watch stands for. */
function modesOf(watcherType: number): { readonly data: number; readonly child: number } {
  const { standard, persistent, recursive } = WatchMode;
  switch (watcherType) {
    case WatcherType.children:
      return { data: 0, child: standard };
    case WatcherType.data:
      return { data: standard, child: 0 };
    case WatcherType.any:
      return { data: standard | persistent | recursive, child: standard | persistent };
    case WatcherType.persistent:
      return { data: persistent, child: persistent };
    case WatcherType.persistentRecursive:
      return { data: recursive, child: 0 };
    default:
      return { data: 0, child: 0 };
  }
}

/** The zxid of events that setWatches makes up: they belong to no single transaction. */
const NO_ZXID: Zxid = -1;

const NOBODY: ReadonlySet<Watcher> = new Set();

/** Told how many watchers one change has hit. */
export type FiredListener = (type: WatchEventType, watchers: number) => void;

export class WatchTable implements TreeListener {
  private readonly budget: WatchBudget<Watcher>;
  private readonly data: WatchIndex<Watcher>;
  private readonly child: WatchIndex<Watcher>;
  private readonly onFired: FiredListener;
  /** Watchers whose connections are gone, but not all of their watches yet. */
  private readonly leaving = new Set<Watcher>();

  constructor(onFired: FiredListener = () => {}, limits: WatchLimits = LIMITS) {
    this.onFired = onFired;
    this.budget = new WatchBudget(limits);
    this.data = new WatchIndex(this.budget);
    this.child = new WatchIndex(this.budget);
  }

  /** Memory that the watches are counted with. */
  get bytes(): number {
    return this.budget.bytes;
  }

  get limits(): WatchLimits {
    return this.budget.limits;
  }

  /** Watches, as ZooKeeper counts them (`watch_count`): a persistent one counts in both tables. */
  get count(): number {
    return this.data.count + this.child.count;
  }

  /** What the four-letter word `wchs` reports, which leaves out the watches on children. */
  get summary(): {
    readonly connections: number;
    readonly paths: number;
    readonly watches: number;
  } {
    const { watcherCount, pathCount, count } = this.data;
    return { connections: watcherCount, paths: pathCount, watches: count };
  }

  /** What `wchp` and `wchc` report; they leave out the watches on children too. */
  byPath(): IterableIterator<readonly [path: string, watchers: Iterable<Watcher>]> {
    return this.data.entriesByPath();
  }

  byWatcher(): IterableIterator<readonly [watcher: Watcher, paths: Iterable<string>]> {
    return this.data.entriesByWatcher();
  }

  /**
   * A watch on the data or the existence of `path`, which need not exist. This and the others that
   * add return false when there is no room for the watch: it is not set then.
   */
  addData(path: string, watcher: Watcher): boolean {
    return this.add(this.data, path, watcher, WatchMode.standard);
  }

  addChild(path: string, watcher: Watcher): boolean {
    return this.add(this.child, path, watcher, WatchMode.standard);
  }

  /** A watch that stays: on `path`, or with `isRecursive` on everything from there down. */
  addPersistent(path: string, watcher: Watcher, isRecursive: boolean): boolean {
    if (isRecursive) return this.add(this.data, path, watcher, WatchMode.recursive);
    if (!this.add(this.data, path, watcher, WatchMode.persistent)) return false;
    if (this.add(this.child, path, watcher, WatchMode.persistent)) return true;
    // A persistent watch is in both tables or in none.
    this.data.removeModes(path, watcher, WatchMode.persistent);
    return false;
  }

  /** True when `watcher` has a watch of that kind (a `WatcherType`) on `path`. */
  hasWatch(path: string, watcherType: number, watcher: Watcher): boolean {
    const { data, child } = modesOf(watcherType);
    return this.data.has(path, watcher, data) || this.child.has(path, watcher, child);
  }

  /** Forgets the watches of that kind on `path`. False when there were none. */
  removeWatch(path: string, watcherType: number, watcher: Watcher): boolean {
    const { data, child } = modesOf(watcherType);
    const hadData = this.data.removeModes(path, watcher, data);
    const hadChild = this.child.removeModes(path, watcher, child);
    return hadData || hadChild;
  }

  countOf(watcher: Watcher): number {
    return this.data.countOf(watcher) + this.child.countOf(watcher);
  }

  /** The connection is gone. Forgets up to `limit` of its watches; true when that was all. */
  removeWatcher(watcher: Watcher, limit = Number.POSITIVE_INFINITY): boolean {
    const removed = this.data.remove(watcher, limit);
    this.child.remove(watcher, limit - removed);
    const isGone = this.countOf(watcher) === 0;
    if (isGone) this.leaving.delete(watcher);
    else this.leaving.add(watcher);
    return isGone;
  }

  /**
   * A client that comes from another peer sets again what it had there. What changed after
   * `relativeZxid`, the last zxid it saw, is told at once and the watch is thereby used up. False
   * when there is no room for all of them.
   */
  setWatches(request: Omit<SetWatchesRequest, 'type'>, tree: DataTree, watcher: Watcher): boolean {
    const { relativeZxid } = request;
    let isSet = true;
    for (const path of request.dataWatches) {
      const node = tree.get(pathToRead(path));
      if (node === undefined) watcher.deliver(WatchEventType.deleted, path, NO_ZXID, null);
      else if (node.mzxid > relativeZxid) {
        watcher.deliver(WatchEventType.dataChanged, path, NO_ZXID, null);
      } else isSet = this.addData(path, watcher) && isSet;
    }
    for (const path of request.existWatches) {
      if (tree.get(pathToRead(path)) !== undefined) {
        watcher.deliver(WatchEventType.created, path, NO_ZXID, null);
      } else isSet = this.addData(path, watcher) && isSet;
    }
    for (const path of request.childWatches) {
      const node = tree.get(pathToRead(path));
      if (node === undefined) watcher.deliver(WatchEventType.deleted, path, NO_ZXID, null);
      else if (node.pzxid > relativeZxid) {
        watcher.deliver(WatchEventType.childrenChanged, path, NO_ZXID, null);
      } else isSet = this.addChild(path, watcher) && isSet;
    }
    // Persistent watches are not told what changed meanwhile: they stay set, and clients know that.
    for (const path of request.persistentWatches) {
      isSet = this.addPersistent(path, watcher, false) && isSet;
    }
    for (const path of request.recursiveWatches) {
      isSet = this.addPersistent(path, watcher, true) && isSet;
    }
    return isSet;
  }

  created(path: string, node: Znode, { zxid }: TxnHeader, parent: Znode): void {
    this.fire(this.data, WatchEventType.created, path, node.acl, zxid);
    this.fire(this.child, WatchEventType.childrenChanged, parent.path, parent.acl, zxid);
  }

  deleted(path: string, node: Znode, { zxid }: TxnHeader, parent: Znode): void {
    const told = this.fire(this.data, WatchEventType.deleted, path, node.acl, zxid);
    this.fire(this.child, WatchEventType.deleted, path, node.acl, zxid, told);
    this.fire(this.child, WatchEventType.childrenChanged, parent.path, parent.acl, zxid);
  }

  dataChanged(path: string, node: Znode, { zxid }: TxnHeader): void {
    this.fire(this.data, WatchEventType.dataChanged, path, node.acl, zxid);
  }

  /** No watch fires for an access control list. */
  aclChanged(): void {}

  /** Where room is short, watches of closed connections go first: their clients may be back. */
  private add(
    index: WatchIndex<Watcher>,
    path: string,
    watcher: Watcher,
    mode: WatchMode,
  ): boolean {
    if (index.add(path, watcher, mode)) return true;
    if (this.leaving.size === 0) return false;
    for (const gone of this.leaving) this.removeWatcher(gone);
    return index.add(path, watcher, mode);
  }

  /** Tells the watchers of `path` except those `told` already; returns all of them. */
  private fire(
    index: WatchIndex<Watcher>,
    type: WatchEventType,
    path: string,
    acl: AclList,
    zxid: Zxid,
    told: ReadonlySet<Watcher> = NOBODY,
  ): ReadonlySet<Watcher> {
    if (index.count === 0) return NOBODY;
    const hit = index.trigger(path);
    if (hit.size > 0) this.onFired(type, hit.size);
    for (const watcher of hit) {
      if (!told.has(watcher)) watcher.deliver(type, path, zxid, acl);
    }
    return hit;
  }
}
