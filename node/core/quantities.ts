/** Counts and sizes as text for people. */

const SIZE_UNITS = ['kB', 'MB', 'GB', 'TB', 'PB'];

export function formatCount(count: number): string {
  // The first `toLocaleString` loads locale data, which costs time and memory.
  return count < 1000 ? String(count) : count.toLocaleString('en');
}

export function pluralize(count: number, singular: string, plural = `${singular}s`): string {
  return `${formatCount(count)} ${count === 1 ? singular : plural}`;
}

/** In decimal units, with two or three significant digits. */
export function formatBytes(bytes: number): string {
  let value = bytes;
  let unit = -1;
  while (value >= 999.5 && unit < SIZE_UNITS.length - 1) {
    value /= 1000;
    unit += 1;
  }
  if (unit < 0) return pluralize(Math.round(value), 'byte');
  return `${value >= 10 ? Math.round(value) : value.toFixed(1)} ${SIZE_UNITS[unit]}`;
}

/** For sizes that are compared with a limit, which the manual gives in MiB. */
export function formatBinaryBytes(bytes: number): string {
  if (bytes < 1024) return pluralize(bytes, 'byte');
  const kib = bytes / 1024;
  return kib < 1024 ? `${Math.ceil(kib)} KiB` : `${(kib / 1024).toFixed(1)} MiB`;
}
