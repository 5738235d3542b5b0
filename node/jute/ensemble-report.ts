/** The CBOR map that two servers exchange in an ensemble probe. Unknown keys are ignored. */
import { APACHE_SID_MAX } from '../core/tree/sessions/session-id-generator.ts';
import type { EnsembleId } from '../core/zab/identity.ts';
import { encodeCbor } from '../formats/cbor.ts';
import { isInteger } from '../formats/json.ts';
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
  /** The receiver's host in the sender's committed configuration, and that one's version. */
  readonly stored?: { readonly host: string; readonly version: number };
}

export function encodeEnsembleReport(report: EnsembleReport): Uint8Array {
  return encodeCbor(report);
}

/** Returns null if the bytes are invalid. */
export function decodeEnsembleReport(bytes: Uint8Array): EnsembleReport | null {
  const { boot, ensemble } = decodeTrailer(bytes);
  const fields = decodeFields(bytes);
  const [from, to] = [fields.get('from'), fields.get('to')];
  if (boot === undefined || !ensemble || !isSid(from) || !isSid(to)) return null;
  const { host, version }: Record<string, unknown> = Object(fields.get('stored'));
  return {
    from,
    to,
    boot,
    ensemble,
    isServing: fields.get('isServing') === true,
    hasServed: fields.get('hasServed') === true,
    listsReceiver: fields.get('listsReceiver') === true,
    ...(typeof host === 'string' && typeof version === 'number' && { stored: { host, version } }),
  };
}

function isSid(value: unknown): value is number {
  return isInteger(value, 0, APACHE_SID_MAX);
}
