/** A relay failure. The message is one user-facing sentence with the cause and the remedy. */
export class RelayError extends Error {
  override readonly name = 'RelayError';
}
