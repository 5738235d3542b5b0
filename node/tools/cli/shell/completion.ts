/**
 * Tab completion: commands for the first word, options after a dash, znodes for a word that starts
 * with a slash (also inside quotes), and the keywords of some commands.
 */
import { printable } from '../../../core/printable.ts';
import { Shell } from './shell.ts';
import { scanWords } from './words.ts';

export interface CompletionSource {
  listChildren(path: string): Promise<string[]>;
}

interface LastWord {
  /** The word as typed, including its unclosed quote. */
  readonly raw: string;
  readonly quote: string;
  readonly text: string;
}

/** Keywords by command, or by command and preceding option. */
const KEYWORDS = new Map<string, readonly string[]>([
  ['printwatches', ['on', 'off']],
  ['addWatch -m', ['PERSISTENT', 'PERSISTENT_RECURSIVE']],
  ['addauth', ['digest']],
]);

/** Returns the candidates and the part of the line that they replace, as readline requires. */
export async function completeLine(
  source: CompletionSource,
  line: string,
): Promise<[string[], string]> {
  const word = findLastWord(line);
  const precedingText = line.slice(0, line.length - word.raw.length).trim();
  if (precedingText === '') return [completeWord(Shell.commandNames(), word.raw), word.raw];
  if (word.text.startsWith('/')) return [await completePath(source, word), word.raw];
  const [command = ''] = precedingText.split(/\s+/);
  if (word.raw.startsWith('-')) return [completeWord(Shell.optionsOf(command), word.raw), word.raw];
  const option = /\s(-\S+)$/.exec(precedingText)?.[1];
  const keywords =
    option === undefined ? KEYWORDS.get(precedingText) : KEYWORDS.get(`${command} ${option}`);
  return [completeWord(keywords ?? [], word.raw), word.raw];
}

function findLastWord(line: string): LastWord {
  let last: LastWord = { raw: '', quote: '', text: '' };
  for (const { text, quote, isUnclosed, at, end } of scanWords(line)) {
    // Do not complete a word that is terminated by a closing quote or by whitespace.
    const isClosed = quote !== '' && !isUnclosed;
    last = isClosed || end < line.length ? last : { raw: line.slice(at), quote, text };
  }
  return last;
}

/** Omits names with control characters, and names that the current quoting cannot express. */
async function completePath(source: CompletionSource, word: LastWord): Promise<string[]> {
  const { quote, text, raw } = word;
  const slash = text.lastIndexOf('/');
  const parent = slash === 0 ? '/' : text.slice(0, slash);
  const children = await source.listChildren(parent);
  const matches = children.filter(
    (name) => printable(name) === name && !(quote === '' ? /\s/.test(name) : name.includes(quote)),
  );
  const paths = matches.map((name) => `${quote}${text.slice(0, slash + 1)}${name}`);
  return filterByPrefix(paths, raw).sort();
}

/** Appends a space to a unique match. Not used for paths, where the user may type a child next. */
function completeWord(words: readonly string[], prefix: string): string[] {
  const matches = filterByPrefix(words, prefix);
  return matches.length === 1 ? matches.map((word) => `${word} `) : matches;
}

function filterByPrefix(words: readonly string[], prefix: string): string[] {
  return words.filter((word) => word.startsWith(prefix));
}
