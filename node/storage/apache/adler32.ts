/** Adler-32 (RFC 1950), the checksum of ZooKeeper's files. Node's zlib does not expose it. */
const BASE = 65_521;
/** Maximum number of bytes to sum before a sum leaves V8's fast small-integer range. */
const CHUNK_BYTES = 3800;

/** Extends the checksum `initial` with `bytes`. The checksum of no bytes is 1. */
export function adler32(bytes: Uint8Array, initial = 1): number {
  let low = initial & 0xffff;
  let high = initial >>> 16;
  for (let offset = 0; offset < bytes.length; ) {
    const end = Math.min(offset + CHUNK_BYTES, bytes.length);
    for (; offset < end; offset += 1) {
      low += bytes[offset] ?? 0;
      high += low;
    }
    low %= BASE;
    high %= BASE;
  }
  return high * 0x10000 + low;
}
