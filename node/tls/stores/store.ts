/** The result type, errors and helpers shared by all key store formats. */
import { createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto';
import { damaged, FormatError } from '../der.ts';

export interface StoreContent {
  readonly keys: KeyObject[];
  readonly certificates: X509Certificate[];
}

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
