/**
 * Decides which kept snapshots to delete. Recent ones stay dense, and old ones become sparse. Ages
 * add up from one snapshot to the next, so that a jump of the clock does not count as time.
 */
const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;
/** Up to each age, the longest gap that thinning may open. */
const SPACING = [
  { ageMs: HOUR_MS, gapMs: HOUR_MS / 4 },
  // The whole of yesterday, also if it had 25 hours.
  { ageMs: 50 * HOUR_MS, gapMs: 2.9 * HOUR_MS },
  { ageMs: Number.POSITIVE_INFINITY, gapMs: 46 * HOUR_MS },
] as const;
/** So few are not worth thinning. */
const UNTHINNED_FILES = 12;
/** More than the spacing needs, apart from two files a day. Only a wrong clock reaches it. */
const FILES_MAX = 64;
/** A running server notices within this time that its newest file has expired. */
const EXPIRY_WINDOW_MS = 2 * HOUR_MS;

export interface KeptFile {
  readonly timeMs: number;
  readonly bytes: number;
}

export interface KeptLimits {
  readonly nowMs: number;
  readonly days: number;
  readonly bytesMax: number;
}

/** Returns the files to keep. Both lists are in zxid order. */
export function thin<File extends KeptFile>(files: readonly File[], limits: KeptLimits): File[] {
  const { days, bytesMax } = limits;
  const kept = withAges(files, limits).filter(
    ({ file, ageMs }) => ageMs < days * DAY_MS && file.bytes <= bytesMax,
  );
  for (;;) {
    const bytes = kept.reduce((sum, { file }) => sum + file.bytes, 0);
    const isExcessive = bytes > bytesMax || kept.length > FILES_MAX + 2 * days;
    const costs = kept.map((_, i) => costOfRemoving(kept[i - 1], kept[i], kept[i + 1], days));
    const cost = Math.min(...costs);
    if (!isExcessive && (cost > 1 || kept.length <= UNTHINNED_FILES))
      return kept.map(({ file }) => file);
    kept.splice(costs.indexOf(cost), 1);
  }
}

/** If so, `thin` cannot tell how much time has passed since the newest file, and counts none. */
export function hasClockJumped(newest: KeptFile, { nowMs, days }: KeptLimits): boolean {
  return stepMs(newest.timeMs, nowMs, days) === null;
}

interface Aged<File = KeptFile> {
  readonly file: File;
  readonly ageMs: number;
}

function withAges<File extends KeptFile>(
  files: readonly File[],
  { nowMs, days }: KeptLimits,
): Aged<File>[] {
  let sumMs = 0;
  return files
    .toReversed()
    .map((file, i, newestFirst) => {
      sumMs += stepMs(file.timeMs, newestFirst[i - 1]?.timeMs ?? nowMs, days) ?? 0;
      // The sum is too high if the clock was behind for a while.
      return { file, ageMs: Math.min(sumMs, stepMs(file.timeMs, nowMs, days) ?? sumMs) };
    })
    .reverse();
}

/** The resulting gap as a share of the longest allowed. The first and last files go last. */
function costOfRemoving(
  older: Aged | undefined,
  own: Aged | undefined,
  newer: Aged | undefined,
  days: number,
): number {
  if (!older || !own || !newer) return Number.POSITIVE_INFINITY;
  const before = stepMs(older.file.timeMs, own.file.timeMs, days);
  const after = stepMs(own.file.timeMs, newer.file.timeMs, days);
  // Without the files at a jump, the time beside it would no longer count.
  if (before === null || after === null) return Number.POSITIVE_INFINITY;
  const { gapMs } = SPACING.find(({ ageMs }) => newer.ageMs < ageMs) ?? SPACING[0];
  return (before + after) / gapMs;
}

/** Null for a jump. A step past the retention is one, or a wrong clock would expire everything. */
function stepMs(fromMs: number, toMs: number, days: number): number | null {
  const ms = toMs - fromMs;
  return ms < -HOUR_MS || ms > days * DAY_MS + EXPIRY_WINDOW_MS ? null : Math.max(0, ms);
}
