/**
 * A peer's history and epochs: what its journal holds or is about to hold. Appends that are not
 * durable yet are included, because the journal preserves their order. A new acceptedEpoch,
 * however, may be sent to other peers only after the `durable` input confirms its write.
 *
 * The newest transactions are kept in memory, so that a slightly lagging learner gets a DIFF.
 * Anything before this window is only in the snapshot. Entries above `committed` are never evicted.
 */
import { failInvariant, invariant } from '../invariant.ts';
import { counterOf, epochOf, formatZxid, type Zxid } from '../zxid.ts';
import { TxnWindow } from './txn-window.ts';

export interface HistoryEntry {
  readonly zxid: Zxid;
  readonly txn: Uint8Array;
}

/** An epoch that this peer has joined. */
export interface Ancestor {
  readonly epoch: number;
  /** The last zxid in the initial history of the leader of `epoch`. */
  readonly base: Zxid;
}

export interface HistoryState {
  readonly acceptedEpoch: number;
  readonly currentEpoch: number;
  /** Oldest first. */
  readonly ancestry: readonly Ancestor[];
  /** Everything up to here is in the tree, or in the snapshot it was loaded from. */
  readonly committed: Zxid;
  /** Everything up to here is confirmed as committed by an established leader. */
  readonly confirmed: Zxid;
  /** The zxid just before the first entry. */
  readonly base: Zxid;
  readonly entries: readonly HistoryEntry[];
  /** Whether this peer counts in quorums: see amnesia.ts. */
  readonly hasVote: boolean;
}

export interface WindowLimits {
  readonly entriesMax: number;
  readonly bytesMax: number;
}

/** ZooKeeper keeps 500 committed transactions. A board can afford more, up to 4 MiB. */
export const DEFAULT_WINDOW_LIMITS: WindowLimits = {
  entriesMax: 20_000,
  bytesMax: 4 * 1024 * 1024,
};

/** A DIFF is sent and applied without a pause, so its length is limited on any board. */
const EXTENDED_ENTRIES_MAX = 100_000;
/** The objects that hold one transaction of a DIFF. */
const ENTRY_BYTES = 256;
/** A snapshot is preferred to a DIFF of this many times the tree's size. */
const DIFF_TREE_RATIO = 4;

/** A leader's window while a member is absent. At other times, it would only cost memory. */
export function extendedWindow(diffBytesMax: number, treeBytes: number): WindowLimits {
  const { entriesMax, bytesMax } = DEFAULT_WINDOW_LIMITS;
  const affordableEntries = Math.min(EXTENDED_ENTRIES_MAX, Math.floor(diffBytesMax / ENTRY_BYTES));
  return {
    entriesMax: Math.max(entriesMax, affordableEntries),
    bytesMax: Math.max(bytesMax, Math.min(diffBytesMax, DIFF_TREE_RATIO * treeBytes)),
  };
}

/** The maximum length of `ancestry`; the oldest epochs are dropped first. */
const ANCESTORS_MAX = 1000;

export class History {
  acceptedEpoch: number;
  currentEpoch: number;
  hasVote: boolean;
  private ancestry: Ancestor[];
  private committedZxid: Zxid;
  private confirmedZxid: Zxid;
  private base: Zxid;
  /** The newest committed transactions. */
  private readonly window = new TxnWindow();
  /** The uncommitted transactions, oldest first. */
  private pending: HistoryEntry[] = [];
  private pendingBytes = 0;
  /** A change takes effect at the next commit. */
  limits: WindowLimits;

  constructor(state: HistoryState, limits: WindowLimits = DEFAULT_WINDOW_LIMITS) {
    this.acceptedEpoch = state.acceptedEpoch;
    this.currentEpoch = state.currentEpoch;
    this.hasVote = state.hasVote;
    this.ancestry = [...state.ancestry];
    this.committedZxid = state.committed;
    this.confirmedZxid = state.confirmed;
    this.base = state.base;
    this.limits = limits;
    for (const entry of state.entries) this.append(entry);
    this.moveToWindow(this.indexAfter(state.committed));
  }

  get committed(): Zxid {
    return this.committedZxid;
  }

  /**
   * Like `committed`, but a snapshot from a leader only counts after UPTODATE. Until then the
   * leader may fail, and its snapshot may contain transactions that were never committed.
   */
  get confirmed(): Zxid {
    return this.confirmedZxid;
  }

  /** Call when an established leader confirms that the tree's contents are committed. */
  confirm(): void {
    this.confirmedZxid = Math.max(this.confirmedZxid, this.committedZxid);
  }

  /** The zxid of the last transaction, or of the base snapshot if there is none. */
  get last(): Zxid {
    return this.pending[this.pending.length - 1]?.zxid ?? this.window.last ?? this.base;
  }

  /** The oldest zxid from which a DIFF can start. */
  get windowBase(): Zxid {
    return this.base;
  }

  get heldBytes(): number {
    return this.window.bytes + this.pendingBytes;
  }

  get outstanding(): number {
    return this.pending.length;
  }

