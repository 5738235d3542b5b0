/** Errors of the operating system, told from all others. */

/** The operating system's code of an error (`ENOSPC`), or an empty text. */
export function errorCode(error: unknown): string {
  if (!(error instanceof Error) || !('code' in error)) return '';
  return typeof error.code === 'string' ? error.code : '';
}

/** When all addresses of a name refuse a connection, Node's error has no message of its own. */
export function errorMessage(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  const isBare = error instanceof AggregateError && error.message === '';
  return isBare ? error.errors.map(errorMessage).join(', ') : error.message;
}

/** As the first `error` listener of a dialled socket, gives the later ones a message to show. */
export function fillMessage(error: Error): void {
  if (error.message === '') error.message = errorMessage(error);
}
