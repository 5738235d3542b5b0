/**
 * HalfSipHash-1-3 of a znode's name and its parent's row. Clients choose the names, so a
 * predictable hash would let them put all their znodes into one bucket (hash flooding). Each
 * process has its own key; servers need not agree on it, because it affects only performance.
 */
export interface HashKey {
  readonly low: number;
  readonly high: number;
}

/** For tests, and for trees whose paths clients do not choose. */
export const DEFAULT_HASH_KEY: HashKey = { low: 0x03020100, high: 0x07060504 };

/** The hash of `units` from `start` to `end`, as a signed 32-bit integer. */
export function hashName(
  { low, high }: HashKey,
  parentRow: number,
  units: Uint16Array,
  start: number,
  end: number,
): number {
  let v0 = low;
  let v1 = high;
  let v2 = 0x6c796765 ^ low;
  let v3 = 0x74656462 ^ high;
  // Each input word takes one round. The words are the parent's row, the name (two UTF-16 code
  // units per word) and the name's length. Three finalization rounds follow.
  const words = 2 + ((end - start + 1) >> 1);
  for (let round = 0, at = start; round < words + 3; round += 1) {
    let word = 0;
    if (round === 0) word = parentRow;
    else if (at < end) {
      word = (units[at] ?? 0) | (at + 1 < end ? (units[at + 1] ?? 0) << 16 : 0);
      at += 2;
    } else if (round === words - 1) word = end - start;
    else if (round === words) v2 ^= 0xff;
    v3 ^= word;
    v0 = (v0 + v1) | 0;
    v1 = ((v1 << 5) | (v1 >>> 27)) ^ v0;
    v0 = (v0 << 16) | (v0 >>> 16);
    v2 = (v2 + v3) | 0;
    v3 = ((v3 << 8) | (v3 >>> 24)) ^ v2;
    v0 = (v0 + v3) | 0;
    v3 = ((v3 << 7) | (v3 >>> 25)) ^ v0;
    v2 = (v2 + v1) | 0;
    v1 = ((v1 << 13) | (v1 >>> 19)) ^ v2;
    v2 = (v2 << 16) | (v2 >>> 16);
    v0 ^= word;
  }
  return v1 ^ v3;
}
