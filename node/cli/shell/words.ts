/** Splits a line of the shell into words, with zkCli's rules for quotes. */

/** A word with the quote it began with, which may still be open at the end of the line. */
export interface ShellWord {
  readonly text: string;
  readonly quote: string;
  readonly isOpen: boolean;
  /** Offset of the word, its quote included, and the offset at which the line goes on. */
  readonly at: number;
  readonly end: number;
}

/**
 * Words are separated by white space. Double or single quotes at the beginning of a word keep
 * everything up to the next one of the same kind together, the other kind included; there is no
 * escape. A quote inside a word is an ordinary character; what follows one that is never closed is
 * the last word.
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
    const isOpen = isQuoted && closing === -1;
    const end = isOpen ? line.length : isQuoted ? closing + 1 : at + wordLength(line, at);
    const text = isQuoted ? line.slice(at + 1, isOpen ? end : closing) : line.slice(at, end);
    yield { text, quote: isQuoted ? first : '', isOpen, at, end };
    at = end;
  }
}

/** The words of a whole line; a quote that is never closed is dropped. */
export function splitWords(line: string): string[] {
  const words: string[] = [];
  for (const { text, isOpen } of scanWords(line)) {
    if (isOpen) words.push(...splitWords(text));
    else words.push(text);
  }
  return words;
}

function wordLength(line: string, at: number): number {
  return /^\S+/.exec(line.slice(at))?.[0].length ?? 0;
}
