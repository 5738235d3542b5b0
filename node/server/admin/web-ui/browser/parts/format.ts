/** Formats numbers, sizes and server messages for the web UI. */
import { printable } from '../../../../../core/printable.ts';

export function pluralize(count: number, singular: string, plural = `${singular}s`): string {
  // The first `toLocaleString` loads locale data, which would delay the first paint.
  const number = count < 1000 ? count : count.toLocaleString('en');
  return `${number} ${count === 1 ? singular : plural}`;
}

/** Abbreviates the UUID that Curator and kazoo put before a sequential name. */
export function shortenName(name: string): string {
  return name.replace(/((?:^|\/)(?:_c_)?[0-9a-f]{4})[0-9a-f-]{28,32}(?=[-_][^/]*\d{10}$)/, '$1…');
}

export function sizeText(bytes: number): string {
  if (bytes < 1000) return pluralize(bytes, 'byte');
  return bytes < 1e6 ? `${(bytes / 1e3).toFixed(1)} kB` : `${(bytes / 1e6).toFixed(1)} MB`;
}

export function toSentence(text: string): string {
  const punctuated = printable(/[.?:]$/.test(text) ? text : `${text}.`);
  return punctuated.replace(/^[a-z](?=[a-z]*[ ,])/, (letter) => letter.toUpperCase());
}
