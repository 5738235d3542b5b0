/**
 * Groups the history's changes by their source, and finds the busiest source in constant time. A
 * source is either the data and ACL of a znode, or its list of children, so that a lock or queue is
 * one source although its names never repeat.
 */
import { Link } from './link.ts';

/** A source of at most this weight is quiet. */
const QUIET_WEIGHT_MAX = 4;

export class Source<T> {
  path = '';
  isChildList = false;
  /** Oldest first. */
  readonly changes = new Link<T>();
  /** The time of the newest delete that this list of children may have lost. */
  lostDeleteMs = -Infinity;
  /** The sums over those of its changes that may be dropped. */
  size = 0;
  weight = 0;
  /** The logarithm of the weight; 0 if the source is quiet. */
  rank = 0;
  readonly inRank: Link<Source<T>> = new Link(this);
}

export class ChangeSources<T> {
  /** The size of all sources that are not quiet. */
  busySize = 0;
  private readonly values = new Map<string, Source<T>>();
  private readonly childLists = new Map<string, Source<T>>();
  private readonly ranks = Array.from({ length: 32 }, () => new Link<Source<T>>());
  /** Has a bit for each rank that has a source. */
  private rankBits = 0;
  private readonly unused: Source<T>[] = [];

  /** The heaviest source, within a factor of two; null if all are quiet. */
  get busiest(): Source<T> | null {
    return this.ranks[31 - Math.clz32(this.rankBits | 1)]?.next.item ?? null;
  }

  find(path: string, isChildList: boolean): Source<T> | undefined {
    return (isChildList ? this.childLists : this.values).get(path);
  }

  add(path: string, isChildList: boolean, lostDeleteMs: number): Source<T> {
    const source = this.unused.pop() ?? new Source<T>();
    source.path = path;
    source.isChildList = isChildList;
    source.lostDeleteMs = lostDeleteMs;
    (isChildList ? this.childLists : this.values).set(path, source);
    return source;
  }

  /** The source must have no changes. */
  remove(source: Source<T>): void {
    (source.isChildList ? this.childLists : this.values).delete(source.path);
    source.path = '';
    this.unused.push(source);
  }

  /** Adds to a source's size and weight, or subtracts from them. */
  grow(source: Source<T>, size: number, weight: number): void {
    const oldRank = source.rank;
    if (oldRank > 0) this.busySize -= source.size;
    source.size += size;
    source.weight += weight;
    const rank = source.weight > QUIET_WEIGHT_MAX ? 31 - Math.clz32(source.weight) : 0;
    if (rank > 0) this.busySize += source.size;
    if (rank === oldRank) return;
    source.rank = rank;
    source.inRank.remove();
    if (this.ranks[oldRank]?.next.item === null) this.rankBits &= ~(1 << oldRank);
    const list = this.ranks[rank];
    if (rank === 0 || list === undefined) return;
    source.inRank.appendTo(list);
    this.rankBits |= 1 << rank;
  }
}
