/**
 * Computes a journal's state as a fold over its records. Recovery folds what it reads, and the
 * writer folds what it appends, so that it never writes anything that recovery would reject. The
 * state holds only the zxids of transactions, as one range per epoch; callers keep the transactions
 * if they need them.
 */

import { assertNever } from '../../../core/invariant.ts';
import { type Ancestor, isNext } from '../../../core/zab/history.ts';
import type { JournalRecord, StoredMembership } from '../../../core/zab/journal-record.ts';
import { epochOf, formatZxid, type Zxid } from '../../../core/zxid.ts';

export interface ZxidRange {
  readonly first: Zxid;
  readonly last: Zxid;
}

/** The state needed to validate later records; each segment starts with a copy of it. */
export interface FoldState {
  /** ZooKeeper's `acceptedEpoch`. */
  readonly promisedEpoch: number;
  readonly currentEpoch: number;
  /** The epochs that this server joined, oldest first, back to the older of `snapshots`. */
  readonly epochs: readonly Ancestor[];
  /** The highest zxid known to be committed. Nothing up to it is ever truncated. */
  readonly committed: Zxid;
  /**
   * Like `committed`, but a snapshot from a leader counts only once that leader is established.
   * Until then it may contain uncommitted transactions, and another snapshot may replace it.
   */
  readonly confirmed: Zxid;
  /** The transactions above `committed`, as ranges in order, each within one epoch. */
  readonly pending: readonly ZxidRange[];
  /** The start of the history: 0, or the leader snapshot that replaced the earlier history. */
  readonly start: Zxid;
  /** The newest snapshots of this history, oldest first; at most SNAPSHOTS_KEPT. */
  readonly snapshots: readonly Zxid[];
  /** The server may vote. False in a new journal, which may replace a lost one (amnesia.ts). */
  readonly hasVote: boolean;
  /** Absent until the first reconfiguration. */
  readonly members?: StoredMembership;
}

export const EMPTY_STATE: FoldState = {
  promisedEpoch: 0,
  currentEpoch: 0,
  epochs: [],
  committed: 0,
  confirmed: 0,
  pending: [],
  start: 0,
  snapshots: [],
  hasVote: false,
};

export const SNAPSHOTS_KEPT = 2;
const EPOCHS_MAX = 1000;

/** The last zxid of a history in this state. */
export function lastZxidOf(state: FoldState): Zxid {
  return state.pending.at(-1)?.last ?? state.committed;
}

/** Mutable, because each transaction extends a range. */
type MutableRange = { -readonly [Key in keyof ZxidRange]: ZxidRange[Key] };

function copyRanges(ranges: readonly ZxidRange[]): MutableRange[] {
  return ranges.map(({ first, last }) => ({ first, last }));
}

export class Fold {
  private promisedEpoch: number;
  private currentEpoch: number;
  private epochs: readonly Ancestor[];
  private committedZxid: Zxid;
  private confirmedZxid: Zxid;
  private pending: MutableRange[];
  private start: Zxid;
  private snapshots: readonly Zxid[];
  private hasVote: boolean;
  private members: StoredMembership | undefined;

  constructor(state: FoldState) {
    this.promisedEpoch = state.promisedEpoch;
    this.currentEpoch = state.currentEpoch;
    this.epochs = state.epochs;
    this.committedZxid = state.committed;
    this.confirmedZxid = state.confirmed;
    this.pending = copyRanges(state.pending);
    this.start = state.start;
    this.snapshots = state.snapshots;
    this.hasVote = state.hasVote;
    this.members = state.members;
  }

  get last(): Zxid {
    return this.pending[this.pending.length - 1]?.last ?? this.committedZxid;
  }

  get committed(): Zxid {
    return this.committedZxid;
  }

  /** Recovery needs only the transactions above this zxid; 0 if it needs all. */
  get purgeableZxid(): Zxid {
    const oldest = this.snapshots[0];
    return oldest !== undefined && this.snapshots.length === SNAPSHOTS_KEPT ? oldest : this.start;
  }

  get state(): FoldState {
    return {
      promisedEpoch: this.promisedEpoch,
      currentEpoch: this.currentEpoch,
      epochs: this.epochs,
      committed: this.committedZxid,
      confirmed: this.confirmedZxid,
      pending: copyRanges(this.pending),
      start: this.start,
      snapshots: this.snapshots,
      hasVote: this.hasVote,
      ...(this.members && { members: this.members }),
    };
  }

