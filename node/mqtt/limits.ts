/**
 * The limits of the bridge. A broker that is away, slow or hostile costs a peer this much memory
 * and this much time, never more.
 */
export interface BridgeLimits {
  /** Committed changes remembered for a successor or for a broker that is away. */
  readonly ringCountMax: number;
  readonly ringBytesMax: number;
  /** Longer data is left out of the payloads and named by its length. */
  readonly dataBytesMax: number;
  /** PUBLISH packets waiting for their PUBACK. Brokers commonly accept 20. */
  readonly inFlightMax: number;
  readonly inFlightBytesMax: number;
  /** While the stream never pauses, the cursor is published once in so many changes. */
  readonly cursorEveryChanges: number;
  /** How long a peer waits for the retained cursor before it takes it as absent. */
  readonly cursorWaitMs: number;
  /** A leader that finds a later leader's cursor publishes nothing for at least this long. */
  readonly reclaimWaitMs: number;
  /** A follower reports the bridge as paused when its leader has written no cursor for so long. */
  readonly claimWaitMs: number;
  /** The sweep for orphans ends when the broker has sent no retained state for so long. */
  readonly sweepQuietMs: number;
  /** Orphans remembered at a time; with more, the sweep runs again. */
  readonly sweepOrphansMax: number;
  /** A listing of so many retained messages may have been cut short, as by mosquitto's queue. */
  readonly sweepPortionMax: number;
  readonly connectTimeoutMs: number;
  /** The connection is given up when publishing or a subscription gets no answer for so long. */
  readonly ackTimeoutMs: number;
  /** An idle connection is pinged after so long, and given up after half as long again. */
  readonly keepaliveS: number;
  /** Bounds of the delay between connection attempts; it doubles, with jitter. */
  readonly backoffMinMs: number;
  readonly backoffMaxMs: number;
  /** A connection that lasted so long starts the backoff afresh. */
  readonly stableAfterMs: number;
  /** How long each step of an orderly goodbye may take. */
  readonly closeTimeoutMs: number;
}

export const BRIDGE_LIMITS: BridgeLimits = {
  ringCountMax: 16_384,
  ringBytesMax: 8 * 1024 * 1024,
  dataBytesMax: 1024 * 1024,
  inFlightMax: 16,
  inFlightBytesMax: 1024 * 1024,
  cursorEveryChanges: 64,
  cursorWaitMs: 1000,
  reclaimWaitMs: 2000,
  claimWaitMs: 3000,
  sweepQuietMs: 1000,
  sweepOrphansMax: 10_000,
  sweepPortionMax: 1000,
  connectTimeoutMs: 10_000,
  ackTimeoutMs: 15_000,
  keepaliveS: 10,
  backoffMinMs: 500,
  backoffMaxMs: 30_000,
  stableAfterMs: 5000,
  closeTimeoutMs: 1000,
};
