/** The parsed values of ZooKeeper's throttling keys. */

export interface ThrottleRules {
  /** request_throttle_max_requests: requests in flight; 0 for no limit. */
  readonly maxRequests: number;
  /** request_throttle_stall_time: how often a stalled request is rechecked. */
  readonly stallTimeMs: number;
  /** Set by `request_throttle_drop_stale`. */
  readonly dropsStale: boolean;
  /** request_stale_latency_check: a request older than its session's timeout is stale. */
  readonly checksLatency: boolean;
  /** request_stale_connection_check: a request whose connection is closed is stale. */
  readonly checksConnection: boolean;
  /** throttled_op_wait_time: requests that waited longer get ThrottledOp; 0 for no limit. */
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
  /** `fillCount` tokens are added every `fillTimeMs`. */
  readonly fillTimeMs: number;
  readonly fillCount: number;
  /** Minimum time between changes of the drop probability; -1 disables the BLUE algorithm. */
  readonly freezeTimeMs: number;
  readonly dropIncrease: number;
  readonly dropDecrease: number;
  /** The drop probability decreases while at most this fraction of the bucket is used. */
  readonly decreaseRatio: number;
  /** The cost of each kind of handshake; null for one token each. */
  readonly weights: HandshakeWeights | null;
}

export interface HandshakeWeights {
  readonly global: number;
  readonly local: number;
  readonly renew: number;
}
