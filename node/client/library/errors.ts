/** The one error class of the library. */

const MESSAGES = {
  // Reported by a server, under ZooKeeper's names.
  NoNode: 'the znode or its parent does not exist',
  NodeExists: 'the znode already exists',
  NotEmpty: 'the znode has children',
  BadVersion: 'the znode has a different version',
  NoAuth: 'the ACL does not allow this; check the login',
  InvalidACL: 'the server rejected the ACL; scheme "auth" needs a login',
  NoChildrenForEphemerals: 'an ephemeral znode cannot have children',
  EphemeralOnLocalSession: 'the server allows no ephemeral znodes in local sessions',
  BadArguments: 'the server rejected the arguments',
  QuotaExceeded: 'a hard quota is exceeded',
  NotReadOnly: 'the server has no quorum and serves only reads',
  AuthFailed: 'the server rejected the login',
  SessionExpired: 'the session has expired',
  SessionMoved: 'the session has moved to another server',
  ThrottledOp: 'the server is overloaded',
  Unimplemented: 'the server does not support or has not enabled this operation',
  MarshallingError: 'the request is malformed or the response too large',
  SystemError: 'the server could not serve the request; its tree or watch limit may be reached',
  ReconfigDisabled: 'the ensemble does not allow reconfiguration',
  ReconfigInProgress: 'another reconfiguration is in progress',
  NewConfigNoQuorum: 'a quorum of the new members is not connected',
  /** Any other code from a server. */
  ServerError: 'the server reported an error',
  // Raised by the library.
  ConnectionLoss: 'the connection was lost',
  TlsFailed: 'the TLS handshake failed',
  Timeout: 'timed out',
  Aborted: 'aborted',
  Closed: 'the client is closed',
  InvalidData: 'the data cannot be decoded',
  NotAvailable: 'the lock is already held, by this client or another',
  LockLost: 'the lock was lost',
  NoInstance: 'the service has no instance',
} as const;

export type ErrorCode = keyof typeof MESSAGES;

/** Whether a failed write may still have taken effect. */
export type Outcome = 'not-done' | 'unknown';

/**
 * `in-doubt`: the ensemble did not confirm the session in time, or refused the holder's watch.
 * `unhealthy`: the leader steps down for its board or its check.
 */
export type LossReason = 'in-doubt' | 'expired' | 'deleted' | 'closed' | 'released' | 'unhealthy';

export interface ErrorDetails {
  readonly path?: string | undefined;
  /** Replaces the standard explanation of the code. */
  readonly detail?: string | undefined;
  readonly outcome?: Outcome | undefined;
  /** Replaces the standard explanation of the outcome `unknown`. */
  readonly warning?: string | undefined;
  readonly index?: number | undefined;
  readonly reason?: LossReason | undefined;
  readonly cause?: unknown;
}

export class PicketError<Code extends ErrorCode = ErrorCode> extends Error {
  readonly code: Code;
  readonly path: string | undefined;
  /** The message without the code and path. */
  readonly detail: string;
  readonly outcome: Outcome;
  /** The step of a transaction that failed. */
  readonly index: number | undefined;
  /** Set for LockLost. */
  readonly reason: LossReason | undefined;

  constructor(code: Code, details: ErrorDetails = {}) {
    const { path, detail = MESSAGES[code], outcome = 'not-done', cause } = details;
    const subject = path === undefined ? code : `${code} for ${JSON.stringify(path)}`;
    const { warning = 'the write may have taken effect' } = details;
    const suffix = outcome === 'unknown' ? `; ${warning}` : '';
    super(`${subject}: ${detail}${suffix}`, cause === undefined ? undefined : { cause });
    // Code that handles an AbortSignal conventionally checks for this name.
    this.name = code === 'Aborted' ? 'AbortError' : 'PicketError';
    this.code = code;
    this.path = path;
    this.detail = detail;
    this.outcome = outcome;
    this.index = details.index;
    this.reason = details.reason;
  }
}

/** Whether `error` is a PicketError, with one of the codes if any are given. */
export function isError<Code extends ErrorCode>(
  error: unknown,
  ...codes: readonly Code[]
): error is PicketError<Code> {
  return error instanceof PicketError && (codes.length === 0 || codes.includes(error.code));
}

/** Whether an ACL has refused the request, and nothing more is known. */
export function isPlainNoAuth(error: unknown): error is PicketError<'NoAuth'> {
  return isError(error, 'NoAuth') && error.detail === MESSAGES.NoAuth;
}

export function isErrorCode(name: string): name is ErrorCode {
  return Object.hasOwn(MESSAGES, name);
}

/** The `detail` of a NoNode error for "/", which means that the client's chroot is missing. */
export function describeMissingChroot(chroot: string): string {
  return `the chroot ${JSON.stringify(chroot)} does not exist`;
}

/** Restarts the stack trace here, for an error from background work or a long chain of calls. */
export function withCallerStack(error: unknown): unknown {
  if (isError(error)) Error.captureStackTrace(error, withCallerStack);
  return error;
}

/** The same error with another outcome. */
export function withOutcome(error: unknown, outcome: Outcome, warning?: string): unknown {
  if (!isError(error) || error.outcome === outcome) return error;
  return new PicketError(error.code, { ...error, cause: error.cause, outcome, warning });
}
