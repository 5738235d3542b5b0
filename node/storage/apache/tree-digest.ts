/** The tree digest as stored in ZooKeeper's files: int version · long digest. */

import { JuteReader } from '../../common/jute/reader.ts';
import { DIGEST_VERSION } from '../../core/tree/digest/digest.ts';

/** The digest as two unsigned halves. */
export interface TreeDigest {
  readonly high: number;
  readonly low: number;
}

/** Null for a digest of another version, which cannot be compared. */
export function readTreeDigest(reader: JuteReader): TreeDigest | null {
  const version = reader.int();
  // The digest is not a session id, but `session` reads any 64-bit value as two halves.
  const { hi, lo } = reader.session();
  return version === DIGEST_VERSION ? { high: hi >>> 0, low: lo >>> 0 } : null;
}

/** Reads the digest that follows a logged transaction since ZooKeeper 3.6. */
export function readTxnDigest(rest: Uint8Array): TreeDigest | null {
  return rest.length === 0 ? null : readTreeDigest(new JuteReader(Buffer.from(rest)));
}
