/**
 * Reads and matches the names in a certificate. The id in an `x509` ACL is compared as exact text,
 * so names must be formatted as in Java (RFC 2253). Node.js's `subject` differs in order, keywords
 * and escapes, and loses string types.
 */
import type { X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import { Der, FormatError, TAG } from './der.ts';

const KEYWORDS = new Map([
  ['2.5.4.3', 'CN'],
  ['2.5.4.6', 'C'],
  ['2.5.4.7', 'L'],
  ['2.5.4.8', 'ST'],
  ['2.5.4.9', 'STREET'],
  ['2.5.4.10', 'O'],
  ['2.5.4.11', 'OU'],
  ['0.9.2342.19200300.100.1.1', 'UID'],
  ['0.9.2342.19200300.100.1.25', 'DC'],
]);

const UTF8_STRING = 0x0c;
const BMP_STRING = 0x1e;
/** PrintableString, T61String, IA5String and GeneralString. */
const ONE_BYTE_STRINGS = new Set([0x13, 0x14, 0x16, 0x1b]);

/** The subject as `X500Principal.getName()` returns it, such as `CN=pi1,O=Acme\, Inc.,C=PT`. */
export function subjectName(certificate: X509Certificate): string {
  return nameField(certificate, 4) ?? '';
}

export function issuerName(certificate: X509Certificate): string {
  return nameField(certificate, 2) ?? '';
}

/** Formats the DER of a distinguished name. Throws FormatError. */
export function formatName(der: Buffer): string {
  const parts = new Der(der).children.map((part) => part.children.map(formatAttribute).join('+'));
  return parts.reverse().join(',');
}

/** The DNS subject alternative names, without wildcards and names with unusual characters. */
export function dnsNamesOf({ subjectAltName = '' }: X509Certificate): string[] {
  // Splitting is safe, because Node.js escapes any comma inside a name.
  return subjectAltName.split(', ').flatMap((entry) => /^DNS:([\w.-]+)$/.exec(entry)?.[1] ?? []);
}

/** Whether a certificate is valid for a host name or address. It never queries DNS. */
export function matchesHost(certificate: X509Certificate, host: string): boolean {
  const address = host.replace(/%.*/, '');
  // Reject a leading dot, which OpenSSL would match against any host in that domain.
  if (host.startsWith('.')) return false;
  if (isIP(address) === 0) return certificate.checkHost(host.replace(/\.$/, '')) !== undefined;
  if (certificate.checkIP(address) !== undefined) return true;
  // As in ZooKeeper, the common name counts if there are no alternative names.
  const hasOnlySubject = certificate.subjectAltName === undefined;
  return hasOnlySubject && certificate.checkHost(address, { wildcards: false }) !== undefined;
}

/** Undefined for a name that OpenSSL accepts, but that exceeds the limits of `Der`. */
function nameField(certificate: X509Certificate, index: number): string | undefined {
  try {
    const fields = new Der(certificate.raw).at(0);
    const hasVersion = fields.at(0).tag === TAG.context0;
    return formatName(fields.at(hasVersion ? index + 1 : index).encoded);
  } catch (error) {
    if (error instanceof FormatError) return undefined;
    throw error;
  }
}

function formatAttribute(attribute: Der): string {
  const { oid } = attribute.at(0);
  const value = attribute.at(1);
  const keyword = KEYWORDS.get(oid);
  const text = keyword === undefined ? undefined : decodeString(value);
  if (text === undefined) return `${keyword ?? oid}=#${value.encoded.toString('hex')}`;
  return `${keyword}=${escapeValue(text)}`;
}

/**
 * Differs from Java 17, which also decodes T61String and BMPString as UTF-8 and would thus give Zoë
 * and Zoé the same id.
 */
function decodeString({ tag, content }: Der): string | undefined {
  if (tag === UTF8_STRING) return content.toString('utf8');
  if (ONE_BYTE_STRINGS.has(tag)) return content.toString('latin1');
  if (tag !== BMP_STRING || content.length % 2 === 1) return undefined;
  return Buffer.from(content).swap16().toString('utf16le');
}

function escapeValue(text: string): string {
  const isBlank = (char: string | undefined): boolean => char === ' ' || char === '\r';
  let start = 0;
  let end = text.length;
  while (isBlank(text[start])) start += 1;
  while (end > start && isBlank(text[end - 1])) end -= 1;
  return text.replace(/[,=+<>#;"\\\0 \r]/g, (char, at: number) => {
    if (char === '\0') return '\\00';
    return isBlank(char) && at >= start && at < end ? char : `\\${char}`;
  });
}
