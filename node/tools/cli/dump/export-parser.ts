/** Reads the JSON that the web UI exports, with the line of each znode and of each error. */
import { fieldOf } from '../../../common/formats/json.ts';
import { errorMessage } from '../../../core/system-error.ts';
import { parseExported } from '../../../server/admin/web-ui/calls/values.ts';
import { WEB_UI_LIMITS } from '../../../server/admin/web-ui/limits.ts';
import { HttpError } from '../../../server/http/http-error.ts';
import { countLineBreaks, type Entry, LineError } from './dump-parser.ts';

/** Allows for an export that a formatter has indented. */
const CHARS_MAX = 2 * WEB_UI_LIMITS.subtreeBytesMax;

/** Throws LineError. */
export function* parseExport(text: string, root: string): Generator<Entry> {
  if (text.length > CHARS_MAX)
    throw new LineError(1, `the JSON has over ${CHARS_MAX} characters; split it, or use a dump`);
  const znodes = fieldOf(parseJson(text), 'znodes');
  if (!Array.isArray(znodes))
    throw new LineError(1, 'the JSON has no list "znodes"; give a dump, or a web UI export');
  // No string can contain this, because its quotes would be escaped.
  const keys = text.matchAll(/"path"\s*:/g);
  let [offset, line] = [0, 1];
  for (const [index, value] of znodes.entries()) {
    const next = keys.next().value?.index ?? offset;
    [offset, line] = [next, line + countLineBreaks(text.slice(offset, next))];
    try {
      yield { ...parseExported(value, `znodes[${index}]`, root), line };
    } catch (error) {
      throw error instanceof HttpError ? new LineError(line, error.message) : error;
    }
  }
}

function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    // Not every message has a position, so this finds the longest start that is only incomplete.
    let [valid, invalid] = [0, text.trimEnd().length + 1];
    while (invalid - valid > 1) {
      const middle = (valid + invalid) >> 1;
      if (isStartOfJson(text.slice(0, middle))) valid = middle;
      else invalid = middle;
    }
    const line = 1 + countLineBreaks(text.slice(0, valid));
    throw new LineError(line, 'invalid JSON; check the quotes, commas and brackets up to here');
  }
}

function isStartOfJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch (error) {
    const message = errorMessage(error);
    return message.startsWith('Unexpected end') || message.includes(`position ${text.length}`);
  }
}
