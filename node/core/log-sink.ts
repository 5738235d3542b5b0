/**
 * The logging interface. The runtime and the tests supply implementations. A message states what
 * happened and what to do about it; variable values belong in `facts`.
 */
export interface Log {
  debug(message: string, facts?: Record<string, unknown>): void;
  info(message: string, facts?: Record<string, unknown>): void;
  warn(message: string, facts?: Record<string, unknown>): void;
  error(message: string, facts?: Record<string, unknown>): void;
}
