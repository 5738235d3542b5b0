/**
 * The limits of one HTTP port. What is past a limit is refused at once, so that HTTP callers cannot
 * take the memory or the descriptors that the peer needs to vote.
 */
const MIB = 1024 * 1024;

export const HTTP_LIMITS = {
  /** One address may have half of them. */
  connectionsMax: 1024,
  /** Requests of one connection that wait for their answer, where a caller pipelines them. */
  pipelinedMax: 16,
  /** The request line and all headers. */
  headerBytesMax: 32 * 1024,
  headersTimeoutMs: 10_000,
  /** For the whole request to arrive, with its body. */
  requestTimeoutMs: 60_000,
  /** A connection on which nothing moves is closed after this long. */
  idleTimeoutMs: 30_000,
  /** Bodies of open requests, and answers that their callers have not read yet, all together. */
  heldBytesMax: 64 * MIB,
  streamsMax: 256,
  /** Events that one reader has not read yet; with more, the next event closes its stream. */
  streamBytesMax: MIB,
  /** Different refused logins from one address within `guessWindowMs`. */
  guessesMax: 10,
  guessWindowMs: 60_000,
  /** Addresses whose refused logins are remembered. */
  guessersMax: 4096,
};

export type HttpLimits = Readonly<typeof HTTP_LIMITS>;
