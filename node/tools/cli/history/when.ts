/** Parses and prints moments: zxids, local times, and durations that mean "ago". */
import { InvalidArgumentError } from 'commander';
import type { Zxid } from '../../../core/zxid.ts';
import { HOUR_MS } from '../common/duration.ts';

export type When = { readonly zxid: Zxid } | { readonly timeMs: number };

const DAY_MS = 24 * HOUR_MS;
const UNIT_MS: Readonly<Record<string, number>> = {
  s: 1000,
  m: 60_000,
  h: HOUR_MS,
  d: DAY_MS,
  w: 7 * DAY_MS,
};
const DATE_TIME =
  /^(\d{4}-\d\d-\d\d)?(?:(?:^|(?<=.)[T ]+)(\d\d?:\d\d(?::\d\d(?:\.\d+)?)?) ?(Z|[+-]\d\d:?\d\d)?)?$/i;

export function parseWhen(input: string): When {
  const text = input.trim();
  if (/^0x[0-9a-f]+$/i.test(text) && Number.isSafeInteger(Number(text)))
    return { zxid: Number(text) };
  const timeMs = parseAgo(text) ?? parseDateTime(text);
  const isLocal = /:\d\d(\.\d+)?$/.test(text) && !/[+-]\d\d:\d\d$/.test(text);
  if (isLocal && timeMs > 0 && formatLocalTime(timeMs) === formatLocalTime(timeMs + HOUR_MS)) {
    const remedy = 'Add its offset, such as +02:00, or give a zxid.';
    throw new InvalidArgumentError(`Summer time ended then, so it occurred twice. ${remedy}`);
  }
  if (!Number.isNaN(new Date(timeMs).getTime())) return { timeMs };
  throw new InvalidArgumentError(
    "It must be a zxid such as 0x100000002, a time such as '2027-01-04 18:30' or 18:30, or a " +
      'duration in s, m, h, d or w, such as 10m or 1h30m.',
  );
}

/** In the local time zone, in a form that `parseWhen` accepts. */
export function formatLocalTime(timeMs: number): string {
  const local = new Date(timeMs - new Date(timeMs).getTimezoneOffset() * 60_000);
  if (Number.isNaN(local.getTime())) return 'an unknown time';
  return local.toISOString().replace('T', ' ').slice(0, -'.000Z'.length);
}

function parseAgo(text: string): number | undefined {
  if (!/^(\d+(\.\d+)?[smhdw])+$/.test(text)) return undefined;
  const parts = [...text.matchAll(/([\d.]+)(.)/g)];
  return parts.reduce(
    (ms, [, count, unit = '']) => ms - Number(count) * (UNIT_MS[unit] ?? 0),
    Date.now(),
  );
}

/** NaN if it is invalid. A time without a date is the last one that has passed. */
function parseDateTime(text: string): number {
  const [match, date, time = '00:00', zone = ''] = DATE_TIME.exec(text) ?? [];
  if (!match) return Number.NaN;
  // A printed time stands for its whole second, so that it includes the change that shows it.
  const fullTime = time.replace(/^\d:/, '0$&').replace(/:..:..$/, '$&.999');
  const on = (day: string): number => Date.parse(`${day}T${fullTime}${zone.toUpperCase()}`);
  // `Date.parse` would take February 30 for a day in March.
  if (date !== undefined) return new Date(date).toJSON()?.startsWith(date) ? on(date) : Number.NaN;
  const daysAgo = (days: number): number =>
    on(formatLocalTime(Date.now() - days * DAY_MS).slice(0, 10));
  return daysAgo(0) < Date.now() + 1000 ? daysAgo(0) : daysAgo(1);
}
