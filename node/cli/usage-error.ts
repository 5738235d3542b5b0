/** Filters misleading suggestions out of Commander's usage errors. */
import { likelyMeant } from '../config/spelling.ts';
import { printableLines } from '../core/printable.ts';

const GUESS = /(unknown (?:option|command) '(.*)')\n\(Did you mean (?:one of )?(.*)\?\)/;

/** Commander suggests by edit distance, so it would offer `--forget` for `--force`. */
export function usageError(text: string): string {
  const checked = text.replace(GUESS, (_all, error: string, typed: string, guesses: string) => {
    const meant = likelyMeant(typed.split('=')[0] ?? '', guesses.split(', '));
    return `${error}\n(${meant === undefined ? 'See --help.' : `Did you mean ${meant}?`})`;
  });
  return printableLines(checked);
}
