/** What a server reports about the repair of its data, and a leader about automatic voters. */

/**
 * - `intact`: no damage is known.
 * - `damaged`: damage was found, and no repair is possible or allowed.
 * - `waiting`: the data is unusable, and no leader has been found to copy it from.
 * - `repairing`: files are being rewritten, or the vote has not been regained yet.
 */
export const DATA_STATES = ['intact', 'damaged', 'waiting', 'repairing'] as const;
export type DataState = (typeof DATA_STATES)[number];

/**
 * What a server would do after a restart, if its damage keeps it from starting on its own files:
 * copy the data from a quorum of the others, or stay out until a person intervenes.
 */
export const RESTART_OUTCOMES = ['repairs', 'fails'] as const;
export type RestartOutcome = (typeof RESTART_OUTCOMES)[number];

/** The state of a server's files. The counts start with the process. */
export interface DataStatus {
  readonly state: DataState;
  /** A user-facing clause without file paths; empty while the data is intact. */
  readonly reason: string;
  readonly onRestart?: RestartOutcome;
  readonly repairs: number;
  /** Completed passes over the stored data. */
  readonly scrubs: number;
}

/** The leader's view of automatic voters. */
export interface VoterStatus {
  /** The leader's `picket.voters`. */
  readonly max: number;
  /** The observers that could be promoted now. */
  readonly standbys: readonly number[];
  /** A user-facing clause on why a change is delayed or impossible; empty if none is needed. */
  readonly waitsFor: string;
  /** This leader's last change, with its reason; null if it has made none. */
  readonly lastChange: { readonly text: string; readonly agoMs: number } | null;
}
