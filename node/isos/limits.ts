/** The limits of the registry. Past one of them a request is refused with the reason. */
export const REGISTRY_LIMITS = {
  nameLengthMax: 255,
  endpointLengthMax: 2048,
  bodyBytesMax: 64 * 1024,
  /** Objects and arrays within each other. */
  nestingMax: 32,
  /** Znodes below /ISoS. */
  entriesMax: 100_000,
  /** A learner names all renewed sessions in one ping, and Apache's leader takes 1 MiB. */
  sessionsMax: 50_000,
  /** The names and data in one look-up. */
  answerBytesMax: 16 * 1024 * 1024,
  /** Leases that are opened at a time. Each is a connection, which maxClientCnxns counts. */
  openingMax: 16,
  /** Declarations and removals at a time. Each keeps one of the peer's inner clients busy. */
  changingMax: 16,
  /** How long a tree that does not shrink counts as full. The next leader may allow more. */
  fullTreeMs: 60_000,
  /** Znodes that a look-up reads at a time, and how many look-ups do so at once. */
  portionEntries: 32,
  portionsMax: 4,
  /** With more changes between two events, a live reader gets the whole tree again. */
  liveChangesMax: 5000,
  liveEveryMs: 500,
} as const;
