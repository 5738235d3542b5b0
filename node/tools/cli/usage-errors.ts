/**
 * Rewrites Commander's errors. A word that it cannot place may be a secret, as in `picket set
 * /db/password -hunter2`, and the message may end up in a log. So a word is repeated only if it
 * looks like a mistake for one of Picket's own.
 */
import type { Command } from 'commander';
import { suggestSpelling } from '../../common/config/spelling.ts';
import { printableLines } from '../../core/printable.ts';

const UNKNOWN = /unknown (option|command) '(.*)'(?:\n\(Did you mean (?:one of )?([^\n]*)\?\))?/s;
export const NOT_SHOWN = 'not shown, as it may be a secret';

/** `words` are the arguments of `picket`. */
export function filterError(text: string, program: Command, words: readonly string[]): string {
  const explain = (_all: string, kind: string, word: string, suggestions = ''): string => {
    const [name = '', value] = word.split('=');
    const isCommand = kind === 'command' && isCommandLike(name);
    if (!isCommand && !isSafeToRepeat(name, namesOf(program))) {
      const index = words.lastIndexOf(word);
      const place = index === -1 ? '' : ` in argument ${index + 1}`;
      const data = kind === 'option' ? '. Put -- before data that starts with a dash' : '';
      return `unknown ${kind}${place} (${NOT_SHOWN})\n(See --help${data}.)`;
    }
    const error = `unknown ${kind} '${name}${value === undefined ? '' : '=…'}'`;
    if (suggestions === '') return error;
    // Drop misleading suggestions: by edit distance, Commander offers `--forget` for `--force`.
    const bestMatch = suggestSpelling(name, suggestions.split(', '));
    return `${error}\n(${bestMatch === undefined ? 'See --help.' : `Did you mean ${bestMatch}?`})`;
  };
  const filtered = text
    .replace(UNKNOWN, explain)
    // What follows a known letter in `-word` is taken for its value.
    .replace(/(option '-\w, [^']*' argument) '(.*)'(?= is invalid)/s, (all, start, value) =>
      words.some((it) => it === value || it.endsWith(`=${value}`)) ? all : start,
    );
  return printableLines(filtered);
}

export function isCommandLike(word: string): boolean {
  return /^[a-z][a-zA-Z-]{0,19}$/.test(word);
}

/** Two letters give nothing away. */
export function isSafeToRepeat(word: string, known: readonly string[]): boolean {
  const bare = (it: string): string => it.replace(/^-+/, '');
  const names = known.map(bare);
  const name = bare(word);
  return name.length <= 2 || names.includes(name) || suggestSpelling(name, names) !== undefined;
}

function namesOf(command: Command): string[] {
  const options = command.options.map((it) => it.name());
  return ['help', command.name(), ...options, ...command.commands.flatMap(namesOf)];
}
