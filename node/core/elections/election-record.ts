/**
 * What one server remembers of an election: the period from losing a leader, or starting, until it
 * serves again. Times come from its own monotonic clock, and cannot be compared with another's.
 */
import type { Vote } from '../zab/election/vote.ts';

export const ELECTIONS_MAX = 16;
/** Enough for seven voters that each adopt every better vote in turn. */
export const VOTES_MAX = 48;

/** `join`: the leader was serving already. `reconfiguration`: the last leader designated it. */
export const OUTCOMES = ['vote', 'transfer', 'reconfiguration', 'join'] as const;
export type Outcome = (typeof OUTCOMES)[number];

export interface ElectionRecord {
  readonly sid: number;
  readonly voters: readonly number[];
  readonly leader: number;
  readonly epoch: number;
  readonly outcome: Outcome;
  /** Why this server left its role, as in the log. */
  readonly cause: string;
  /** Null after a start. */
  readonly formerLeader: number | null;
  /** How often this server began again before it served, and the last reason. */
  readonly retries: number;
  readonly retryCause: string;
  /** This server's history as a vote for itself. Null unless it could vote. */
  readonly own: Vote | null;
  /** Why it was no candidate; empty if it was one. */
  readonly declineReason: string;
  /** The last attempt's votes, cast and received, in that order and without repetitions. */
  readonly votes: readonly RecordedVote[];
  /** The earlier ones that exceeded `VOTES_MAX`. */
  readonly omittedVotes: number;
  /** The voters known to agree when this server decided. */
  readonly supporters: readonly number[];
  /** Null for the leader. */
  readonly catchUp: CatchUp | null;
  /** For how long the former leader had been silent. Null unless this server was its learner. */
  readonly detectionMs: number | null;
  readonly votingMs: number;
  /** From the decision until this server served, including the discovery phase. */
  readonly syncMs: number;
}

export interface RecordedVote {
  readonly from: number;
  readonly round: number;
  /** Null if the sender is no candidate, and has not adopted a vote. */
  readonly vote: Vote | null;
  /** It arrived after this server had decided. */
  readonly isLate: boolean;
}

export const SYNC_MODES = ['diff', 'trunc', 'snap'] as const;

export interface CatchUp {
  readonly mode: (typeof SYNC_MODES)[number];
  /** The transactions received, besides any snapshot. */
  readonly txns: number;
}

/** Servers of different releases read each other's records, so this text must not change. */
const TRANSFER_PREFIX = 'leadership transfer: ';

/** The `cause` in the record of a leader that has transferred leadership for `reason`. */
export function describeTransfer(reason: string): string {
  return `${TRANSFER_PREFIX}${reason}`;
}

/** The inverse of `describeTransfer`. Any other cause is returned as it is. */
export function transferReasonOf(cause: string): string {
  return cause.replace(TRANSFER_PREFIX, '');
}
