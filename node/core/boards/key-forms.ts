/** The cluster key, and the second key that other servers may be using during a rotation. */

export interface ClusterKey {
  /** The key with which this server signs, dials and issues session passwords. */
  readonly first: Uint8Array;
  /** Also accepted during a key rotation. */
  readonly second?: Uint8Array;
}

/** The keys with which another server may authenticate. This server's own key comes first. */
export function acceptedKeys({ first, second }: ClusterKey): Uint8Array[] {
  return second === undefined ? [first] : [first, second];
}
