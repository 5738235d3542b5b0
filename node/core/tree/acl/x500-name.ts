/**
 * Validates the id of an `x509` ACL entry as Java's X500Principal does. That syntax allows more
 * than the canonical form in which subjects are compared: `cn=a; O="b"` is valid, but matches no
 * certificate.
 */

/** Far above any real subject. It bounds the time that one entry takes on the leader. */
export const X500_NAME_CHARS_MAX = 4096;

const KEYWORDS = `CN C L S ST O OU T IP STREET DC DNQUALIFIER DNQ SURNAME GIVENNAME INITIALS
  GENERATION EMAIL EMAILADDRESS UID SERIALNUMBER`.split(/\s+/);
const OID = /^(?:OID\.)?(?:[01]\.0*[1-3]?\d|2\.\d+)(?:\.\d+)*$/;
const ESCAPE = String.raw`\\(?:[\da-f]{2}|[,=\n+<>#;\\" ])`;
const HEX = String.raw`#((?:[\da-f]{2})+)`;
const QUOTED = String.raw`"(?:[^"\\]|${ESCAPE})*"[ \n]*`;
const PLAIN = String.raw`(?![#" \n])(?:[^,;+<>"\\]|${ESCAPE})*`;
const ATTRIBUTE = new RegExp(
  String.raw`([^=]*)=[ \n]*(?:${HEX}|${QUOTED}|${PLAIN})([,;+]|$)`,
  'iy',
);

export function isX500Name(name: string): boolean {
  if (name.length > X500_NAME_CHARS_MAX) return false;
  if (name === '') return true;
  ATTRIBUTE.lastIndex = 0;
  for (;;) {
    const [, type, hex, separator] = ATTRIBUTE.exec(name) ?? [];
    if (type === undefined) return false;
    const keyword = type.trim().toUpperCase();
    if (!KEYWORDS.includes(keyword) && !OID.test(keyword)) return false;
    if (hex !== undefined && !isOneDerValue(hex)) return false;
    if (separator === '') return true;
  }
}

/** A tag, a length, and exactly that many bytes. */
function isOneDerValue(hex: string): boolean {
  const read = (start: number, count: number): number =>
    Number.parseInt(hex.slice(2 * start, 2 * (start + count)), 16);
  const first = read(1, 1);
  const lengthBytes = first < 0x80 ? 0 : first - 0x80;
  const length = first < 0x80 ? first : read(2, lengthBytes);
  return hex.length === 2 * (2 + lengthBytes + length);
}
