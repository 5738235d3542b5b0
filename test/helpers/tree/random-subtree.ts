/** Subtrees with the names and values that a text format, or an editor, is likely to damage. */
import type { Prng } from '../../../node/core/prng.ts';
import { validatePath } from '../../../node/core/tree/path.ts';
import type { Data } from '../../../node/core/tree/txn.ts';

const PIECES = [
  ...['007', 'no', 'null', '~', '1e3', 'a', 'data', 'ü', '語', '😀', '---', '...', '!!null', '<<'],
  ...[...' \t\n\r:#-?|>\'"\\{[]}&*!%@`,.=', '\r\n', '\n\n', ': ', ' #', '\n ', 'a\nb', '\n#'],
  ...[...'\0\x1b\x7f\x85\xa0\u200d\u2028\u202e\ufeff\ufffd\uffff\u{e0041}'],
];

/** How editors and shells save a text. */
export const SAVED_FORMS: Readonly<Record<string, (text: string) => Buffer>> = {
  unchanged: (text) => Buffer.from(text),
  trimmed: (text) => Buffer.from(text.replace(/[ \t]+$/gm, '').trimEnd()),
  'with blank lines at the end': (text) => Buffer.from(`${text}\n\n`),
  'by Notepad': (text) => Buffer.from(`\ufeff${text.replaceAll('\n', '\r\n')}`),
  'by PowerShell': (text) => Buffer.from(`\ufeff${text.replaceAll('\n', '\r\n')}`, 'utf16le'),
  'as UTF-16 BE': (text) => Buffer.from(`\ufeff${text}`, 'utf16le').swap16(),
};

/** By relative path, parents first. The root's is empty. */
export function randomSubtree(prng: Prng, count: number): Map<string, Data> {
  const text = (): string =>
    Array.from({ length: prng.below(6) }, () => prng.pick(PIECES)).join('');
  const value = (): Data => {
    const kind = prng.below(20);
    if (kind === 0) return null;
    return Buffer.from(kind === 1 ? prng.bytes(prng.below(40)) : Buffer.from(text()));
  };
  const znodes = new Map([['', value()]]);
  while (znodes.size < count) {
    const parent = prng.pick([...znodes.keys()]);
    const name = text().repeat(prng.below(100) === 0 ? 200 : 1);
    const path = parent === '' ? name : `${parent}/${name}`;
    if (path.length < 4000 && validatePath(`/${path}`, false) === null) znodes.set(path, value());
  }
  return znodes;
}
