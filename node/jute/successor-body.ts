/**
 * Body of the packet in which a leader names its successor: one CBOR map; unknown keys are ignored.
 * It is sent only to peers that have announced support.
 */
import { Encoder } from 'cbor-x/encode';
import { JuteError } from './errors.ts';

const codec = new Encoder({ useRecords: false, variableMapSize: true, tagUint8Array: false });

export function encodeSuccessorBody(sid: number): Uint8Array {
  return codec.encode({ sid });
}

export function decodeSuccessorBody(bytes: Uint8Array): number {
  let item: unknown;
  try {
    item = codec.decode(bytes);
  } catch {
    throw new JuteError('successor packet is not valid CBOR');
  }
  const sid = typeof item === 'object' && item !== null && 'sid' in item ? item.sid : null;
  if (typeof sid !== 'number' || !Number.isSafeInteger(sid) || sid < 0) {
    throw new JuteError('successor packet has no sid');
  }
  return sid;
}
