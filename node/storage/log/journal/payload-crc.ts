/**
 * Checksums a large value once instead of twice. The journal needs the CRC-32 of a transaction, and
 * the tree digest that of the value in it. A CRC is linear, so the second follows from the first
 * and the few bytes around the value. Arguments and results are those of zlib's `crc32`.
 */
import { crc32 } from 'node:zlib';

/** Below this size, deriving a CRC costs about as much as computing it. */
export const DERIVED_BYTES_MIN = 8192;
const SURROUNDING_BYTES_MAX = 512;
/** Polynomials are reflected: the highest bit is x^0. */
const POLYNOMIAL = 0xedb88320;
const X_POW_8 = 1 << 23;

/** Filled by whichever comes first: a commit can overtake this server's journal. */
const known = new WeakMap<Uint8Array, number>();
let current: Uint8Array | null = null;

/** The CRC of a payload, which must never change afterwards. */
export function payloadCrc(payload: Uint8Array, before: number): number {
  const crc = known.get(payload) ?? crc32(payload);
  known.set(payload, crc);
  return before === 0 ? crc : (crc ^ propagate(before, payload.length)) >>> 0;
}

/** Names the transaction that is being applied. */
export function setCurrentPayload(payload: Uint8Array | null): void {
  current = payload;
}

/** The CRC of any bytes. It is derived if they are the bulk of the current payload. */
export function valueCrc(value: Uint8Array, before: number): number {
  if (value.length < DERIVED_BYTES_MIN || current?.buffer !== value.buffer)
    return crc32(value, before);
  const start = value.byteOffset - current.byteOffset;
  const end = start + value.length;
  const isBulk =
    start >= 0 && end <= current.length && current.length - value.length <= SURROUNDING_BYTES_MAX;
  if (!isBulk) return crc32(value, before);
  const atStart = crc32(current.subarray(0, start));
  const atEnd = rewind(payloadCrc(current, 0), current.subarray(end));
  return (atEnd ^ propagate(atStart ^ before, value.length)) >>> 0;
}

/** The CRC before its last `bytes`. */
function rewind(crc: number, bytes: Uint8Array): number {
  let state = ~crc;
  for (let at = bytes.length - 1; at >= 0; at -= 1) {
    for (let bit = 0; bit < 8; bit += 1)
      state = state < 0 ? ((state ^ POLYNOMIAL) << 1) | 1 : state << 1;
    state ^= bytes[at] ?? 0;
  }
  return ~state;
}

/** What the difference between two CRCs becomes after `length` more equal bytes. */
function propagate(difference: number, length: number): number {
  let result = difference;
  for (let rest = length, power = X_POW_8; rest > 0; rest >>>= 1) {
    if ((rest & 1) === 1) result = multiply(result, power);
    power = multiply(power, power);
  }
  return result;
}

function multiply(a: number, b: number): number {
  let product = 0;
  for (let bits = a, term = b; bits !== 0; bits <<= 1) {
    product ^= term & (bits >> 31);
    term = (term >>> 1) ^ (POLYNOMIAL & ((term << 31) >> 31));
  }
  return product;
}
