/** Splits a line of the shell into words, with zkCli's rules for quotes. */

/** A word and its opening quote, if any. `isUnclosed` means that the closing quote is missing. */
export interface ShellWord {
  readonly text: string;
  readonly quote: string;
  readonly isUnclosed: boolean;
  /** Start and end offsets of the word, including its quotes. */
  readonly at: number;
  readonly end: number;
}

/**
 * Words are separated by whitespace. A word that starts with a single or double quote extends to
 * the next quote of the same kind; there is no escape character. A quote inside a word is an
 * ordinary character. After an unclosed quote, the rest of the line is the last word.
 */
export function* scanWords(line: string): IterableIterator<ShellWord> {
  let at = 0;
  while (at < line.length) {
    const first = line.charAt(at);
    if (/\s/.test(first)) {
      at += 1;
      continue;
    }
    const isQuoted = first === '"' || first === "'";
    const closing = isQuoted ? line.indexOf(first, at + 1) : -1;
    const isUnclosed = isQuoted && closing === -1;
    const end = isUnclosed ? line.length : isQuoted ? closing + 1 : at + wordLength(line, at);
    const text = isQuoted ? line.slice(at + 1, isUnclosed ? end : closing) : line.slice(at, end);
    yield { text, quote: isQuoted ? first : '', isUnclosed, at, end };
    at = end;
  }
}

/** Splits a complete line into words. An unclosed quote is dropped. */
export function splitWords(line: string): string[] {
  const words: string[] = [];
  for (const { text, isUnclosed } of scanWords(line)) {
    if (isUnclosed) words.push(...splitWords(text));
    else words.push(text);
  }
  return words;
}

function wordLength(line: string, at: number): number {
  return /^\S+/.exec(line.slice(at))?.[0].length ?? 0;
}
