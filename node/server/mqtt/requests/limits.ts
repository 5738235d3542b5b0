/** Limits on the server resources that MQTT requests may use. The write rate is set in zoo.cfg. */
export const REQUEST_LIMITS = {
  dataBytesMax: 64 * 1024,
  /** A larger request is refused unparsed, so its reply has no id. */
  payloadBytesMax: 1024 * 1024,
  responseTopicBytesMax: 1024,
  /** Missing ancestors that one message may create. */
  missingParentsMax: 16,
  childrenMax: 10_000,
  /** Apply separately to waiting requests, sets deferred by the rate limit, and unsent replies. */
  queueCountMax: 1000,
  queueBytesMax: 4 * 1024 * 1024,
  /** From this queue length on, a plain set (see request.ts) replaces one for the same path. */
  coalesceFromCount: 64,
  /** A request that has waited longer is refused, because its sender has probably given up. */
  waitMsMax: 10_000,
  receiptTtlMs: 5 * 60_000,
  receiptsMax: 10_000,
  /** The burst size of the write rate limit, in minutes of writing at the configured rate. */
  burstMinutes: 5,
  /** The burst size of the per-path rate limit on plain sets. */
  pathBurst: 20,
} as const;
