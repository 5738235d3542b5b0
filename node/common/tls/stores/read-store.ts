/**
 * Reads a key store or trust store. The format is detected from the content, not the file name,
 * because `keytool` writes PKCS12 into `.jks` files.
 */

import { createPrivateKey, type KeyObject } from 'node:crypto';
import { decodeSecret } from '../../config/secret-text.ts';
import { Der, damaged, FormatError, TAG } from '../der.ts';
import { JCEKS_MAGIC, JKS_MAGIC, readJks } from './jks.ts';
import { decrypt } from './password-encryption.ts';
import { readPkcs12 } from './pkcs12.ts';
import {
  checkEntryCount,
  DERIVATIONS_MAX,
  IGNORED_CRL,
  parseCertificate,
  parsePkcs8,
  type StoreContent,
  wrongPassword,
} from './store.ts';
import { TrustedCertificate } from './trust.ts';

export const STORE_BYTES_MAX = 1024 * 1024;

const CONVERT = 'convert it with: keytool -importkeystore -deststoretype PKCS12';

/** Rejects with FormatError. Without `wantsKeys`, private keys are not decrypted. */
export async function readStore(
  bytes: Buffer,
  password: string,
  wantsKeys: boolean,
): Promise<StoreContent> {
  if (bytes.length === 0) throw new FormatError('is empty; copy it again');
  const magic = bytes.length < 4 ? 0 : bytes.readUInt32BE(0);
  if (magic === JKS_MAGIC) return readJks(bytes, password, wantsKeys);
  if (magic === JCEKS_MAGIC) throw new FormatError(`is a JCEKS store; ${CONVERT}`);
  // The tag of an ASN.1 sequence, 0x30, is also the digit 0 in text. The second byte tells them
  // apart: it is at least 0x80 in a sequence of 128 bytes or more.
  if (bytes[0] !== TAG.sequence || (bytes[1] ?? 0) < 0x80) {
    return await readPem(decodeSecret(bytes), password, wantsKeys);
  }
  const root = new Der(bytes);
  if (root.at(0).tag === TAG.integer && root.at(0).integer === 3) {
    return await readPkcs12(root, password, wantsKeys);
  }
  // BCFKS is a pair: the encrypted store, and an integrity check that is itself a structure.
  if (root.children.length === 2 && root.at(1).tag !== TAG.octets) {
    throw new FormatError(`is a BCFKS store, which Picket cannot read; ${CONVERT}`);
  }
  if (root.at(0).tag !== TAG.sequence || root.children.length !== 3) throw unknownFormat();
  const hasMore = bytes.toString('latin1', root.encoded.length).trim() !== '';
  const warnings = hasMore
    ? ['is ignored after its first certificate; join PEM files, not DER']
    : [];
  return { keys: [], certificates: [parseCertificate(bytes)], warnings };
}

async function readPem(text: string, password: string, wantsKeys: boolean): Promise<StoreContent> {
  const blocks = text.split('-----BEGIN ').slice(1);
  if (blocks.length === 0) throw unknownFormat();
  checkEntryCount(blocks.length);
  const content: StoreContent = { keys: [], certificates: [], warnings: [] };
  const { keys, certificates, warnings } = content;
  if (text.split(/\p{Pd}END [A-Z]/u).length - 1 > blocks.length)
    warnings.push('has a block with a damaged BEGIN line, which is ignored; copy it again');
  if (/^[ \t]*#[# \t]*-----BEGIN (X509 )?CERTIFICATE-/m.test(text))
    warnings.push('has a certificate that is commented out, but still in use; delete its lines');
  const readOptional = async (entry: string, read: () => unknown): Promise<void> => {
    try {
      await read();
    } catch (error) {
      if (!(error instanceof FormatError)) throw error;
      warnings.push(`is read in part: ${entry} is ignored, because it ${error.message}`);
    }
  };
  let keyCount = 0;
  for (const block of blocks) {
    const label = /^[A-Z\d ]{1,40}(?=-----)/.exec(block)?.[0];
    const end = block.indexOf(`-----END ${label}-----`);
    if (label === undefined || end < label.length + 5) throw damaged();
    const body = block.slice(label.length + 5, end);
    if (/^(X509 )?CERTIFICATE$/.test(label)) {
      certificates.push(parseCertificate(Buffer.from(body, 'base64')));
    } else if (label === 'TRUSTED CERTIFICATE') {
      // Skip a block that is commented out, because the base64 decoder would ignore the marks.
      if (body.includes('#')) continue;
      await readOptional(`a ${label} block`, () => {
        const certificate = new TrustedCertificate(Buffer.from(body, 'base64'));
        certificates.push(wantsKeys ? parseCertificate(certificate.raw) : certificate);
      });
    } else if (label.endsWith('PRIVATE KEY')) {
      if (!wantsKeys) continue;
      const readKey = async () => keys.push(await readPemKey(label, body, password));
      if (++keyCount === 1) await readKey();
      else if (keyCount <= DERIVATIONS_MAX) await readOptional(`private key ${keyCount}`, readKey);
      else warnings.push(`has more than ${DERIVATIONS_MAX} private keys; the rest are ignored`);
    } else if (label === 'X509 CRL') warnings.push(IGNORED_CRL);
    else if (!/(PARAMETERS|REQUEST)$/.test(label)) {
      warnings.push(`has a ${label} block, which is ignored; convert it or remove it`);
    }
  }
  return content;
}

async function readPemKey(label: string, body: string, password: string): Promise<KeyObject> {
  if (label === 'ENCRYPTED PRIVATE KEY') {
    const info = new Der(Buffer.from(body, 'base64'));
    return parsePkcs8(await decrypt(info.at(0), info.at(1).octets, password));
  }
  // Trim each line: a key that was pasted into YAML may be indented, which OpenSSL rejects.
  const lines = body.trim().split('\n');
  const key = [
    `-----BEGIN ${label}-----`,
    ...lines.map((it) => it.trim()),
    `-----END ${label}-----`,
  ];
  try {
    return createPrivateKey({ key: key.join('\n'), passphrase: password });
  } catch {
    throw body.includes('ENCRYPTED') ? wrongPassword() : damaged();
  }
}

function unknownFormat(): FormatError {
  return new FormatError('is not a PEM, PKCS12 or JKS store; is it the right file?');
}
