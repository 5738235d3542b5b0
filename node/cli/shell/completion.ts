/**
 * The completions of the Tab key: commands for the first word, their options behind a dash, znodes
 * for a word with a slash, also inside quotes, and the few fixed words of some commands.
 */
import { printable } from '../../core/printable.ts';
import { Shell } from './shell.ts';
import { scanWords } from './words.ts';

/** The part of the shell that completion needs. */
export interface CompletionSource {
  childrenOf(path: string): Promise<string[]>;
}

interface LastWord {
  /** As typed, with the quote that is still open. */
  readonly raw: string;
  readonly quote: string;
  readonly text: string;
}

/** Fixed words by command, or by command and the option before the word. */
const WORDS = new Map<string, readonly string[]>([
  ['printwatches', ['on', 'off']],
  ['addWatch -m', ['PERSISTENT', 'PERSISTENT_RECURSIVE']],
  ['addauth', ['digest']],
]);

/** The candidates, and the part of the line that they replace: readline's contract. */
export async function completeLine(
  source: CompletionSource,
  line: string,
): Promise<[string[], string]> {
  const word = lastWord(line);
  const before = line.slice(0, line.length - word.raw.length).trim();
  if (before === '') return [wholeWords(Shell.commandNames(), word.raw), word.raw];
  if (word.text.startsWith('/')) return [await completePath(source, word), word.raw];
  const [command = ''] = before.split(/\s+/);
  if (word.raw.startsWith('-')) return [wholeWords(Shell.optionsOf(command), word.raw), word.raw];
  const option = /\s(-\S+)$/.exec(before)?.[1];
  const known = option === undefined ? WORDS.get(before) : WORDS.get(`${command} ${option}`);
  return [wholeWords(known ?? [], word.raw), word.raw];
}

function lastWord(line: string): LastWord {
  let last: LastWord = { raw: '', quote: '', text: '' };
  for (const { text, quote, isOpen, at, end } of scanWords(line)) {
    // A word that has ended, by its closing quote or by white space, is not completed.
    const isOver = quote !== '' && !isOpen;
    last = isOver || end < line.length ? last : { raw: line.slice(at), quote, text };
  }
  return last;
}

/** Leaves out names that need a quote where none is open, and those that command a terminal. */
async function completePath(source: CompletionSource, word: LastWord): Promise<string[]> {
  const { quote, text, raw } = word;
  const slash = text.lastIndexOf('/');
  const parent = slash === 0 ? '/' : text.slice(0, slash);
  const children = await source.childrenOf(parent);
  const fitting = children.filter(
    (name) => printable(name) === name && !(quote === '' ? /\s/.test(name) : name.includes(quote)),
  );
  return startingWith(
    fitting.map((name) => `${quote}${text.slice(0, slash + 1)}${name}`),
    raw,
  ).sort();
}

/** When only one word fits, a space ends it. A path may go on. */
function wholeWords(words: readonly string[], prefix: string): string[] {
  const fitting = startingWith(words, prefix);
  return fitting.length === 1 ? fitting.map((word) => `${word} `) : fitting;
}

function startingWith(words: readonly string[], prefix: string): string[] {
  return words.filter((word) => word.startsWith(prefix));
}