  /** Returns what was expected instead of `record`, or null if the record is valid here. */
  problem(record: JournalRecord): string | null {
    switch (record.type) {
      case 'txn':
        if (isNext(this.last, record.zxid)) return null;
        return `the transaction after ${formatZxid(this.last)}, not ${formatZxid(record.zxid)}`;
      case 'promise':
        if (record.epoch >= this.promisedEpoch) return null;
        return `a promise of epoch ${this.promisedEpoch} or later, not ${record.epoch}`;
      case 'epoch':
        if (record.epoch < this.currentEpoch) {
          return `an epoch after ${this.currentEpoch}, not ${record.epoch}`;
        }
        if (record.base <= this.last) return null;
        return `an epoch that starts at or below ${formatZxid(this.last)}`;
      case 'truncate':
        return checkFloor(record.zxid, this.committedZxid, 'a truncation');
      case 'snapshot':
        if (record.isReset) {
          return checkFloor(record.zxid, this.confirmedZxid, 'a leader snapshot reset');
        }
        if (record.zxid <= this.last) return null;
        return `a snapshot at or below ${formatZxid(this.last)}`;
      case 'vote':
      case 'members':
        return null;
      default:
        return assertNever(record, 'journal record');
    }
  }

  /** Requires that `problem` returned null for the record. */
  apply(record: JournalRecord): void {
    switch (record.type) {
      case 'txn':
        this.append(record.zxid);
        break;
      case 'promise':
        this.promisedEpoch = record.epoch;
        break;
      case 'epoch':
        this.joinEpoch(record);
        break;
      case 'truncate':
        this.truncate(record.zxid);
        break;
      case 'snapshot':
        if (record.isReset) this.reset(record.zxid);
        else this.addSnapshot(record.zxid);
        this.members = record.members ?? this.members;
        break;
      case 'vote':
        this.hasVote = record.hasVote;
        break;
      case 'members':
        this.members = record.members;
        break;
      default:
        assertNever(record, 'journal record');
    }
  }

  /**
   * Marks `zxid` as committed, capped at the last zxid of the history. A commit may be known before
   * its transaction is durable, and a torn batch may record a commit without containing the
   * transaction.
   */
  commit(zxid: Zxid): void {
    const committed = Math.min(zxid, this.last);
    this.confirmedZxid = Math.max(this.confirmedZxid, committed);
    if (committed <= this.committedZxid) return;
    this.committedZxid = committed;
    const firstUncommitted = this.pending.findIndex((range) => range.last > committed);
    this.pending.splice(0, firstUncommitted === -1 ? this.pending.length : firstUncommitted);
    const firstRange = this.pending[0];
    if (firstRange !== undefined && firstRange.first <= committed) {
      this.pending[0] = { first: committed + 1, last: firstRange.last };
    }
  }

  private append(zxid: Zxid): void {
    const range = this.pending[this.pending.length - 1];
    if (range !== undefined && epochOf(range.last) === epochOf(zxid)) range.last = zxid;
    else this.pending.push({ first: zxid, last: zxid });
  }

  private joinEpoch(epochBase: Ancestor): void {
    this.promisedEpoch = Math.max(this.promisedEpoch, epochBase.epoch);
    this.currentEpoch = epochBase.epoch;
    // Rejoining an epoch at a later zxid does not change its base.
    if (this.epochs.some((entry) => entry.epoch === epochBase.epoch)) return;
    const added = [...this.epochs, { epoch: epochBase.epoch, base: epochBase.base }];
    this.epochs = added.slice(-EPOCHS_MAX);
  }

  private truncate(zxid: Zxid): void {
    const kept = this.pending.filter((range) => range.first <= zxid);
    this.pending = kept.map(({ first, last }) => ({ first, last: Math.min(last, zxid) }));
    this.epochs = this.epochs.filter((entry) => entry.base <= zxid);
  }

  private reset(zxid: Zxid): void {
    this.pending = [];
    this.start = zxid;
    this.epochs = [];
    this.snapshots = [zxid];
    this.committedZxid = zxid;
  }

  private addSnapshot(zxid: Zxid): void {
    this.commit(zxid);
    // The leader may have sent a newer snapshot while this one was being written.
    if (zxid <= (this.snapshots.at(-1) ?? -1)) return;
    this.snapshots = [...this.snapshots, zxid].slice(-SNAPSHOTS_KEPT);
    const purgeable = this.purgeableZxid;
    // Of the epochs that started at or below the older snapshot, keep only the last.
    let first = 0;
    while ((this.epochs[first + 1]?.base ?? Number.POSITIVE_INFINITY) <= purgeable) first += 1;
    if (first > 0) this.epochs = this.epochs.slice(first);
  }
}

function checkFloor(zxid: Zxid, floor: Zxid, operation: string): string | null {
  if (zxid >= floor) return null;
  return `${operation} to ${formatZxid(floor)} (committed) or above, not to ${formatZxid(zxid)}`;
}
