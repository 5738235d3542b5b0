/**
 * Takes the changes that the ring (../change-ring.ts) evicts. When it is full, it drops the oldest
 * changes of the subtrees that fill it, so a quiet subtree's history outlasts a busy one's.
 */
import { parentOf } from '../../../core/tree/path.ts';
import { epochOf, type Zxid } from '../../../core/zxid.ts';
import type { CommittedChange } from '../committed-change.ts';
import { type ChainPosition, isAfter, isEventPosition } from '../event-chain.ts';
import { shareFairly } from './fair-share.ts';
import { DEPTH_MAX, LossIndex, nameAt } from './loss-index.ts';

/** Bounds the time that `thin` blocks the event loop. */
const ENTRIES_MAX = 4096;
const FOLLOWED_MAX = 128;
const EPOCHS_MAX = 256;
/** Beyond this many siblings, equal shares would be too small to hold any history. */
const SIBLINGS_MAX = 128;
/** A subtree that only came or went with this many changes is one item of a larger burst. */
const ITEM_ENTRIES_MAX = 4;
/** Older changes get a quarter of the space, so that they cannot crowd out those of a burst. */
const RECENT_MS = 10 * 60_000;

export interface EvictedChange {
  readonly change: CommittedChange;
  /** The event before it in the committed history, whether or not that one is kept. */
  readonly previous: ChainPosition;
}

interface Entry extends EvictedChange {
  change: CommittedChange;
  readonly bytes: number;
  /** What the entry counts when the space is divided: at least a share of ENTRIES_MAX. */
  readonly size: number;
  isDropped: boolean;
}

/** The entries of one subtree or znode, oldest first. */
interface Group {
  readonly name: string;
  readonly entries: Entry[];
  size: number;
  isOneZnode: boolean;
}

interface Pool {
  readonly groups: Group[];
  size: number;
}

export class OverflowBuffer {
  private readonly sizeMax: number;
  private readonly losses: LossIndex;
  /** Nothing is known about this transaction and earlier ones. */
  private readonly startZxid: Zxid;
  /** For each subtree that a subscriber has asked for, its last dropped change. Oldest use first. */
  private readonly followed = new Map<string, Zxid>();
  private readonly lastEventByEpoch = new Map<number, Zxid>();
  private lastPrivate = new Map<string, ChainPosition>();
  private entries: Entry[] = [];
  /** The entries from this one on were added since the last `thin`. */
  private firstNew = 0;
  private size = 0;
  private bytes = 0;

  constructor(bytesMax: number, startZxid: Zxid) {
    this.losses = new LossIndex(bytesMax / 8);
    this.sizeMax = (bytesMax * 7) / 8;
    this.startZxid = startZxid;
  }

  get byteCount(): number {
    return this.bytes + this.losses.byteCount;
  }

  /** With `isDropped`, the change is only recorded as lost. */
  add(change: CommittedChange, previous: ChainPosition, bytes: number, isDropped: boolean): void {
    const { path, zxid, index, kind } = change;
    if (zxid <= this.startZxid) return;
    const size = Math.max(bytes, Math.ceil(this.sizeMax / ENTRIES_MAX));
    this.entries.push({ change, previous, bytes, size, isDropped });
    this.size += size;
    this.bytes += bytes;
    if (change.isPrivate && kind !== 'deleted') this.lastPrivate.set(path, { zxid, index });
    if (kind !== 'acl') setNewest(this.lastEventByEpoch, epochOf(zxid), zxid, EPOCHS_MAX);
    if (isDropped) this.recordLoss(change);
    if (this.size > this.sizeMax) this.thin(this.sizeMax / 2);
  }

  /** Frees at least half of the entries' space. Returns false if there is none. */
  shrink(): boolean {
    if (this.entries.length === 0) return false;
    this.thin(this.size / 2);
    return true;
  }

  /**
   * Gives the subtree a share of its own. Otherwise it could not be told from thousands of
   * siblings that change as rarely as it does.
   */
  follow(path: string): void {
    const lostZxid = this.lostZxidOf(path);
    this.followed.delete(path);
    setNewest(this.followed, path, lostZxid, FOLLOWED_MAX);
  }

  /** Whether no change in the subtree after `position` has been dropped. */
  hasSubtreeAfter(position: ChainPosition, path: string): boolean {
    return isPast(position, Math.max(this.startZxid, this.lostZxidOf(path)));
  }

  /** Whether a change of the znode itself after `position` is known to have been dropped. */
  hasLostAfter(position: ChainPosition, path: string): boolean {
    return !isPast(position, this.losses.get(path).ofZnode);
  }

  /** False if this history cannot have had an event at `zxid`, because its epoch ended earlier. */
  mayHaveHadEventAt(zxid: Zxid): boolean {
    return zxid <= Math.max(this.startZxid, this.lastEventByEpoch.get(epochOf(zxid)) ?? 0);
  }

  wasPrivateSince(change: ChainPosition & { readonly path: string }): boolean {
    const last = this.lastPrivate.get(change.path);
    return last !== undefined && !isAfter(change, last);
  }

  /** The buffer must not change during the iteration. */
  *after(position: ChainPosition): IterableIterator<EvictedChange> {
    const { entries } = this;
    let low = 0;
    for (let high = entries.length; low < high; ) {
      const middle = (low + high) >>> 1;
      if (isAfter(entries[middle]?.change ?? position, position)) high = middle;
      else low = middle + 1;
    }
    for (let entry = entries[low]; entry !== undefined; low += 1, entry = entries[low]) {
      if (!entry.isDropped) yield entry;
    }
  }

  private lostZxidOf(path: string): Zxid {
    return this.followed.get(path) ?? this.losses.get(path).ofSubtree;
  }

