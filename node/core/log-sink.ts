/**
 * The logging interface. The runtime and the tests supply implementations. A message states what
 * happened and what to do about it; variable values belong in `fields`.
 */
export interface Log {
  debug(message: string, fields?: Record<string, unknown>): void;
  info(message: string, fields?: Record<string, unknown>): void;
  warn(message: string, fields?: Record<string, unknown>): void;
  error(message: string, fields?: Record<string, unknown>): void;
  /** See the function `countRefusal`. */
  countRefusal?(attempt: RefusedAttempt): Log;
}

export const SILENT_LOG: Log = { debug() {}, info() {}, warn() {}, error() {} };

export type RefusalCause =
  | 'clientLogin'
  | 'clientTls'
  | 'clientLimit'
  | 'clientHandshake'
  | 'httpLogin'
  | 'httpTls'
  | 'httpLimit'
  | 'peer';

/** A refused login or connection. No field may contain a secret. */
export interface RefusedAttempt {
  readonly cause: RefusalCause;
  /** Without the port, so that repeated attempts are counted together. */
  readonly address: string;
  readonly reason: string;
  /** Set only for a known user, because an unknown name may be a password in the wrong field. */
  readonly user?: string | undefined;
}

/**
 * Counts a refusal for the web UI, and returns the log to use for any message about it. That log's
 * warnings do not appear in the web UI, because they contain the remote address, which only
 * logged-in users may see.
 */
export function countRefusal(log: Log, attempt: RefusedAttempt): Log {
  return log.countRefusal?.(attempt) ?? log;
}
