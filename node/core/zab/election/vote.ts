/** Votes and the notifications that carry them on the election port (fast leader election). */
import { counterOf, type Zxid } from '../../zxid.ts';
import type { RaisedTimeout } from '../adaptive-timeout.ts';
import type { EnsembleId } from '../identity.ts';

export const PeerState = { looking: 0, following: 1, leading: 2, observing: 3 } as const;
export type PeerState = (typeof PeerState)[keyof typeof PeerState];

export interface Vote {
  /** The sid of the proposed leader. */
  readonly leader: number;
  /** The proposed leader's last logged zxid. */
  readonly zxid: Zxid;
  /** The proposed leader's currentEpoch. */
  readonly peerEpoch: number;
}

/** A message on the election port. The connection identifies the sender. */
export interface Notification extends Vote {
  readonly state: PeerState;
  /** The election round: the sender's logical clock. */
  readonly electionEpoch: number;
  /** 2 since ZooKeeper 3.4.6; 0 or 1 from older peers. */
  readonly version: number;
  /** The sender's quorum configuration with its `version=` line, or empty if it sent none. */
  readonly config: string;
  /** The configuration of a reconfiguration that is pending on the sender. */
  readonly pendingConfig?: string;
  /** The sender's ensemble id, if it has one. */
  readonly ensemble?: EnsembleId;
  /** Set if the sender answers pings on the election port and sends heartbeats once elected. */
  readonly heartbeatMs?: number;
  /** The sender's heartbeat timeout, if it is above the minimum. */
  readonly timeout?: RaisedTimeout;
  /** From a leader: its last commit, if the receiver is too far behind (leader/learner-lag.ts). */
  readonly lagsBehind?: Zxid;
  /** From a leader: it serves, and `peerEpoch` is its epoch. */
  readonly isEstablished?: boolean;
  /** Identifies the current run of the sender's process (its incarnation). */
  readonly boot?: string;
}

/** The vote of a non-participant (an observer): Long.MIN_VALUE in every field. */
export const NO_VOTE: Vote = { leader: -(2 ** 63), zxid: -(2 ** 63), peerEpoch: -(2 ** 63) };

/** The zxid sent by a peer that lost its data (see amnesia.ts). Other peers ignore its votes. */
export const AMNESIAC_ZXID = -1;

/** FLE's total order: (peerEpoch, zxid, leader), lexicographic. True when `a` comes after `b`. */
export function isGreaterVote(a: Vote, b: Vote): boolean {
  if (a.peerEpoch !== b.peerEpoch) return a.peerEpoch > b.peerEpoch;
  if (a.zxid !== b.zxid) return a.zxid > b.zxid;
  return a.leader > b.leader;
}

/** Null stands for no candidate. */
export function isSameCandidacy(a: Vote | null, b: Vote | null): boolean {
  return a?.leader === b?.leader && a?.zxid === b?.zxid && a?.peerEpoch === b?.peerEpoch;
}

/** The two values by which Zab's discovery phase compares the histories of peers. */
export interface HistorySummary {
  readonly currentEpoch: number;
  readonly lastZxid: Zxid;
}

/**
 * Whether a learner's history has something that the leader's lacks, in which case the leader must
 * step down. If both have the same currentEpoch, a learner's zxid `(e, 0)` only marks the start of
 * the epoch, not a transaction. It is not more recent, even if it exceeds the leader's last zxid.
 */
export function isMoreRecent(learner: HistorySummary, leader: HistorySummary): boolean {
  if (learner.currentEpoch !== leader.currentEpoch) {
    return learner.currentEpoch > leader.currentEpoch;
  }
  if (counterOf(learner.lastZxid) === 0) return false;
  return learner.lastZxid > leader.lastZxid;
}