  append(entry: HistoryEntry): void {
    if (!isNext(this.last, entry.zxid)) {
      const [last, next] = [formatZxid(this.last), formatZxid(entry.zxid)];
      failInvariant('history is contiguous', { last, next });
    }
    this.pending.push(entry);
    this.pendingBytes += entry.txn.length;
  }

  /** Whether `zxid` is in the window or is its base. */
  contains(zxid: Zxid): boolean {
    return this.floor(zxid) === zxid;
  }

  /** The newest zxid at or below `zxid`, or null if that is before the window. */
  floor(zxid: Zxid): Zxid | null {
    if (zxid < this.base) return null;
    const pending = this.pending[this.indexAfter(zxid) - 1];
    return pending?.zxid ?? this.window.floor(zxid) ?? this.base;
  }

  entriesAfter(zxid: Zxid): HistoryEntry[] {
    invariant(zxid >= this.base, 'requested entries are inside the window', {
      zxid: formatZxid(zxid),
      base: formatZxid(this.base),
    });
    return [...this.window.entriesAfter(zxid), ...this.pending.slice(this.indexAfter(zxid))];
  }

  get nextUncommitted(): HistoryEntry | undefined {
    return this.pending[0];
  }

  /** Whether a COMMIT names the next transaction or, if it is cumulative, a later pending one. */
  canCommit(zxid: Zxid, isCumulative: boolean): boolean {
    if (this.nextUncommitted?.zxid === zxid) return true;
    return isCumulative && this.pending[this.indexAfter(zxid) - 1]?.zxid === zxid;
  }

  /** Marks everything up to `zxid` as committed; returns the newly committed entries, in order. */
  commitTo(zxid: Zxid): readonly HistoryEntry[] {
    const count = this.indexAfter(zxid);
    if (count === 0) return [];
    const entries = this.moveToWindow(count);
    this.committedZxid = entries[entries.length - 1]?.zxid ?? this.committedZxid;
    this.confirm();
    return entries;
  }

  /** Drops all transactions above `zxid`. They must be uncommitted. */
  truncateTo(zxid: Zxid): void {
    invariant(zxid >= this.committedZxid, 'only uncommitted transactions are truncated', {
      zxid: formatZxid(zxid),
      committed: formatZxid(this.committedZxid),
    });
    for (const entry of this.pending.splice(this.indexAfter(zxid))) {
      this.pendingBytes -= entry.txn.length;
    }
    while ((this.ancestry.at(-1)?.base ?? 0) > zxid) this.ancestry.pop();
  }

  /** Replaces the whole history with a snapshot at `zxid`. */
  reset(zxid: Zxid): void {
    invariant(zxid >= this.confirmedZxid, 'a snapshot keeps all confirmed transactions', {
      zxid: formatZxid(zxid),
      confirmed: formatZxid(this.confirmedZxid),
    });
    this.window.clear();
    this.pending = [];
    this.pendingBytes = 0;
    this.base = zxid;
    this.committedZxid = zxid;
    this.ancestry = [];
  }

  joinEpoch(epoch: number, base: Zxid): void {
    invariant(epoch > this.currentEpoch, 'currentEpoch never decreases', {
      epoch,
      currentEpoch: this.currentEpoch,
    });
    this.currentEpoch = epoch;
    this.ancestry.push({ epoch, base });
    if (this.ancestry.length > ANCESTORS_MAX) this.ancestry.shift();
  }

  /** The epochs that this peer has joined, oldest first. */
  get ancestors(): readonly Ancestor[] {
    return this.ancestry;
  }

  /** The zxid at which `epoch` started, if this peer joined that epoch. */
  baseOfEpoch(epoch: number): Zxid | undefined {
    return this.ancestry.find((ancestor) => ancestor.epoch === epoch)?.base;
  }

  /** Index of the first pending entry with a zxid above `zxid` (binary search). */
  private indexAfter(zxid: Zxid): number {
    const { pending } = this;
    let low = 0;
    let high = pending.length;
    const last = pending[high - 1];
    if (last === undefined || last.zxid <= zxid) return high;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((pending[middle]?.zxid ?? 0) <= zxid) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** Moves the first `count` pending entries into the window of committed ones. */
  private moveToWindow(count: number): readonly HistoryEntry[] {
    const { window } = this;
    const entries = this.pending.splice(0, count);
    for (const { zxid, txn } of entries) {
      window.push(zxid, txn);
      this.pendingBytes -= txn.length;
    }
    const entriesMax = this.limits.entriesMax - this.outstanding;
    const bytesMax = this.limits.bytesMax - this.pendingBytes;
    this.base = window.trim({ entriesMax, bytesMax }) ?? this.base;
    return entries;
  }
}

/** Whether `next` directly follows `last`: counters have no gaps, and a new epoch starts at 1. */
export function isNext(last: Zxid, next: Zxid): boolean {
  if (epochOf(next) === epochOf(last)) return next === last + 1;
  return epochOf(next) > epochOf(last) && counterOf(next) === 1;
}
