/**
 * Spelling suggestions for "did you mean". Only misspellings match, because the nearest choice by
 * edit distance is often the opposite: `--forget` for `--force`, or `max` for `min`.
 */

const ARTICLES = ['a', 'an', 'the'];
/** Parts that users often omit from a key, an option or the name of a lab guarantee. */
const OPTIONAL = [/^picket/, /acknowledged/, /(?:ms|file|name)$/];
const LENGTH_MAX = 200;

/** The choice that `text` misspells. Undefined unless there is exactly one. */
export function suggestSpelling(text: string, choices: readonly string[]): string | undefined {
  if (text.length > LENGTH_MAX) return undefined;
  const typed = splitIntoWords(text);
  const letters = typed.join('');
  if (letters === '') return undefined;
  const matchers: ((words: readonly string[]) => boolean)[] = [
    (words) => words.join('') === letters,
    (words) => OPTIONAL.some((part) => words.join('').replace(part, '') === letters),
    (words) => hasOneTypo(letters, words),
    (words) =>
      words.length === typed.length &&
      typed.every((word, i) => word === words[i] || isTypo(word, words[i] ?? '')),
  ];
  for (const matches of matchers) {
    const candidates = new Set(choices.filter((choice) => matches(splitIntoWords(choice))));
    if (candidates.size > 0) return candidates.size === 1 ? [...candidates][0] : undefined;
  }
  return undefined;
}

/**
 * Whether one letter is missing, extra, wrong or transposed. Numbers and units (`Mb`, `Gb`) are
 * never typos, and a different first letter usually means a different word.
 */
export function isTypo(typed: string, word: string): boolean {
  if (typed === word || Math.min(typed.length, word.length) < 3) return false;
  if (/\d/.test(typed + word)) return false;
  let at = 0;
  while (typed[at] === word[at]) at += 1;
  const [rest, expected] = [typed.slice(at), word.slice(at)];
  return (
    rest === expected.slice(1) ||
    rest.slice(1) === expected ||
    (at > 0 && rest.slice(1) === expected.slice(1)) ||
    rest === `${expected[1]}${expected[0]}${expected.slice(2)}`
  );
}

/** Compares the joined letters, because users also merge words or split them differently. */
function hasOneTypo(letters: string, words: readonly string[]): boolean {
  return words.some((word, i) => {
    const [before, after] = [words.slice(0, i).join(''), words.slice(i + 1).join('')];
    const typed = letters.slice(before.length, letters.length - after.length);
    return `${before}${typed}${after}` === letters && isTypo(typed, word);
  });
}

function splitIntoWords(text: string): string[] {
  const spaced = text.replace(/(?<=[a-z])(?=[A-Z])/g, ' ').toLowerCase();
  return (spaced.match(/-?\d[\d.]*|\p{L}+/gu) ?? []).filter((word) => !ARTICLES.includes(word));
}
