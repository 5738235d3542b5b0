/** Limits on the memory and time that an unreachable, slow or hostile broker can cost a server. */
import { REPLAY_BYTES_DEFAULT } from '../../common/config/keys/mqtt-base.ts';

export interface BridgeLimits {
  /** The size of the buffer (change-ring.ts) that is replayed after a failover or broker outage. */
  readonly ringCountMax: number;
  readonly ringBytesMax: number;
  /** Larger data is omitted from payloads, which report only its length. */
  readonly dataBytesMax: number;
  /** PUBLISH packets waiting for their PUBACK. Brokers commonly accept 20. */
  readonly inFlightMax: number;
  readonly inFlightBytesMax: number;
  /** Under continuous load, the number of changes between cursor updates. */
  readonly cursorEveryChanges: number;
  /** Under light load, the minimum time between cursor updates. Every server receives each one. */
  readonly cursorIntervalMs: number;
  /** How long to wait for the retained cursor before assuming that there is none. */
  readonly cursorWaitMs: number;
  /** Minimum pause in publishing after a leader sees a cursor from a later epoch. */
  readonly reclaimWaitMs: number;
  /** A follower reports the bridge as paused if its leader writes no cursor within this time. */
  readonly claimWaitMs: number;
  /**
   * The sweep (orphan-sweep.ts) lists the retained messages to find those of deleted znodes. A
   * listing counts as complete after this long without a retained message.
   */
  readonly sweepQuietMs: number;
  /** Topics of deleted znodes collected per pass. If there are more, the sweep repeats. */
  readonly sweepOrphansMax: number;
  /**
   * If a subscription of the sweep returns at least this many retained messages, the broker may
   * have dropped others, for example because of mosquitto's queue limit.
   */
  readonly sweepListingMax: number;
  /** The unit of time in which retained messages are read back: see check-schedule.ts. */
  readonly checkTickMs: number;
  readonly connectTimeoutMs: number;
  /** Limits the TCP handshake, because the kernel repeats a lost SYN at growing intervals. */
  readonly dialTimeoutMs: number;
  /** If an MQTT 5 login gets no response within this time, the bridge tries MQTT 3.1.1. */
  readonly versionWaitMs: number;
  /** The connection is dropped if a publish or subscribe gets no response within this time. */
  readonly ackTimeoutMs: number;
  /** An idle connection is pinged after this long, and dropped after 1.5 times as long. */
  readonly keepaliveS: number;
  /** Bounds of the exponential reconnect backoff, which has jitter. */
  readonly backoffMinMs: number;
  readonly backoffMaxMs: number;
  /**
   * Once a broker that responds has refused or dropped every connection for this long, the backoff
   * grows up to this value.
   */
  readonly rejectedBackoffMaxMs: number;
  /** How long another server or ensemble may take to reconnect. */
  readonly reconnectGraceMs: number;
  /** A connection that lasts this long resets the backoff. */
  readonly stableAfterMs: number;
  /** Timeout for each step of a clean disconnect. */
  readonly closeTimeoutMs: number;
  /** Delay before reporting another server offline: right after an election, all seem offline. */
  readonly offlineGraceMs: number;
  /** How often small changes in a board's readings and the ensemble's summary are republished. */
  readonly statusRefreshMs: number;
  /** Delay before Home Assistant's devices are published again after a failure. */
  readonly discoveryRetryMs: number;
  /** Bounds of the growing delay before a refused report of a lock or server is sent again. */
  readonly refusedRetryMinMs: number;
  readonly refusedRetryMaxMs: number;
  /** Set if the broker's address can move to another broker. */
  readonly failover?: FailoverLimits;
}

export interface FailoverLimits {
  /** A shorter keepalive cannot replace these pings: the broker would drop a stalled server. */
  readonly pingIntervalMs: number;
  /** The connection is dropped if nothing arrives during this many pings. */
  readonly missedPingsMax: number;
  /** Replaces `backoffMaxMs` while no broker responds. */
  readonly redialMaxMs: number;
  /** Replaces `cursorWaitMs` on a new connection, where an empty broker is the usual case. */
  readonly cursorWaitMs: number;
}

/** The ring's limit on the number of changes is its byte limit divided by this. */
const RING_BYTES_PER_CHANGE = 512;

export const BRIDGE_LIMITS: BridgeLimits = {
  ...ringLimits(),
  dataBytesMax: 1024 * 1024,
  inFlightMax: 16,
  inFlightBytesMax: 1024 * 1024,
  cursorEveryChanges: 64,
  cursorIntervalMs: 25,
  cursorWaitMs: 1000,
  reclaimWaitMs: 2000,
  claimWaitMs: 3000,
  sweepQuietMs: 1000,
  sweepOrphansMax: 10_000,
  sweepListingMax: 1000,
  checkTickMs: 1000,
  connectTimeoutMs: 10_000,
  dialTimeoutMs: 3500,
  versionWaitMs: 2000,
  ackTimeoutMs: 15_000,
  keepaliveS: 10,
  backoffMinMs: 500,
  backoffMaxMs: 3000,
  rejectedBackoffMaxMs: 60_000,
  reconnectGraceMs: 60_000,
  stableAfterMs: 5000,
  closeTimeoutMs: 1000,
  offlineGraceMs: 3000,
  statusRefreshMs: 20_000,
  discoveryRetryMs: 60_000,
  refusedRetryMinMs: 1000,
  refusedRetryMaxMs: 60_000,
};

/** picket.mqtt.fastFailover: outlasts a stall of 2 s, and publishes within 3 s of a move. */
export const FAST_FAILOVER_LIMITS = {
  dialTimeoutMs: 750,
  backoffMinMs: 50,
  stableAfterMs: 2000,
  failover: { pingIntervalMs: 200, missedPingsMax: 12, redialMaxMs: 250, cursorWaitMs: 200 },
} satisfies Partial<BridgeLimits>;

/** `bytesMax` is picket.mqtt.replayBytesMax. */
export function ringLimits(
  bytesMax = REPLAY_BYTES_DEFAULT,
): Pick<BridgeLimits, 'ringCountMax' | 'ringBytesMax'> {
  return { ringCountMax: Math.floor(bytesMax / RING_BYTES_PER_CHANGE), ringBytesMax: bytesMax };
}
