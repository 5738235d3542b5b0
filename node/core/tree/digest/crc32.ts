/** CRC-32 (IEEE 802.3, reflected), using slicing-by-8 for speed. The core cannot import zlib. */

type NativeCrc32 = (bytes: Uint8Array, value: number) => number;

/** Below this size, the native call costs more than it saves. */
export const NATIVE_BYTES_MIN = 256;
let native: NativeCrc32 | null = null;

/** Supplies zlib's `crc32` for large inputs. It changes no result. */
export function useNativeCrc32(implementation: NativeCrc32 | null): void {
  native = implementation;
}

/** Updates the CRC state with `bytes`. Start with -1 and complement the final state with `~`. */
export function crc32(start: number, bytes: Uint8Array): number {
  return crc32Range(start, bytes, 0, bytes.length);
}

export function crc32Range(start: number, bytes: Uint8Array, from: number, to: number): number {
  if (to - from >= NATIVE_BYTES_MIN && native !== null) {
    return ~native(bytes.subarray(from, to), ~start >>> 0);
  }
  const tables = CRC_TABLES;
  let crc = start | 0;
  let at = from;
  for (; at + 8 <= to; at += 8) {
    crc =
      (tables[0x700 | ((crc & 0xff) ^ (bytes[at] ?? 0))] ?? 0) ^
      (tables[0x600 | (((crc >>> 8) & 0xff) ^ (bytes[at + 1] ?? 0))] ?? 0) ^
      (tables[0x500 | (((crc >>> 16) & 0xff) ^ (bytes[at + 2] ?? 0))] ?? 0) ^
      (tables[0x400 | ((crc >>> 24) ^ (bytes[at + 3] ?? 0))] ?? 0) ^
      (tables[0x300 | (bytes[at + 4] ?? 0)] ?? 0) ^
      (tables[0x200 | (bytes[at + 5] ?? 0)] ?? 0) ^
      (tables[0x100 | (bytes[at + 6] ?? 0)] ?? 0) ^
      (tables[bytes[at + 7] ?? 0] ?? 0);
  }
  for (; at < to; at += 1) crc = crc32Byte(crc, bytes[at] ?? 0);
  return crc;
}

export function crc32Byte(start: number, byte: number): number {
  return (CRC_TABLES[(start ^ byte) & 0xff] ?? 0) ^ (start >>> 8);
}

/** Updates the CRC state with big-endian 32-bit integers. */
export function crc32Ints(start: number, values: Int32Array): number {
  const tables = CRC_TABLES;
  let crc = start | 0;
  for (let i = 0; i < values.length; i += 1) {
    const value = values[i] ?? 0;
    crc =
      (tables[0x300 | ((crc ^ (value >>> 24)) & 0xff)] ?? 0) ^
      (tables[0x200 | (((crc >>> 8) ^ (value >>> 16)) & 0xff)] ?? 0) ^
      (tables[0x100 | (((crc >>> 16) ^ (value >>> 8)) & 0xff)] ?? 0) ^
      (tables[((crc >>> 24) ^ value) & 0xff] ?? 0);
  }
  return crc;
}

/** Eight tables of 256 entries. Table n is for a byte that is followed by n more bytes. */
export const CRC_TABLES = buildTables();

function buildTables(): Int32Array {
  const out = new Int32Array(8 * 256);
  for (let index = 0; index < 256; index += 1) {
    let crc = index;
    for (let bit = 0; bit < 8; bit += 1) crc = crc & 1 ? (crc >>> 1) ^ 0xedb88320 : crc >>> 1;
    out[index] = crc;
  }
  for (let index = 256; index < out.length; index += 1) {
    const previous = out[index - 256] ?? 0;
    out[index] = (out[previous & 0xff] ?? 0) ^ (previous >>> 8);
  }
  return out;
}
