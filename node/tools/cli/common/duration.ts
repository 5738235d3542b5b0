/** Durations on the command line: `30s`, `10m`, `2h`, `1d`, or seconds without a unit, as in flock. */
import { InvalidArgumentError, Option } from 'commander';

export const HOUR_MS = 3_600_000;
const UNIT_MS: Readonly<Record<string, number>> = { m: 60_000, h: HOUR_MS, d: 24 * HOUR_MS };

/** Parses to whole milliseconds. */
export function durationParser(minMs: number, maxMs: number): (text: string) => number {
  return (text) => {
    const [, count, unit = ''] = /^(\d+|\d*\.\d+)([smhd]?)$/.exec(text) ?? [];
    const ms = Number(count) * (UNIT_MS[unit] ?? 1000);
    if (ms >= minMs && ms <= maxMs) return Math.ceil(ms);
    const range = `from ${minMs / 1000}s to ${maxMs / HOUR_MS}h`;
    throw new InvalidArgumentError(`It must be a duration ${range}, such as 30s, 10m or 1h.`);
  };
}

/** An option whose default appears in the help as the user would write it. */
export function durationOption(
  flag: string,
  description: string,
  fallback: string,
  minMs: number,
  maxMs = 24 * HOUR_MS,
): Option {
  const parse = durationParser(minMs, maxMs);
  return new Option(`${flag} <time>`, description)
    .argParser(parse)
    .default(parse(fallback), fallback);
}
