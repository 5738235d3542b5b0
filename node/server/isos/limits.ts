/** Service registry limits. A request that exceeds one is rejected with the reason. */
export const REGISTRY_LIMITS = {
  nameLengthMax: 255,
  endpointLengthMax: 2048,
  bodyBytesMax: 64 * 1024,
  /** Nesting depth of objects and arrays. */
  nestingMax: 32,
  /** Znodes below /ISoS. */
  entriesMax: 100_000,
  /** A learner's ping to the leader lists renewed sessions, and must fit in 1 MiB. */
  sessionsMax: 50_000,
  /** Total size of names and data in one lookup. */
  responseBytesMax: 16 * 1024 * 1024,
  /** Leases opened concurrently. Each uses a connection that counts toward maxClientCnxns. */
  concurrentLeaseOpensMax: 16,
  /** Concurrent DELETEs, and PUTs above the instance level. Each occupies an in-process client. */
  concurrentChangesMax: 16,
  /**
   * How long to reject writes locally after the leader reported a full tree, unless the tree
   * shrinks first. This expires because a new leader may have a higher limit.
   */
  fullTreeMs: 60_000,
  /** Znodes per lookup batch, and the number of concurrent batches. */
  batchEntries: 32,
  batchesMax: 4,
  /** If more znodes change within `liveIntervalMs`, a subscriber gets the whole tree again. */
  liveChangesMax: 5000,
  liveIntervalMs: 500,
} as const;