  /** The nearest followed subtree that contains `path`, or else the root. */
  private followedRootOf(path: string): string {
    let root = this.followed.size === 0 ? '/' : path;
    while (root !== '/' && !this.followed.has(root)) root = parentOf(root);
    return root;
  }

  private thin(budget: number): void {
    const candidates = this.entries.filter((it) => !it.isDropped);
    const recentMs = (candidates.at(-1)?.change.timeMs ?? 0) - RECENT_MS;
    const oldCount = candidates.findLastIndex((it) => it.change.timeMs < recentMs) + 1;
    const oldSize = this.fit(candidates.slice(0, oldCount), budget / 4);
    this.size = oldSize + this.fit(candidates.slice(oldCount), budget - oldSize);
    // Most new entries will be dropped next time, so copying their values would be wasted. Until
    // then, they keep the dropped values beside them in memory.
    const added = this.entries.slice(this.firstNew);
    repack(this.entries.slice(0, this.firstNew).filter((it) => !it.isDropped));
    this.entries = candidates.filter((it) => !it.isDropped);
    this.firstNew = this.entries.length;
    this.bytes = this.entries.reduce((sum, { bytes }) => sum + bytes, 0);
    for (const { change, isDropped } of this.entries.length > 0 ? added : []) {
      if (isDropped && sharesBuffer(change.data)) this.bytes += change.data.length;
    }
    const { lastPrivate } = this;
    this.lastPrivate = new Map();
    for (const { change } of lastPrivate.size === 0 ? [] : this.entries) {
      const last = lastPrivate.get(change.path);
      if (last !== undefined) this.lastPrivate.set(change.path, last);
    }
  }

  /** Drops entries until they fit into `budget`, and returns their size. */
  private fit(entries: readonly Entry[], budget: number): number {
    const groups = groupBy(entries, (path) => this.followedRootOf(path));
    return shareFairly(groups, budget, (group, share) =>
      this.fitSubtree(group, group.name === '/' ? 0 : group.name.length, share, 0),
    );
  }

  /** The entries' paths have `prefixLength` characters in common. */
  private fitSubtree(subtree: Group, prefixLength: number, budget: number, depth: number): number {
    const groups = groupBy(subtree.entries, (path) => nameAt(path, prefixLength + 1));
    const fitChild = (group: Group, share: number): number =>
      group.isOneZnode || depth === DEPTH_MAX
        ? this.fitNewest(group, share)
        : this.fitSubtree(group, prefixLength + 1 + group.name.length, share, depth + 1);
    if (groups.length <= SIBLINGS_MAX) return shareFairly(groups, budget, fitChild);
    return shareFairly(poolItems(groups), budget, (pool, share) =>
      shareFairly(pool.groups, share, fitChild),
    );
  }

  private fitNewest(group: Group, budget: number): number {
    let { size } = group;
    let last: Entry | undefined;
    for (const entry of group.entries) {
      if (size <= budget) break;
      size -= entry.size;
      entry.isDropped = true;
      if (last !== undefined && !group.isOneZnode) this.recordLoss(last.change);
      last = entry;
    }
    if (last !== undefined) this.recordLoss(last.change);
    return size;
  }

  private recordLoss({ path, zxid }: CommittedChange): void {
    this.losses.add(path, zxid);
    for (let root = path; this.followed.size > 0; root = parentOf(root)) {
      if ((this.followed.get(root) ?? zxid) < zxid) this.followed.set(root, zxid);
      if (root === '/') break;
    }
  }
}

/** Whether `position` is at or after the end of the transaction. */
function isPast(position: ChainPosition, zxid: Zxid): boolean {
  return isEventPosition(position) ? position.zxid > zxid : position.zxid >= zxid;
}

function setNewest<K>(map: Map<K, Zxid>, key: K, zxid: Zxid, countMax: number): void {
  if (map.set(key, zxid).size <= countMax) return;
  const [oldest = key] = map.keys();
  map.delete(oldest);
}

function groupBy(entries: readonly Entry[], nameOf: (path: string) => string): Group[] {
  const groups = new Map<string, Group>();
  for (const entry of entries) {
    const name = nameOf(entry.change.path);
    const group = groups.get(name);
    if (group === undefined) {
      groups.set(name, { name, entries: [entry], size: entry.size, isOneZnode: true });
      continue;
    }
    group.isOneZnode &&= group.entries[0]?.change.path === entry.change.path;
    group.entries.push(entry);
    group.size += entry.size;
  }
  return [...groups.values()];
}

/** Siblings that came or went, those that changed once, and the others each get one share. */
function poolItems(groups: readonly Group[]): Pool[] {
  const createPool = (): Pool => ({ groups: [], size: 0 });
  const [items, changedOnce, others] = [createPool(), createPool(), createPool()];
  for (const group of groups) {
    const { entries } = group;
    const isItem =
      entries.length <= ITEM_ENTRIES_MAX && entries.every((it) => it.change.kind !== 'changed');
    const pool = isItem ? items : entries.length === 1 ? changedOnce : others;
    pool.groups.push(group);
    pool.size += group.size;
  }
  return [items, changedOnce, others];
}

function sharesBuffer(data: Uint8Array | null): data is Uint8Array {
  return data !== null && data.length < data.buffer.byteLength;
}

/** Moves values that share a buffer into a new one, which frees the dropped values beside them. */
function repack(entries: readonly Entry[]): void {
  const shared = entries.filter(({ change }) => sharesBuffer(change.data));
  const packed = new Uint8Array(shared.reduce((sum, it) => sum + (it.change.data?.length ?? 0), 0));
  let end = 0;
  for (const entry of shared) {
    const data = entry.change.data ?? packed;
    packed.set(data, end);
    entry.change = { ...entry.change, data: packed.subarray(end, end + data.length) };
    end += data.length;
  }
}
