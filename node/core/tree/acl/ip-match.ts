/**
 * Addresses of the `ip` scheme: `addr` or `addr/bits`, IPv4 and IPv6. An IPv4 address that a
 * dual-stack socket reports as IPv6 (`::ffff:10.0.0.1`) counts as the IPv4 address.
 */

/** A client address in binary, such as `v4 00001010…` for 10.0.0.1; null if it is invalid. */
export function addressBits(address: string): string | null {
  // A link-local address has an interface suffix.
  const bytes = parseAddress(address.split('%', 1)[0] ?? '');
  return bytes === null ? null : formatBits(bytes, bytes.length * 8);
}

/** The common prefix of the `addressBits` of all addresses in a range; null if it is invalid. */
export function rangeBits(expression: string): string | null {
  const range = parseRange(expression);
  return range === null ? null : formatBits(range.bytes, range.bits);
}

function formatBits(bytes: readonly number[], count: number): string {
  let bits = bytes.length === 4 ? 'v4 ' : 'v6 ';
  for (const byte of bytes) bits += BITS_OF_BYTE[byte];
  return bits.slice(0, 3 + count);
}

const BITS_OF_BYTE = Array.from({ length: 256 }, (_, i) => i.toString(2).padStart(8, '0'));

interface Range {
  readonly bytes: readonly number[];
  readonly bits: number;
}

function parseRange(expression: string): Range | null {
  const slash = expression.indexOf('/');
  const bytes = parseAddress(slash === -1 ? expression : expression.slice(0, slash));
  if (bytes === null) return null;
  if (slash === -1) return { bytes, bits: bytes.length * 8 };
  const text = expression.slice(slash + 1);
  if (!/^\d{1,3}$/.test(text) || Number(text) > bytes.length * 8) return null;
  return { bytes, bits: Number(text) };
}

function parseAddress(text: string): readonly number[] | null {
  if (!text.includes(':')) return parseV4(text);
  const bytes = parseV6(text);
  if (bytes === null) return null;
  const isMapped =
    bytes.slice(0, 10).every((b) => b === 0) && bytes[10] === 255 && bytes[11] === 255;
  return isMapped ? bytes.slice(12) : bytes;
}

/** Avoids a regular expression for speed: an ACL can hold fifty thousand addresses. */
function parseV4(text: string): readonly number[] | null {
  const bytes: number[] = [];
  let byte = 0;
  let digits = 0;
  for (let i = 0; i <= text.length; i += 1) {
    const c = i === text.length ? DOT : text.charCodeAt(i);
    if (c === DOT) {
      if (digits === 0 || byte > 255 || bytes.length === 4) return null;
      bytes.push(byte);
      byte = 0;
      digits = 0;
    } else if (c >= ZERO && c <= ZERO + 9 && digits < 3) {
      byte = byte * 10 + c - ZERO;
      digits += 1;
    } else return null;
  }
  return bytes.length === 4 ? bytes : null;
}

const DOT = 0x2e;
const ZERO = 0x30;

function parseV6(text: string): readonly number[] | null {
  const halves = text.split('::');
  if (halves.length > 2) return null;
  // An embedded IPv4 address must come last.
  if (halves.length === 2 && halves[0]?.includes('.')) return null;
  const [head, tail] = [parseGroups(halves[0] ?? ''), parseGroups(halves[1] ?? '')];
  if (head === null || tail === null) return null;
  const missing = 16 - head.length - tail.length;
  // `::` stands for at least one group.
  if (halves.length === 1 ? missing !== 0 : missing < 2) return null;
  return [...head, ...new Array<number>(missing).fill(0), ...tail];
}

/** Groups of 16 bits, the last of which may be an IPv4 address. */
function parseGroups(text: string): readonly number[] | null {
  if (text === '') return [];
  const groups = text.split(':');
  const bytes: number[] = [];
  for (const [index, group] of groups.entries()) {
    if (/^[0-9a-fA-F]{1,4}$/.test(group)) {
      const value = Number.parseInt(group, 16);
      bytes.push(value >> 8, value & 0xff);
      continue;
    }
    const v4 = index === groups.length - 1 ? parseV4(group) : null;
    if (v4 === null) return null;
    bytes.push(...v4);
  }
  return bytes;
}
