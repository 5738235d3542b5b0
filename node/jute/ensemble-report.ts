/** The CBOR map that two servers exchange in an ensemble probe. Unknown keys are ignored. */
import { APACHE_SID_MAX } from '../core/tree/sessions/session-id-generator.ts';
import type { EnsembleId } from '../core/zab/identity.ts';
import { encodeCbor } from '../formats/cbor.ts';
import { decodeFields, decodeTrailer } from './trailer.ts';

export interface EnsembleReport {
  readonly from: number;
  readonly to: number;
  /** The sender's incarnation. */
  readonly boot: string;
  readonly ensemble: EnsembleId;
  readonly isServing: boolean;
  /** The sender has served since it started. */
  readonly hasServed: boolean;
  /** The receiver's sid is among the sender's members. */
  readonly listsReceiver: boolean;
}

export function encodeEnsembleReport(report: EnsembleReport): Uint8Array {
  return encodeCbor(report);
}

/** Returns null if the bytes are invalid. */
export function decodeEnsembleReport(bytes: Uint8Array): EnsembleReport | null {
  const { boot, ensemble } = decodeTrailer(bytes);
  const fields = decodeFields(bytes);
  const [from, to] = [fields.get('from'), fields.get('to')];
  if (boot === undefined || ensemble?.isSettled !== true || !isSid(from) || !isSid(to)) return null;
  return {
    from,
    to,
    boot,
    ensemble,
    isServing: fields.get('isServing') === true,
    hasServed: fields.get('hasServed') === true,
    listsReceiver: fields.get('listsReceiver') === true,
  };
}

function isSid(value: unknown): value is number {
  return Number.isInteger(value) && Number(value) >= 0 && Number(value) <= APACHE_SID_MAX;
}
