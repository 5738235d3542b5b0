/**
 * The journal records that the protocol uses. They are appended to a single log in the order in
 * which they must become durable, so losing the tail only loses a suffix of the protocol's steps.
 */
import type { Zxid } from '../zxid.ts';

export interface TxnRecord {
  readonly type: 'txn';
  readonly zxid: Zxid;
  /** The bytes of the PROPOSAL. */
  readonly txn: Uint8Array;
}
export function toTxnRecord({ zxid, txn }: Omit<TxnRecord, 'type'>): TxnRecord {
  return { type: 'txn', zxid, txn };
}

/** acceptedEpoch: this peer no longer follows a leader of an earlier epoch. */
export interface PromiseRecord {
  readonly type: 'promise';
  readonly epoch: number;
}
/** currentEpoch: the history up to `base` is the one accepted from the leader of `epoch`. */
export interface EpochRecord {
  readonly type: 'epoch';
  readonly epoch: number;
  readonly base: Zxid;
}
/** Transactions above `zxid` are discarded; the records that follow replace them. */
export interface TruncateRecord {
  readonly type: 'truncate';
  readonly zxid: Zxid;
}
/**
 * A snapshot of the committed tree at `zxid` is on disk. With `isReset` it came from the leader and
 * replaces the whole history before it.
 */
export interface SnapshotRecord {
  readonly type: 'snapshot';
  readonly zxid: Zxid;
  readonly isReset: boolean;
  /** With `isReset`: the new membership. It is in this record so that both change atomically. */
  readonly members?: StoredMembership;
}

/** The committed and the pending configuration, as text: see membership/configurations.ts. */
export interface StoredMembership {
  /** Null while the server lines of zoo.cfg are in force. */
  readonly committed: string | null;
  /** The configuration of a reconfiguration that is not known to be committed. */
  readonly pending: string | null;
  /** `pending` came with NEWLEADER, and the history has no transaction for it. */
  readonly isUnlogged?: true;
}
/** Replaces the stored membership. An ensemble that never reconfigures writes no such record. */
export interface MembersRecord {
  readonly type: 'members';
  readonly members: StoredMembership;
}

/** This peer loses its vote (its disk is new or has lost data) or regains it: see amnesia.ts. */
export interface VoteRecord {
  readonly type: 'vote';
  readonly hasVote: boolean;
}

export type JournalRecord =
  | TxnRecord
  | PromiseRecord
  | EpochRecord
  | TruncateRecord
  | SnapshotRecord
  | VoteRecord
  | MembersRecord;

export function membersIn(record: JournalRecord): StoredMembership | undefined {
  return record.type === 'members' || record.type === 'snapshot' ? record.members : undefined;
}
