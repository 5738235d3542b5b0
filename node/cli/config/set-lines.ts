/** Changes values in the bytes of a zoo.cfg, and leaves its other lines and its encoding alone. */
import { parseProperties } from '../../config/properties.ts';
import { decodeText } from '../../config/text-file.ts';
import { escapePropertyValue } from '../../formats/property-value.ts';
import type { Values } from '../../management/board/local-board.ts';
import { keyOf } from './key-rules.ts';

/** A value takes the place of its key's last line, and the key's other lines are deleted. */
export function setLines(bytes: Buffer, values: Values): Buffer {
  const { text, encoding } = decodeText(bytes);
  const isWide = encoding === 'UTF-16';
  const newline = bytes.includes('\r') ? '\r\n' : '\n';
  // New lines are ASCII, and Latin-1 preserves all other bytes.
  const raw = isWide ? text.replaceAll('\n', newline) : bytes.toString('latin1');
  const mark = isWide ? '\ufeff' : (/^\xef\xbb\xbf/.exec(raw)?.[0] ?? '');
  const lines = raw.slice(isWide ? 0 : mark.length).match(/[^\r\n]*(\r\n?|\n)|[^\r\n]+/g) ?? [];
  const kept: string[] = [...lines];
  const { entries, problems } = parseProperties(text);
  const all = [...entries, ...problems.map((it) => ({ ...it, continuations: [] }))];
  const added: string[] = [];
  for (const [key, value] of Object.entries(values)) {
    const old = all.filter((it) => keyOf(it.key) === key);
    for (const { line, continuations } of old) kept.fill('', line - 1, line + continuations.length);
    if (value === null) continue;
    const written = `${key}=${escapePropertyValue(value)}${newline}`;
    const last = old.at(-1);
    if (last === undefined) added.push(written);
    else kept[last.line - 1] = written;
  }
  let result = kept.join('');
  if (added.length > 0) {
    if (/[^\r\n]$/.test(result)) result += newline;
    // A blank line ends a continuation.
    if (/\\(\r\n?|\n)$/.test(result)) result += newline;
  }
  const edited = Buffer.from(mark + result + added.join(''), isWide ? 'utf16le' : 'latin1');
  return isWide && (bytes[0] === 0xfe || bytes[0] === 0) ? edited.swap16() : edited;
}
