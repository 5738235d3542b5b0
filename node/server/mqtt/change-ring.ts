/**
 * A ring buffer of committed changes, bounded by count and bytes, from which a leader resumes
 * publishing after a failover or a broker outage. It contains every change after `coveredAfter`.
 * Evicted changes move to an overflow buffer, which counts toward the same limit on bytes.
 */
import { twinOf } from '../../core/locks/twins.ts';
import type { Zxid } from '../../core/zxid.ts';
import { ChangeSlots } from './change-slots.ts';
import type { CommittedChange } from './committed-change.ts';
import { type ChainPosition, endOf, isAfter, isEventPosition } from './event-chain.ts';
import { OverflowBuffer } from './overflow/overflow-buffer.ts';

/** Average overhead per entry, excluding data and path: less in the ring, more in the overflow. */
const ENTRY_BYTES = 256;
/**
 * If a session's ephemeral paths total at most this many characters, its closeSession transaction
 * lists them, so every server already deletes them in the same order.
 */
const LISTED_CHARS_MAX = 4096;
const CHUNK_BYTES = 16 * 1024;
const CHUNKED_BYTES_MAX = CHUNK_BYTES / 16;
const OVERFLOW_SHARE = 1 / 4;

export type ChangePosition = Pick<CommittedChange, 'path' | 'zxid' | 'index'>;

export class ChangeRing {
  private readonly countMax: number;
  private readonly bytesMax: number;
  private readonly listedCharsMax: number;
  private readonly slots = new ChangeSlots();
  /** For each path, the sequence number of the newest change that left it not world-readable. */
  private readonly lastPrivate = new Map<string, number>();
  private overflowBuffer: OverflowBuffer;
  private chunk = new ArrayBuffer(0);
  private chunkEnd = 0;
  private firstSeq = 0;
  private endSeq = 0;
  private bytes = 0;
  private coveredZxid: Zxid | undefined;
  private last: Zxid | undefined;
  private aclZxid: Zxid = 0;
  private visibilityZxid: Zxid = 0;
  /** The last evicted event, or a later position: no event lies between it and the oldest entry. */
  private lastDropped = endOf(0);

  /** If `isFiltered`, changes are missing, so LISTED_CHARS_MAX cannot be checked: always sort. */
  constructor(countMax: number, bytesMax: number, isFiltered = false) {
    this.listedCharsMax = isFiltered ? 0 : LISTED_CHARS_MAX;
    this.countMax = countMax;
    this.bytesMax = bytesMax;
    this.overflowBuffer = new OverflowBuffer(bytesMax * OVERFLOW_SHARE, 0);
  }

  /** The sequence number of the oldest change. Sequence numbers never reset. */
  get first(): number {
    return this.firstSeq;
  }

  /** One past the sequence number of the newest change. */
  get end(): number {
    return this.endSeq;
  }

  get byteCount(): number {
    return this.bytes + this.overflowBuffer.byteCount;
  }

  /** What is left of the changes up to `coveredAfter`. */
  get overflow(): OverflowBuffer {
    return this.overflowBuffer;
  }

  /** The ring contains every change after this zxid. Undefined before the first push or reset. */
  get coveredAfter(): Zxid | undefined {
    return this.coveredZxid;
  }

  /** The newest zxid that the tree is known to have reached. */
  get lastZxid(): Zxid | undefined {
    return this.last;
  }

  /** Estimates the share of the ring's capacity that the changes from `seq` on take. */
  shareFrom(seq: number): number {
    const count = Math.max(1, this.endSeq - this.firstSeq);
    const usedShare = Math.max(count / this.countMax, this.byteCount / this.bytesMax);
    return (usedShare * (this.endSeq - seq)) / count;
  }

  /** The last change of an ACL since a leadership began at `zxid`, or else `zxid`. */
  lastAclZxid(zxid: Zxid): Zxid {
    return Math.max(this.aclZxid, zxid);
  }

  /**
   * The last change that hid or revealed a znode. A reset counts its last event as one, because a
   * znode that was hidden and then deleted leaves no other trace in the tree.
   */
  get lastVisibilityZxid(): Zxid {
    return this.visibilityZxid;
  }

