/** Reads JKS, the store format of Java 8 and earlier. */
import { createHash, type X509Certificate } from 'node:crypto';
import { Der, damaged } from '../der.ts';
import {
  checkEntryCount,
  PasswordError,
  parseCertificate,
  parsePkcs8,
  type StoreContent,
  warnOfUntrustedIssuers,
  wrongPassword,
} from './store.ts';

export const JKS_MAGIC = 0xfeedfeed;
export const JCEKS_MAGIC = 0xcececece;

const SHA1_BYTES = 20;
const KEY_ENTRY = 1;
const CERTIFICATE_ENTRY = 2;

/** Throws FormatError. */
export function readJks(file: Buffer, password: string, wantsKeys: boolean): StoreContent {
  const secret = Buffer.from(password, 'utf16le').swap16();
  const bytes = file.subarray(0, -SHA1_BYTES);
  const checksum = sha1(secret, Buffer.from('Mighty Aphrodite'), bytes);
  if (!checksum.equals(file.subarray(-SHA1_BYTES))) throw wrongPassword();

  let at = 4;
  const take = (length: number): Buffer => {
    if (at + length > bytes.length) throw damaged();
    at += length;
    return bytes.subarray(at - length, at);
  };
  const int = (): number => take(4).readUInt32BE();
  const skipText = (): Buffer => take(take(2).readUInt16BE());
  const content: StoreContent = { keys: [], certificates: [], warnings: [] };
  const issuers: X509Certificate[] = [];
  const readCertificate = (): void => {
    skipText();
    checkEntryCount(content.certificates.push(parseCertificate(take(int()))));
  };

  if (int() !== 2) throw damaged();
  const count = int();
  checkEntryCount(count);
  const encryptedKeys: Buffer[] = [];
  for (let entry = 0; entry < count; entry++) {
    const kind = int();
    // The alias and the creation time.
    skipText();
    take(8);
    if (kind === CERTIFICATE_ENTRY) readCertificate();
    else if (kind === KEY_ENTRY) {
      encryptedKeys.push(take(int()));
      const chainStart = content.certificates.length;
      for (let left = int(); left > 0; left--) readCertificate();
      // In a trust store, Java trusts a key entry's own certificate, but not the rest of its chain.
      if (!wantsKeys) issuers.push(...content.certificates.splice(chainStart + 1));
    } else throw damaged();
  }
  if (at !== bytes.length) throw damaged();
  warnOfUntrustedIssuers(content, issuers);
  if (!wantsKeys) return content;
  for (const key of encryptedKeys) {
    content.keys.push(parsePkcs8(decryptKey(new Der(key).at(1).octets, secret)));
  }
  return content;
}

/** `data` is a salt, the key XORed with a chain of hashes, and a checksum. */
function decryptKey(data: Buffer, secret: Buffer): Buffer {
  const key = Buffer.from(data.subarray(SHA1_BYTES, -SHA1_BYTES));
  let block = data.subarray(0, SHA1_BYTES);
  for (let at = 0; at < key.length; at++) {
    if (at % SHA1_BYTES === 0) block = sha1(secret, block);
    key[at] = key.readUInt8(at) ^ block.readUInt8(at % SHA1_BYTES);
  }
  if (sha1(secret, key).equals(data.subarray(-SHA1_BYTES))) return key;
  throw new PasswordError(
    'has a key whose password differs from the store password (see keytool -keypasswd)',
  );
}

function sha1(...parts: Buffer[]): Buffer {
  return createHash('sha1').update(Buffer.concat(parts)).digest();
}
