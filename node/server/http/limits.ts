/** Limits of one HTTP port, which protect the memory and file descriptors that consensus needs. */
const MIB = 1024 * 1024;

export const HTTP_LIMITS = {
  /** Open connections. A single address may use half of them. */
  connectionsMax: 1024,
  /** Outstanding pipelined requests per connection. */
  pipelinedMax: 16,
  /** The request line and all headers. */
  headerBytesMax: 32 * 1024,
  headersTimeoutMs: 10_000,
  /** An incomplete request body must grow by `bodyProgressBytesMin` within this time. */
  bodyTimeoutMs: 60_000,
  bodyProgressBytesMin: 16 * 1024,
  idleTimeoutMs: 30_000,
  /** Total size of buffered request bodies and unsent responses. */
  heldBytesMax: 64 * MIB,
  streamsMax: 256,
  /** Unsent bytes per event stream. Above this, the next event closes the stream. */
  streamBytesMax: MIB,
  /** Distinct failed logins per address within `failedLoginWindowMs`. */
  failedLoginsMax: 10,
  failedLoginWindowMs: 60_000,
  /** Addresses whose failed logins are tracked. */
  failedLoginAddressesMax: 4096,
};

export type HttpLimits = Readonly<typeof HTTP_LIMITS>;
