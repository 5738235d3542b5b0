/** CRC-32 (IEEE 802.3, reflected), using slicing-by-8 for speed. The core cannot import zlib. */

type NativeCrc32 = (bytes: Uint8Array, value: number) => number;

/** Below this size, the native call costs more than it saves. */
const NATIVE_BYTES_MIN = 256;
let native: NativeCrc32 | null = null;

/** Supplies zlib's `crc32` for large inputs. It changes no result. */
export function useNativeCrc32(implementation: NativeCrc32 | null): void {
  native = implementation;
}

/** Updates the CRC state with `bytes`. Start with -1 and complement the final state with `~`. */
export function crc32(start: number, bytes: Uint8Array): number {
  if (bytes.length >= NATIVE_BYTES_MIN && native !== null) return ~native(bytes, ~start >>> 0);
  let crc = start;
  let at = 0;
  for (const end = bytes.length - 7; at < end; at += 8) {
    crc ^= wordAt(bytes, at);
    const next = wordAt(bytes, at + 4);
    crc =
      (TABLES[0x700 | (crc & 0xff)] ?? 0) ^
      (TABLES[0x600 | ((crc >>> 8) & 0xff)] ?? 0) ^
      (TABLES[0x500 | ((crc >>> 16) & 0xff)] ?? 0) ^
      (TABLES[0x400 | (crc >>> 24)] ?? 0) ^
      (TABLES[0x300 | (next & 0xff)] ?? 0) ^
      (TABLES[0x200 | ((next >>> 8) & 0xff)] ?? 0) ^
      (TABLES[0x100 | ((next >>> 16) & 0xff)] ?? 0) ^
      (TABLES[next >>> 24] ?? 0);
  }
  for (; at < bytes.length; at += 1) crc = crc32Byte(crc, bytes[at] ?? 0);
  return crc;
}

export function crc32Byte(start: number, byte: number): number {
  return (TABLES[(start ^ byte) & 0xff] ?? 0) ^ (start >>> 8);
}

/** Updates the CRC state with a big-endian 32-bit integer. */
export function crc32Int(start: number, value: number): number {
  return (
    (TABLES[0x300 | ((start ^ (value >>> 24)) & 0xff)] ?? 0) ^
    (TABLES[0x200 | (((start >>> 8) ^ (value >>> 16)) & 0xff)] ?? 0) ^
    (TABLES[0x100 | (((start >>> 16) ^ (value >>> 8)) & 0xff)] ?? 0) ^
    (TABLES[((start >>> 24) ^ value) & 0xff] ?? 0)
  );
}

/** Little-endian: the first byte is the lowest. */
function wordAt(bytes: Uint8Array, at: number): number {
  return (
    (bytes[at] ?? 0) |
    ((bytes[at + 1] ?? 0) << 8) |
    ((bytes[at + 2] ?? 0) << 16) |
    ((bytes[at + 3] ?? 0) << 24)
  );
}

/** Eight tables of 256 entries. Table n is for a byte that is followed by n more bytes. */
const TABLES = buildTables();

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
