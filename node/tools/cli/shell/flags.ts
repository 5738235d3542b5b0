/**
 * Parses the flags of a shell command (`create -s -e path data`). Flags are single letters in any
 * position; they can be combined (`-se`) and can take a value (`-v 3` or `-v3`). A few are words
 * with a value (`-add x`). `--` terminates the flags, so that data can start with a dash.
 */
import { normalizePunctuation } from '../../../common/config/text-file.ts';
import { normalizeValue } from '../pasted-options.ts';
import { isSafeToRepeat, NOT_SHOWN } from '../usage-errors.ts';
import { CliError } from './cli-error.ts';

export interface Flags {
  has(letter: string): boolean;
  value(letter: string): string | undefined;
  /** A 32-bit signed integer, or undefined if the flag is absent. */
  int(letter: string): number | undefined;
  readonly operands: readonly string[];
}

/**
 * `letters` lists the command's flags; a letter followed by `:` takes a value. `names` lists the
 * multi-letter flags, which all take a value. A typographic dash also starts a flag, except in the
 * operand at `dataIndex`, which is user data. Throws CliError.
 */
export function parseFlags(
  letters: string,
  words: readonly string[],
  names: readonly string[] = [],
  dataIndex?: number,
): Flags {
  const values = new Map<string, string>();
  const operands: string[] = [];
  let flagsEnded = false;
  for (let index = 0; index < words.length; index += 1) {
    const rawWord = words[index] ?? '';
    const normalized = normalizePunctuation(rawWord);
    const isData = operands.length === dataIndex;
    const word = !isData && isFlag(normalized, letters, names) ? normalized : rawWord;
    if (flagsEnded || word === '-' || !word.startsWith('-')) {
      operands.push(rawWord);
    } else if (word === '--') {
      flagsEnded = true;
    } else if (names.includes(word.slice(1))) {
      index += 1;
      values.set(word.slice(1), requiredValue(word.slice(1), words[index]));
    } else if (parseFlagWord(letters, word, words[index + 1], values)) {
      index += 1;
    }
  }
  return {
    has: (letter) => values.has(letter),
    value: (letter) => values.get(letter),
    int: (letter) => parseInt32(letter, values.get(letter)),
    operands,
  };
}

function isFlag(word: string, letters: string, names: readonly string[]): boolean {
  return /^-\w/.test(word) && (letters.includes(word.charAt(1)) || names.includes(word.slice(1)));
}

/** Parses the flags in one word. Returns true if `next` was consumed as a value. */
function parseFlagWord(
  letters: string,
  word: string,
  next: string | undefined,
  values: Map<string, string>,
): boolean {
  for (let i = 1; i < word.length; i += 1) {
    const letter = word.charAt(i);
    const position = letter === ':' ? -1 : letters.indexOf(letter);
    if (position === -1) {
      const hidden = `${NOT_SHOWN}; put -- before data that starts with a dash`;
      throw new CliError(`Unrecognized option: ${isSafeToRepeat(word, []) ? word : hidden}`);
    }
    if (letters.charAt(position + 1) !== ':') {
      values.set(letter, '');
      continue;
    }
    const inlineValue = word.slice(i + 1);
    values.set(letter, requiredValue(letter, inlineValue === '' ? next : inlineValue));
    return inlineValue === '';
  }
  return false;
}

function requiredValue(name: string, value: string | undefined): string {
  if (value === undefined) throw new CliError(`Missing argument for option: ${name}`);
  return value;
}

function parseInt32(letter: string, rawWord: string | undefined): number | undefined {
  if (rawWord === undefined) return undefined;
  const text = normalizeValue(rawWord);
  const value = Number(text);
  if (!/^[+-]?\d+$/.test(text) || value !== (value | 0)) {
    // The text may be the rest of a secret that starts with this flag.
    throw new CliError(`-${letter} takes a 32-bit integer`);
  }
  return value;
}
