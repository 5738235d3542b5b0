/** Parses durations in scenario sentences: `500ms`, `1.5 seconds`, `1s to 3s`. */
import { quote, ScenarioValueError } from './value-error.ts';

/** `plan.ts` picks a random duration from this range for each run. */
export interface TimeRange {
  readonly minMs: number;
  readonly maxMs: number;
}

const UNITS: readonly (readonly [RegExp, number])[] = [
  [/^(ms|milliseconds?)$/, 1],
  [/^(s|secs?|seconds?)$/, 1000],
  [/^(m|mins?|minutes?)$/, 60_000],
  [/^(h|hours?)$/, 3_600_000],
  [/^(d|days?)$/, 86_400_000],
];

export function parseTime(text: string): number {
  const [, count = '', unit = ''] = /^(\d{1,6}(?:\.\d+)?) ?([a-z]+)$/.exec(text) ?? [];
  const [, unitMs] = UNITS.find(([name]) => name.test(unit)) ?? [];
  if (unitMs !== undefined) return Math.round(Number(count) * unitMs);
  throw new ScenarioValueError(
    `${quote(text)} is not a duration; use number and unit, like 500ms, 1.5s or 2m`,
  );
}

export function parseTimeRange(text: string): TimeRange {
  const [, from = text, to = from] = /^(.+?) to (.+)$/.exec(text) ?? [];
  const [minMs, maxMs] = [parseTime(from), parseTime(to)];
  if (minMs > maxMs)
    throw new ScenarioValueError(`${quote(text)} is reversed; write "${to} to ${from}"`);
  return { minMs, maxMs };
}
