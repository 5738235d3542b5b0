/** Parses a duration on the command line: `30s`, `10m`, `2h`. */
import { InvalidArgumentError } from 'commander';

const UNITS: ReadonlyMap<string, number> = new Map([
  ['s', 1000],
  ['m', 60_000],
  ['h', 3_600_000],
]);

export function durationParser(minMs: number, maxMs: number): (text: string) => number {
  return (text) => {
    const [, count = '', unit = ''] = /^(\d{1,6})([smh])$/.exec(text) ?? [];
    const ms = Number(count) * (UNITS.get(unit) ?? Number.NaN);
    if (ms >= minMs && ms <= maxMs) return ms;
    const range = `from ${minMs / 1000}s to ${maxMs / 3_600_000}h`;
    throw new InvalidArgumentError(`It must be a duration ${range}, such as 30s, 10m or 2h.`);
  };
}
