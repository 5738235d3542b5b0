/** The key that the boards of an ensemble share, in the forms in which they may know it. */

export interface ClusterKey extends Uint8Array {
  /**
   * The same file as peers of version 0.1.0 read it, with byte-order mark and blanks; only where
   * that differs. Last words are sent and accepted under both, so they work during an upgrade.
   */
  readonly verbatim?: Uint8Array;
}

export function formsOf(key: ClusterKey): Uint8Array[] {
  return key.verbatim === undefined ? [key] : [key, key.verbatim];
}
