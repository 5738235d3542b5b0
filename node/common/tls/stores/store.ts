/** The result type, errors and helpers shared by all key store formats. */
import { createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto';
import { helpCommand } from '../../formats/command-text.ts';
import { damaged, FormatError } from '../der.ts';

export interface StoreContent {
  readonly keys: KeyObject[];
  readonly certificates: X509Certificate[];
  /** About entries that are ignored, or used unexpectedly. Written to follow the file name. */
  readonly warnings: string[];
}

/** Each section and each key costs a key derivation. Real stores have two sections and one key. */
export const DERIVATIONS_MAX = 16;

export const IGNORED_CRL =
  'has a revocation list, which is ignored: ' +
  `see ${helpCommand('operate/tls#revoking-a-certificate')}`;

/** Large enough for a Java runtime's list of public CAs, which may be used as a trust store. */
const ENTRIES_MAX = 1000;

export class PasswordError extends FormatError {}

export function wrongPassword(): PasswordError {
  return new PasswordError('has a different password, or is damaged');
}

export function checkEntryCount(count: number): void {
  if (count <= ENTRIES_MAX) return;
  throw new FormatError(`has more than ${ENTRIES_MAX} entries; remove those that are not needed`);
}

/** `issuers` are the certificates that a trust store has only as part of a key's chain. */
export function warnOfUntrustedIssuers(
  { certificates, warnings }: StoreContent,
  issuers: readonly X509Certificate[],
): void {
  const isTrusted = ({ raw }: X509Certificate) => certificates.some((it) => it.raw.equals(raw));
  if (issuers.length === 0 || issuers.some(isTrusted)) return;
  warnings.push('has a private key whose issuers are not trusted; add the CA as its own entry');
}

export function parseCertificate(data: Buffer | string): X509Certificate {
  try {
    return new X509Certificate(data);
  } catch {
    throw damaged();
  }
}

export function parsePkcs8(key: Buffer): KeyObject {
  try {
    return createPrivateKey({ key, format: 'der', type: 'pkcs8' });
  } catch {
    throw damaged();
  }
}
