/** The values of ZooKeeper's keys that hold clients back, in the form in which they are used. */

export interface ThrottleRules {
  /** request_throttle_max_requests: requests in process; 0 for no limit. */
  readonly maxRequests: number;
  /** request_throttle_stall_time: how often a request that waits is looked at again. */
  readonly stallTimeMs: number;
  /** request_throttle_drop_stale. */
  readonly dropsStale: boolean;
  /** request_stale_latency_check: a request older than its session's timeout is stale. */
  readonly checksLatency: boolean;
  /** request_stale_connection_check: a request whose connection has gone is stale. */
  readonly checksConnection: boolean;
  /** throttled_op_wait_time: a request that waited longer gets ThrottledOp; 0: none does. */
  readonly throttledOpWaitMs: number;
}

/** largeRequestThreshold (-1: no request is large) and largeRequestMaxBytes. */
export interface LargeRequestRules {
  readonly thresholdBytes: number;
  readonly bytesMax: number;
}

export interface ConnectionThrottleRules {
  /** Size of the bucket; 0 for no throttle. */
  readonly tokens: number;
  /** Every `fillTimeMs` so many tokens come back. */
  readonly fillTimeMs: number;
  readonly fillCount: number;
  /** How long the share of refused handshakes stays before it may change; -1: no BLUE. */
  readonly freezeTimeMs: number;
  readonly dropIncrease: number;
  readonly dropDecrease: number;
  /** The share shrinks while no more than this part of the bucket is gone. */
  readonly decreaseRatio: number;
  /** What each kind of handshake costs; null: one token. */
  readonly weights: HandshakeWeights | null;
}

export interface HandshakeWeights {
  readonly global: number;
  readonly local: number;
  readonly renew: number;
}