  /**
   * Clears the ring, because the tree reached `zxid` without its changes being pushed. No
   * transaction after `lastEventZxid` had an event.
   */
  reset(zxid: Zxid, lastEventZxid = zxid): void {
    while (this.firstSeq < this.endSeq) this.dropFirst(this.slots.get(this.firstSeq));
    this.overflowBuffer = new OverflowBuffer(this.bytesMax * OVERFLOW_SHARE, zxid);
    this.lastDropped = endOf(Math.min(zxid, lastEventZxid));
    this.coveredZxid = zxid;
    this.last = zxid;
    this.aclZxid = zxid;
    this.visibilityZxid = this.lastDropped.zxid;
  }

  /**
   * Appends a change. A change at or before `coveredAfter` is ignored: it is already in the tree,
   * or belongs to a transaction too large for the ring. An out-of-order change clears the ring.
   */
  push(change: CommittedChange): void {
    if (change.kind === 'acl') this.aclZxid = change.zxid;
    if (change.changesVisibility) this.visibilityZxid = change.zxid;
    if (this.coveredZxid === undefined) this.reset(change.zxid - 1);
    else if (change.zxid <= this.coveredZxid) {
      if (change.zxid === this.last) this.moveToOverflow(change, true);
      return;
    }
    const newest = this.has(this.endSeq - 1) ? this.slots.positionAt(this.endSeq - 1) : undefined;
    if (newest !== undefined && !isAfter(change, newest)) {
      this.reset(newest.zxid);
      return;
    }
    this.slots.set(this.endSeq, change);
    this.endSeq += 1;
    this.bytes += sizeOf(change);
    this.last = change.zxid;
    if (change.isPrivate && change.kind !== 'deleted')
      this.lastPrivate.set(change.path, this.endSeq - 1);
    while (this.endSeq - this.firstSeq >= this.countMax || this.byteCount > this.bytesMax) {
      // A transaction that fits the limit by itself must be published.
      const isOnlyTransaction = (this.zxidAt(this.firstSeq) ?? change.zxid) === change.zxid;
      const fits = this.endSeq - this.firstSeq < this.countMax && this.bytes <= this.bytesMax;
      if (!(isOnlyTransaction && fits && this.overflowBuffer.shrink()))
        this.evictFirstTransaction();
    }
  }

  /** Makes headroom for a publisher that has fallen behind. Keeps the newest transaction. */
  evictOlderHalf(): void {
    const middle = (this.firstSeq + this.endSeq) / 2;
    while (this.firstSeq < middle && this.zxidAt(this.firstSeq) !== this.last) {
      this.evictFirstTransaction();
    }
  }

  /**
   * Copies the data of the next change. Small values share a chunk, because a buffer is costly to
   * allocate and collect. They are evicted in order, so none keeps its chunk alive for long.
   */
  copyOf(data: Uint8Array): Uint8Array {
    if (data.length > CHUNKED_BYTES_MAX) return new Uint8Array(data);
    if (this.chunkEnd + data.length > this.chunk.byteLength) {
      this.chunk = new ArrayBuffer(CHUNK_BYTES);
      this.chunkEnd = 0;
    }
    const copy = new Uint8Array(this.chunk, this.chunkEnd, data.length);
    copy.set(data);
    this.chunkEnd += data.length;
    return copy;
  }

  at(seq: number): CommittedChange | undefined {
    return this.has(seq) ? this.slots.get(seq) : undefined;
  }

  /** Cheaper than `at`, which builds the whole change. */
  zxidAt(seq: number): Zxid | undefined {
    return this.has(seq) ? this.slots.zxidAt(seq) : undefined;
  }

  /** The sequence number of the first change after `zxid`; `end` if there is none. */
  seqAfter(zxid: Zxid): number {
    let low = this.firstSeq;
    let high = this.endSeq;
    while (low < high) {
      const middle = Math.floor((low + high) / 2);
      if ((this.zxidAt(middle) ?? 0) > zxid) high = middle;
      else low = middle + 1;
    }
    return low;
  }

  /** Whether the ring has every event after `position`. */
  hasEventsAfter(position: ChainPosition): boolean {
    return !isAfter(this.lastDropped, position);
  }

  /** Whether `changesAfter` has every change in the subtree at `path`, including those of ACLs. */
  hasChangesAfter(position: ChainPosition, path: string): boolean {
    return this.overflowBuffer.hasSubtreeAfter(position, path);
  }

