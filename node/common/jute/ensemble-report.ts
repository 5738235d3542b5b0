/** The CBOR map that two servers exchange in an ensemble probe. Unknown keys are ignored. */
import { APACHE_SID_MAX } from '../../core/tree/sessions/session-id-generator.ts';
import type { EnsembleId } from '../../core/zab/identity.ts';
import { isHost } from '../../core/zab/membership/server-line.ts';
import { parseVoterList, type VoterList } from '../../core/zab/voter-list.ts';
import { encodeCbor } from '../formats/cbor.ts';
import { fieldsOf, isInteger, itemsOf } from '../formats/json.ts';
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
  /** The sender's committed configuration, and its leader or -1. Absent if it does not fit. */
  readonly configuration?: Ancestry & { readonly voters: VoterList; readonly leader: number };
  /** Only between a leader and its learners. */
  readonly succession?: Succession;
  /** The sender has stopped because its data is an old copy. */
  readonly isOldCopy?: boolean;
}

/** See server/runtime/lineage.ts. */
export interface Ancestry {
  /** Of configurations, oldest first. */
  readonly fingerprints: readonly string[];
  /** The servers that were the only voter of one of them. */
  readonly soleVoters: readonly SoleVoter[];
}

export interface SoleVoter {
  readonly sid: number;
  readonly host: string;
  /** Its election port. */
  readonly port: number;
}

/** Another server has committed a descendant of a configuration (server/runtime/fork-watch.ts). */
export interface Succession {
  /** The fingerprint of that configuration. */
  readonly of: string;
  /** The descendant's voters. */
  readonly voters: VoterList;
  readonly reportedBy: number;
  /** The descendant lists the server that got the report. */
  readonly isMember: boolean;
  /** The leader has stopped because of it. */
  readonly isConfirmed: boolean;
}

export const FINGERPRINTS_MAX = 32;
export const SOLE_VOTERS_MAX = 3;
/** What fits into the line that every version accepts from a caller. */
const REPORT_BYTES_MAX = 1440;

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
  const bytes = encodeCbor(report);
  if (bytes.length <= REPORT_BYTES_MAX) return bytes;
  const { configuration: _, ...essentials } = report;
  return encodeCbor(essentials);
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
    ...decodeConfiguration(fields.get('configuration')),
    ...decodeSuccession(fields.get('succession')),
    ...(fields.get('isOldCopy') === true && { isOldCopy: true }),
  };
}

/** Returns null if the value is invalid. */
export function decodeAncestry(value: unknown): Ancestry | null {
  const { fingerprints: list, soleVoters: voters } = fieldsOf(value);
  const fingerprints = itemsOf(list, FINGERPRINTS_MAX);
  if (fingerprints.length === 0 || !fingerprints.every(isFingerprint)) return null;
  const soleVoters = itemsOf(voters, SOLE_VOTERS_MAX).flatMap((it) => {
    const { sid, host, port } = fieldsOf(it);
    const isValid = isSid(sid) && typeof host === 'string' && isHost(host);
    return isValid && isInteger(port, 1, 65_535) ? { sid, host, port } : [];
  });
  return { fingerprints, soleVoters };
}

function decodeConfiguration(value: unknown): Pick<EnsembleReport, 'configuration'> {
  const ancestry = decodeAncestry(value);
  const { voters, leader } = fieldsOf(value);
  if (ancestry === null || !isVoterList(voters) || !isInteger(leader, -1, APACHE_SID_MAX))
    return {};
  return { configuration: { ...ancestry, voters, leader } };
}

function decodeSuccession(value: unknown): Pick<EnsembleReport, 'succession'> {
  const { of, voters, reportedBy, isMember, isConfirmed } = fieldsOf(value);
  if (!isFingerprint(of) || !isVoterList(voters) || !isSid(reportedBy)) return {};
  const flags = { isMember: isMember === true, isConfirmed: isConfirmed === true };
  return { succession: { of, voters, reportedBy, ...flags } };
}

function decodeRepair(value: unknown): Pick<EnsembleReport, 'repair'> {
  const { leader, isGranted, voters, members }: Record<string, unknown> = Object(value);
  if (!isInteger(leader, -1, APACHE_SID_MAX) || typeof isGranted !== 'boolean') return {};
  if (!isVoterList(voters)) return {};
  if (members !== null && typeof members !== 'string') return {};
  return { repair: { leader, isGranted, voters, members } };
}

function isFingerprint(value: unknown): value is string {
  return typeof value === 'string' && /^\d[0-9a-f]{11}$/.test(value);
}

function isVoterList(value: unknown): value is VoterList {
  return typeof value === 'string' && parseVoterList(value) !== null;
}

function isSid(value: unknown): value is number {
  return isInteger(value, 0, APACHE_SID_MAX);
}
