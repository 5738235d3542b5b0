/** The digest of the tree as ZooKeeper's files hold it: int version · long digest. */
import { DIGEST_VERSION } from '../core/tree/digest/digest.ts';
import { JuteReader } from '../jute/reader.ts';

/** The digest as two unsigned halves. */
export interface TreeDigest {
  readonly high: number;
  readonly low: number;
}

/** Null for a digest of another version, which cannot be compared. */
export function readTreeDigest(reader: JuteReader): TreeDigest | null {
  const version = reader.int();
  const { hi, lo } = reader.session();
  return version === DIGEST_VERSION ? { high: hi >>> 0, low: lo >>> 0 } : null;
}

/** Reads the bytes behind a transaction in the log: none before ZooKeeper 3.6, or a digest. */
export function readTxnDigest(rest: Uint8Array): TreeDigest | null {
  return rest.length === 0 ? null : readTreeDigest(new JuteReader(Buffer.from(rest)));
}
