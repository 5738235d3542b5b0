/**
 * Takes the changes that the ring (../change-ring.ts) evicts. When it is full, it drops the oldest
 * changes of the subtrees that fill it, so a quiet subtree's history outlasts a busy one's.
 */
import { parentOf } from '../../core/tree/path.ts';
import { epochOf, type Zxid } from '../../core/zxid.ts';
import type { CommittedChange } from '../committed-change.ts';
import { type ChainPosition, isAfter, isEventPosition } from '../event-chain.ts';
import { shareFairly } from './fair-share.ts';
import { DEPTH_MAX, LossIndex } from './loss-index.ts';

/** Bounds the time that `thin` blocks the event loop. */
const ENTRIES_MAX = 4096;
const FOLLOWED_MAX = 128;
const EPOCHS_MAX = 256;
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
    const size = Math.max(bytes, this.sizeMax / ENTRIES_MAX);
    const entry = { change, previous, bytes, size, isDropped: false };
    this.entries.push(entry);
    this.size += size;
    this.bytes += bytes;
    if (change.isPrivate && kind !== 'deleted') this.lastPrivate.set(path, { zxid, index });
    if (kind !== 'acl') setNewest(this.lastEventByEpoch, epochOf(zxid), zxid, EPOCHS_MAX);
    if (isDropped) this.drop(entry);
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
   * siblings that change once each.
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

  /** Whether no change of the znode after `position` has been dropped since the buffer started. */
  hasZnodeAfter(position: ChainPosition, path: string): boolean {
    const followedZxid = this.followed.get(this.followedRootOf(path));
    const { ofZnode } = this.losses.get(path);
    return isPast(position, Math.min(ofZnode, followedZxid ?? ofZnode));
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
    this.entries = candidates.filter((it) => !it.isDropped);
    this.bytes = this.entries.reduce((sum, { bytes }) => sum + bytes, 0);
    const { lastPrivate } = this;
    this.lastPrivate = new Map();
    for (const { change } of lastPrivate.size === 0 ? [] : this.entries) {
      const last = lastPrivate.get(change.path);
      if (last !== undefined) this.lastPrivate.set(change.path, last);
    }
    repack(this.entries);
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
    if (subtree.entries.length === 1 || depth === DEPTH_MAX) return this.fitNewest(subtree, budget);
    const groups = groupBy(subtree.entries, (path) => {
      const end = path.indexOf('/', prefixLength + 1);
      return path.slice(prefixLength + 1, end === -1 ? path.length : end);
    });
    return shareFairly(groups, budget, (group, share) =>
      group.name === ''
        ? this.fitNewest(group, share)
        : this.fitSubtree(group, prefixLength + 1 + group.name.length, share, depth + 1),
    );
  }

  private fitNewest(group: Group, budget: number): number {
    let { size } = group;
    for (const entry of group.entries) {
      if (size <= budget) return size;
      size -= entry.size;
      this.drop(entry);
    }
    return 0;
  }

  private drop(entry: Entry): void {
    const { path, zxid } = entry.change;
    entry.isDropped = true;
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

function groupBy(entries: readonly Entry[], nameOf: (path: string) => string): Iterable<Group> {
  const groups = new Map<string, Group>();
  for (const entry of entries) {
    const name = nameOf(entry.change.path);
    let group = groups.get(name);
    if (group === undefined) {
      group = { name, entries: [], size: 0 };
      groups.set(name, group);
    }
    group.entries.push(entry);
    group.size += entry.size;
  }
  return groups.values();
}

/** Moves values that share a buffer into a new one, which frees the dropped values beside them. */
function repack(entries: readonly Entry[]): void {
  const shared = entries.filter(
    ({ change: { data } }) => data !== null && data.length < data.buffer.byteLength,
  );
  const packed = new Uint8Array(shared.reduce((sum, it) => sum + (it.change.data?.length ?? 0), 0));
  let end = 0;
  for (const entry of shared) {
    const data = entry.change.data ?? packed;
    packed.set(data, end);
    entry.change = { ...entry.change, data: packed.subarray(end, end + data.length) };
    end += data.length;
  }
}
