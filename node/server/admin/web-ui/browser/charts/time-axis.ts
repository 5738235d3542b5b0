/** The time axis that the charts and the timeline share. */

const RANGE_MS_MIN = 5000;
const STEPS_SECONDS = [2, 5, 10, 15, 30, 60, 120, 300, 600, 900];

/** The axis grows with the history, so that the first minutes after a start fill the width. */
export function visibleRange(firstMs: number, nowMs: number, rangeMs: number): [number, number] {
  return [nowMs - Math.min(rangeMs, Math.max(RANGE_MS_MIN, nowMs - firstMs)), nowMs];
}

/** About `count` round times. None is so close to an end that its label would be cut off. */
export function timeTicks(fromMs: number, toMs: number, count: number): number[] {
  const spanMs = toMs - fromMs;
  const stepMs = 1000 * (STEPS_SECONDS.find((it) => spanMs <= 1000 * it * count) ?? 1200);
  const marginMs = spanMs / (3 * count);
  const ticks = [];
  let ms = Math.ceil((fromMs + marginMs) / stepMs) * stepMs;
  for (; ms <= toMs - marginMs; ms += stepMs) ticks.push(ms);
  return ticks;
}

export function labelsNeedSeconds(ticks: readonly number[]): boolean {
  return ticks.some((ms) => ms % 60_000 !== 0);
}
