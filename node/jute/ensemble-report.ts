/** The CBOR map that two servers exchange in an ensemble probe. Unknown keys are ignored. */
import { APACHE_SID_MAX } from '../core/tree/sessions/session-id-generator.ts';
import type { EnsembleId } from '../core/zab/identity.ts';
import { parseVoterList, type VoterList } from '../core/zab/voter-list.ts';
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
  /** The caller's data is damaged, and it asks whether it may set it aside. */
  readonly needsRepair?: boolean;
  /** The response to `needsRepair`. */
  readonly repair?: RepairResponse;
}

export interface RepairResponse {
  /** The sender's leader; -1 unless it is serving. */
  readonly leader: number;
  /** The sender leads a quorum without the caller. */
  readonly isGranted: boolean;
  readonly voters: VoterList;
  /** The committed configuration; null if the ensemble was never reconfigured. */
  readonly members: string | null;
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
    ...(fields.get('needsRepair') === true && { needsRepair: true }),
    ...decodeRepair(fields.get('repair')),
  };
}

function decodeRepair(value: unknown): Pick<EnsembleReport, 'repair'> {
  const { leader, isGranted, voters, members }: Record<string, unknown> = Object(value);
  if (!isInteger(leader, -1, APACHE_SID_MAX) || typeof isGranted !== 'boolean') return {};
  if (typeof voters !== 'string' || parseVoterList(voters) === null) return {};
  if (members !== null && typeof members !== 'string') return {};
  return { repair: { leader, isGranted, voters, members } };
}

function isSid(value: unknown): value is number {
  return isInteger(value, 0, APACHE_SID_MAX);
}
