/** The cluster key, and the variants of it that other servers may be using. */

export interface ClusterKey extends Uint8Array {
  /**
   * The key file as version 0.1.0 reads it, including a byte-order mark and whitespace; set only if
   * those bytes differ from the key. Dying gasps are sent and accepted under both forms, so they
   * work during an upgrade.
   */
  readonly verbatim?: Uint8Array;
  /**
   * During a key rotation: a key that is also accepted. It is never used to dial with TLS or to
   * issue a session password. A server of version 0.2.0 accepts only one key, which may be this
   * one, so dying gasps and rejected power commands are sent again with this key.
   */
  readonly second?: ClusterKey;
}

/** The keys with which another server may authenticate. This server's own key comes first. */
export function acceptedKeys(key: ClusterKey): ClusterKey[] {
  return key.second === undefined ? [key] : [key, key.second];
}

/** The keys under which dying gasps are sent and accepted. */
export function keyVariants(key: ClusterKey): Uint8Array[] {
  return acceptedKeys(key).flatMap((it) => (it.verbatim === undefined ? [it] : [it, it.verbatim]));
}
