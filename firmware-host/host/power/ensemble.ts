/** The ensemble's view of its boards, supplied by the code that creates the host agent. */
export interface Ensemble {
  /** The result of `picket spare`. */
  maySpare(sid: number): Promise<SpareWord>;
  lookAt(sid: number): Promise<Sight>;
}

export interface SpareWord {
  readonly isSpare: boolean;
  /** User-facing sentences: which servers would remain, or why the board is needed. */
  readonly text: string;
}

/** The state of a board as observed over the network. */
export interface Sight {
  /** Its server responds. */
  readonly answers: boolean;
  /** Whether the other servers report it as online; null while none of them has a leader. */
  readonly isAtWork: boolean | null;
  /** All other servers that are offline. */
  readonly away: readonly number[];
}
