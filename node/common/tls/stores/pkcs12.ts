/**
 * Reads PKCS12 (RFC 7292). Node.js's own `pfx` option cannot read a trust store or RC2, and it
 * trusts every authority that it finds in a key store.
 */
import { createHmac, type X509Certificate } from 'node:crypto';
import { Der, FormatError } from '../der.ts';
import {
  decrypt,
  derivePbkdf2Key,
  derivePkcs12Key,
  HASHES,
  lookUpAlgorithm,
  PURPOSE,
} from './password-encryption.ts';
import {
  checkEntryCount,
  DERIVATIONS_MAX,
  IGNORED_CRL,
  parseCertificate,
  parsePkcs8,
  type StoreContent,
  warnOfUntrustedIssuers,
  wrongPassword,
} from './store.ts';

const PLAIN_DATA = '1.2.840.113549.1.7.1';
const KEY_BAG = '1.2.840.113549.1.12.10.1.1';
const ENCRYPTED_KEY_BAG = '1.2.840.113549.1.12.10.1.2';
const CERTIFICATE_BAG = '1.2.840.113549.1.12.10.1.3';
const CRL_BAG = '1.2.840.113549.1.12.10.1.4';
const LOCAL_KEY_ID = '1.2.840.113549.1.9.21';
const JAVA_TRUSTED = '2.16.840.1.113894.746875.1.1';
const PBMAC1 = '1.2.840.113549.1.5.14';

/** Rejects with FormatError. */
export async function readPkcs12(
  root: Der,
  password: string,
  wantsKeys: boolean,
): Promise<StoreContent> {
  const body = root.at(1).at(1).at(0).octets;
  const mac = root.children[2];
  if (mac !== undefined) await verifyMac(mac, body, password);
  const sections = new Der(body).children;
  checkDerivations(sections.length);
  const bags: Der[] = [];
  for (const section of sections) {
    const data = section.at(1).at(0);
    const plain =
      section.at(0).oid === PLAIN_DATA
        ? data.octets
        : await decrypt(data.at(1).at(1), data.at(1).at(2).octets, password);
    checkEntryCount(bags.push(...new Der(plain).children));
  }
  const keyBags = bags.filter((bag) => [KEY_BAG, ENCRYPTED_KEY_BAG].includes(bag.at(0).oid));
  const content: StoreContent = { keys: [], certificates: [], warnings: [] };
  const issuers: X509Certificate[] = [];
  for (const bag of bags) {
    if (bag.at(0).oid === CRL_BAG) content.warnings.push(IGNORED_CRL);
    if (bag.at(0).oid !== CERTIFICATE_BAG) continue;
    const certificate = parseCertificate(bag.at(1).at(0).at(1).at(0).octets);
    // If a trust store has a key, skip the issuers of that key's certificate, as Java does.
    const isUsed = wantsKeys || keyBags.length === 0 || isTrustedEntry(bag);
    (isUsed ? content.certificates : issuers).push(certificate);
  }
  warnOfUntrustedIssuers(content, issuers);
  if (!wantsKeys) return content;
  checkDerivations(keyBags.length);
  for (const bag of keyBags) {
    const key = bag.at(1).at(0);
    const isPlain = bag.at(0).oid === KEY_BAG;
    const pkcs8 = isPlain ? key.encoded : await decrypt(key.at(0), key.at(1).octets, password);
    content.keys.push(parsePkcs8(pkcs8));
  }
  return content;
}

/** Whether a certificate belongs to a key or is marked as trusted, as opposed to a mere issuer. */
function isTrustedEntry(bag: Der): boolean {
  const attributes = bag.children[2]?.children ?? [];
  return attributes.some((it) => [LOCAL_KEY_ID, JAVA_TRUSTED].includes(it.at(0).oid));
}

async function verifyMac(mac: Der, body: Buffer, password: string): Promise<void> {
  const algorithm = mac.at(0).at(0);
  const expected = mac.at(0).at(1).octets;
  const isPbmac1 = algorithm.at(0).oid === PBMAC1;
  const hash = lookUpAlgorithm(HASHES, isPbmac1 ? algorithm.at(1).at(1) : algorithm);
  const keyBytes = createHmac(hash, '').digest().length;
  const iterations = mac.children[2]?.integer ?? 1;
  const derivation = { hash, password, salt: mac.at(1).octets, iterations };
  const key = isPbmac1
    ? await derivePbkdf2Key(algorithm.at(1).at(0), password, keyBytes)
    : await derivePkcs12Key(derivation, PURPOSE.mac, keyBytes);
  if (!createHmac(hash, key).update(body).digest().equals(expected)) throw wrongPassword();
}

function checkDerivations(count: number): void {
  if (count <= DERIVATIONS_MAX) return;
  throw new FormatError(`has more than ${DERIVATIONS_MAX} keys or sections; export only one key`);
}
