/** The ensemble's view of its boards, supplied by the code that creates the host agent. */
export interface EnsembleProbe {
  /** The result of `picket spare`. */
  checkSpare(sid: number): Promise<SpareVerdict>;
  probe(sid: number): Promise<BoardProbeResult>;
}

export interface SpareVerdict {
  readonly isSpare: boolean;
  /** User-facing sentences: which servers would remain, or why the board is needed. */
  readonly text: string;
}

/** The state of a board as observed over the network. */
export interface BoardProbeResult {
  /** Its server responds. */
  readonly answers: boolean;
  /** Whether the other servers report it as online; null while none of them has a leader. */
  readonly isOnline: boolean | null;
  /** All other servers that are offline. */
  readonly offline: readonly number[];
}
