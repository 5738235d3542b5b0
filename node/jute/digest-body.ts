/**
 * Body of the packets with which Picket peers compare tree digests: one CBOR map; unknown keys are
 * ignored. They are sent only to peers that have announced support.
 */
import { Encoder } from 'cbor-x/encode';
import { JuteError } from './errors.ts';

const codec = new Encoder({ useRecords: false, variableMapSize: true, tagUint8Array: false });
const DIGEST_BYTES = 8;

/** `digest` is sixteen hexadecimal digits. */
export function encodeDigestBody(digest: string): Uint8Array {
  return codec.encode({ digest: Buffer.from(digest, 'hex') });
}

export function decodeDigestBody(bytes: Uint8Array): string {
  let item: unknown;
  try {
    item = codec.decode(bytes);
  } catch {
    throw new JuteError('digest packet is not valid CBOR');
  }
  const digest = typeof item === 'object' && item !== null && 'digest' in item ? item.digest : null;
  if (!(digest instanceof Uint8Array) || digest.length !== DIGEST_BYTES) {
    throw new JuteError('digest packet has no digest');
  }
  return Buffer.from(digest).toString('hex');
}
