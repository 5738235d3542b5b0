/** The types of Picket's own keys. Each function builds a row of the table in `picket-keys.ts`. */
import { Password } from '../password.ts';
import {
  type Bounds,
  decimalParser,
  integerParser,
  type Parser,
  parseBoolean,
} from './key-formats.ts';

/** How commands and reports treat a key. */
export type Trait =
  /** Lists the members and their votes. */
  | 'member'
  /** With reconfiguration, it may change while the server runs. */
  | 'reloaded'
  /** Should be the same on all servers, which report its value to any caller for comparison. */
  | 'compared'
  /** Describes one board, or is written separately, so a joining board does not take it over. */
  | 'local'
  /** A joining board takes the inviter's value only if it has none. */
  | 'defaultOnly'
  /** Servers on one machine each need their own value. */
  | 'perServer'
  | 'listenAddress'
  /** Names a file that the server must be able to read. */
  | 'file'
  /** Its line is checked for the usual mistakes in a path, such as `~`. */
  | 'path'
  /** Its value is never printed. */
  | 'secret'
  /** Names a file with a secret, which is compared instead of the name. */
  | 'secretFile'
  | 'clusterKeyFile'
  | 'superUser'
  /** Even a number may be a name or a password here. */
  | 'freeText'
  /** Protects the links between servers. */
  | 'linkProtection'
  /** Concerns logins, permissions or secrets, so a visitor without a login is not told of it. */
  | 'access'
  /** A bug report has its value, if that is a number or a keyword. */
  | 'shown'
  /** A lab scenario may set it, so it must not specify a file, a program, an address or a port. */
  | 'tunable'
  /** A warning about it names a risk. About any other key, it means that the value is not used. */
  | 'risky';

interface Options {
  /** In addition to those of the type. */
  readonly traits?: readonly Trait[];
  /** The key of an earlier row. While that is off, this key is neither validated nor used. */
  readonly needs?: string;
  readonly min?: number;
  /** The smallest value other than 0. */
  readonly positiveMin?: number;
  readonly max?: number;
  readonly unit?: string;
  /** A smaller positive number is accepted, but was probably meant in another unit. */
  readonly workingMin?: number;
}

/** A default may depend on the machine, and on the values of earlier rows. */
type Default<T> = T | ((memoryBytes: number, values: Readonly<Record<string, unknown>>) => T);

export interface KeyRow<T = unknown> extends Options {
  readonly fallback: Default<T>;
  readonly parse: Parser<T>;
  readonly choices?: readonly string[];
}

interface IntegerOptions {
  readonly unit?: 'milliseconds' | 'bytes' | 'days';
  /** The meaning of 0, such as `for no limit`. */
  readonly zero?: string;
  /** The disk block size, of which the value must be a multiple. */
  readonly block?: number;
}

export function integer(fallback: Default<number>, options: Options & Bounds & IntegerOptions) {
  const { unit, zero, positiveMin = 0, block } = options;
  const noun = block ? `a multiple of ${block}` : (unit ?? 'a whole number');
  const parse: Parser<number> = (text, reject) => {
    const value = integerParser(options, zero ? `${noun} (0 ${zero})` : noun)(text, reject);
    if (value && block && value % block) return reject(`must be ${noun}, the disk block size`);
    if (value && value < positiveMin)
      reject(`must be at least ${positiveMin} ${unit}, or 0 ${zero}`);
    return value;
  };
  return parsed(fallback, parse, options, unit ? ['shown', 'tunable'] : ['shown']);
}

/** Only a port that is closed by default may be 0. */
export function port(fallback: number, options?: Options) {
  const bounds = { min: fallback === 0 ? 0 : 1, max: 65_535 };
  const traits: Trait[] = ['shown', 'defaultOnly', 'perServer'];
  return parsed(fallback, integerParser(bounds, 'a port'), { ...options, ...bounds }, traits);
}

export function decimal<D extends number | undefined>(fallback: D, options: Options & Bounds) {
  const parse: Parser<number> = (...it) => decimalParser(options)(...it) ?? fallback ?? options.min;
  return parsed<number, D>(fallback, parse, options, ['shown']);
}

export function boolean(fallback: boolean, options?: Options) {
  return parsed<boolean, boolean>(fallback, parseBoolean, options, ['shown']);
}

interface ChoiceOptions extends Options {
  readonly isCaseSensitive?: true;
  /** Rewords the error message, which lists the choices. */
  readonly explain?: (message: string, word: string) => string;
}

export function choice<const C extends string, D extends C | undefined>(
  fallback: D,
  choices: readonly C[],
  options: ChoiceOptions = {},
): KeyRow<C | D> {
  const parse: Parser<C> = (text, reject) => {
    const word = options.isCaseSensitive ? text : text.toLowerCase();
    const message = `must be ${choices.slice(0, -1).join(', ')} or ${choices.at(-1)}`;
    return choices.find((it) => it === word) ?? reject(options.explain?.(message, word) ?? message);
  };
  return { ...parsed<C, D>(fallback, parse, options, ['shown']), choices };
}

export function text(options?: Options) {
  return parsed(undefined, String, options);
}

export function file(options?: Options) {
  return parsed(undefined, String, options, ['file', 'path', 'defaultOnly']);
}

export function password(options?: Options) {
  return parsed(undefined, (it) => new Password(it), options, ['secret', 'freeText', 'access']);
}

/** A key with a parser of its own. */
export function parsed<T, D extends T | undefined>(
  fallback: Default<D>,
  parse: Parser<T>,
  options: Options = {},
  typeTraits: readonly Trait[] = [],
): KeyRow<T | D> {
  return { ...options, fallback, parse, traits: [...typeTraits, ...(options.traits ?? [])] };
}
