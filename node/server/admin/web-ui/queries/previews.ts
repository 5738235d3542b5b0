/** Short excerpts of znode data for lists. The caller must have checked the READ permission. */
import type { Znode } from '../../../../core/tree/table/znode.ts';
import { decodeText, findText } from '../content.ts';
import { WEB_UI_LIMITS } from '../limits.ts';

const { previewCharsMax } = WEB_UI_LIMITS;
const UTF8_BYTES_MAX = 4;
/** Short enough that a match stays visible on a phone. */
const CHARS_BEFORE_MATCH = 16;

/** The start of the data; undefined if it is binary. */
export function previewStart({ dataView }: Znode): string | undefined {
  const data = dataView ?? new Uint8Array(0);
  const limit = UTF8_BYTES_MAX * (previewCharsMax + 1);
  let end = limit;
  while (end > limit - UTF8_BYTES_MAX && ((data[end] ?? 0) & 0xc0) === 0x80) end -= 1;
  const text = decodeText(data.subarray(0, end));
  return text === null ? undefined : excerpt(text, 0, previewCharsMax);
}

/** The data around the first occurrence of `pattern`. This decodes all of the data. */
export function previewMatch({ dataView }: Znode, pattern: string): string {
  const text = new TextDecoder().decode(dataView ?? undefined);
  const start = Math.max(0, findText(text, pattern) - CHARS_BEFORE_MATCH);
  const end = start + Math.max(previewCharsMax, pattern.length + 2 * CHARS_BEFORE_MATCH);
  return excerpt(text, start, end).replace(/[^\P{Cc}\t\n\r]|\ufffd/gu, '·');
}

function excerpt(text: string, start: number, end: number): string {
  // A cut can split a surrogate pair.
  const part = text.slice(start, end).replace(/\p{Cs}/gu, '');
  return `${start > 0 ? '…' : ''}${part}${end < text.length ? '…' : ''}`;
}
