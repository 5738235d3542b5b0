/** Formats numbers, sizes and server messages for the web UI. */
import { printable } from '../../../../../core/printable.ts';

/** Abbreviates the UUID that Curator and kazoo put before a sequential name. */
export function shortenName(name: string): string {
  return name.replace(/((?:^|\/)(?:_c_)?[0-9a-f]{4})[0-9a-f-]{28,32}(?=[-_][^/]*\d{10}$)/, '$1…');
}

export function toSentence(text: string): string {
  const punctuated = printable(/[.?:]$/.test(text) ? text : `${text}.`);
  return punctuated.replace(/^[a-z](?=[a-z]*[ ,])/, (letter) => letter.toUpperCase());
}