  /**
   * In the order of publication, beginning with what the overflow buffer has kept. The ring must
   * not change during the iteration.
   */
  *changesAfter(position: ChainPosition): IterableIterator<CommittedChange> {
    for (const { change } of this.overflowBuffer.after(position)) yield change;
    const first = this.seqAfter(isEventPosition(position) ? position.zxid - 1 : position.zxid);
    for (let seq = first; seq < this.endSeq; seq += 1) {
      if (this.zxidAt(seq - 1) !== this.zxidAt(seq)) this.orderTransaction(seq);
      const change = this.at(seq);
      if (change !== undefined && isAfter(change, position)) yield change;
    }
  }

  /**
   * The position of the last event at or before `zxid`. If the exact event is unknown, returns an
   * upper bound: the end of a transaction after which there is no event up to `zxid`. Undefined if
   * `zxid` is older than what the ring knows.
   */
  lastEventUpTo(zxid: Zxid): ChainPosition | undefined {
    if (zxid < this.lastDropped.zxid) return undefined;
    let seq = this.seqAfter(zxid) - 1;
    while (this.has(seq) && this.slots.kindAt(seq) === 'acl') seq -= 1;
    const found = this.at(seq);
    if (found === undefined) return this.lastDropped;
    this.orderTransaction(this.seqAfter(found.zxid - 1));
    return { zxid: found.zxid, index: (this.at(seq) ?? found).index };
  }

  /**
   * Whether the path was private at any time since `change`, which must still be kept. Checking the
   * current tree is not enough, because the znode may have been deleted after its ACL was
   * restricted.
   */
  wasPrivateSince(change: ChangePosition): boolean {
    const last = this.lastPrivate.get(change.path);
    return last === undefined
      ? this.overflowBuffer.wasPrivateSince(change)
      : !isAfter(change, this.slots.positionAt(last));
  }

  /**
   * Sorts the complete transaction that starts at `seq` into the same order on every server. When a
   * session with many ephemerals closes, each server deletes them in a different order, and a
   * subscriber that deduplicates by index would lose events after a leader change.
   */
  orderTransaction(seq: number): void {
    if (!this.has(seq) || this.slots.kindAt(seq) !== 'deleted') return;
    const changes: CommittedChange[] = [];
    let chars = 0;
    const zxid = this.zxidAt(seq);
    for (let at = seq, it = this.at(at); it && it.zxid === zxid; at += 1, it = this.at(at)) {
      if (it.kind !== 'deleted' || !it.isOwnEphemeral) return;
      changes.push(it);
      // The transaction also has the twin, which is not published.
      chars += it.path.length + (twinOf(it.path)?.length ?? 0);
    }
    if (chars <= this.listedCharsMax) return;
    changes.sort((a, b) => (a.path < b.path ? -1 : 1));
    for (const [index, change] of changes.entries()) {
      this.slots.set(seq + index, { ...change, index });
    }
  }

  private has(seq: number): boolean {
    return seq >= this.firstSeq && seq < this.endSeq;
  }

  /** Evicts a whole transaction, because a new leader resumes only at transaction boundaries. */
  private evictFirstTransaction(): void {
    const zxid = this.zxidAt(this.firstSeq);
    if (zxid === undefined) return;
    // More changes of the newest transaction may still arrive, so all of it counts as dropped.
    const isDropped = zxid === this.last;
    const hasEvents = this.slots.kindAt(this.firstSeq) !== 'acl';
    this.orderTransaction(this.firstSeq);
    while (this.zxidAt(this.firstSeq) === zxid) {
      const change = this.slots.get(this.firstSeq);
      this.moveToOverflow(change, isDropped);
      this.dropFirst(change);
    }
    this.coveredZxid = zxid;
    if (isDropped && hasEvents) this.lastDropped = endOf(zxid);
  }

  private moveToOverflow(change: CommittedChange, isDropped: boolean): void {
    this.overflowBuffer.add(change, this.lastDropped, sizeOf(change), isDropped);
  }

  private dropFirst(change: CommittedChange): void {
    this.bytes -= sizeOf(change);
    if (change.kind !== 'acl') this.lastDropped = { zxid: change.zxid, index: change.index };
    if (this.lastPrivate.get(change.path) === this.firstSeq) this.lastPrivate.delete(change.path);
    this.slots.release(this.firstSeq);
    this.firstSeq += 1;
  }
}

function sizeOf(change: CommittedChange): number {
  return ENTRY_BYTES + 2 * change.path.length + (change.data?.length ?? 0);
}
