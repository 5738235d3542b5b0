/**
 * Typed access to the keys of one file. An invalid value is recorded as a problem and replaced by
 * the default, so that a single run finds every problem.
 */

import { type ConfigProblem, formatProblem, type ProblemId } from './config-error.ts';
import {
  decimalParser,
  integerParser,
  type Parser,
  parseBoolean,
  parseInteger,
  rangeMessage,
} from './keys/key-formats.ts';
import { hasTrait } from './keys/key-traits.ts';
import { canonicalKey, findKnownKey } from './keys/known-keys.ts';
import {
  detectNearMiss,
  detectWindowsPath,
  placeholderHint,
  QUOTES_REASON,
} from './near-misses.ts';
import { type Property, parseProperties } from './properties.ts';
import { normalizePunctuation } from './text-file.ts';

/** The problems and warnings of one load, across all of its files. */
export class Findings {
  readonly #warnings: ConfigProblem[] = [];
  readonly #problems: ConfigProblem[] = [];

  get warnings(): string[] {
    return this.warningDetails.map(formatProblem);
  }

  get warningDetails(): ConfigProblem[] {
    return sortFindings(this.#warnings);
  }

  get problems(): ConfigProblem[] {
    return sortFindings(this.#problems);
  }

  add(kind: 'problem' | 'warning', finding: ConfigProblem): void {
    (kind === 'problem' ? this.#problems : this.#warnings).push(finding);
  }
}

/** Deduplicates and sorts by line. Findings about missing keys come last. */
function sortFindings(findings: readonly ConfigProblem[]): ConfigProblem[] {
  const line = (finding: ConfigProblem): number => finding.line ?? Number.MAX_SAFE_INTEGER;
  const distinct = new Map(findings.map((finding) => [formatProblem(finding), finding]));
  return [...distinct.values()].sort((a, b) => line(a) - line(b));
}

export interface IntegerRange {
  readonly fallback: number;
  readonly min: number;
  readonly max: number;
}

export class Settings {
  readonly file: string;
  readonly #findings: Findings;
  readonly #entries = new Map<string, Property>();
  /** Keys whose near miss (a likely mistake, see near-misses.ts) has already been reported. */
  readonly #explainedKeys = new Set<string>();
  readonly #invalidKeys = new Set<string>();

  constructor(file: string, text: string, findings: Findings) {
    this.file = file;
    this.#findings = findings;
    const { entries, problems } = parseProperties(text.replace(/^\ufeff/, ''));
    for (const { key, line, rawValue, message } of problems) {
      const reason = detectWindowsPath(key, rawValue) ?? message;
      this.#invalidKeys.add(key);
      findings.add('problem', { file, line, key, value: undefined, message: reason });
    }
    for (const entry of entries) {
      const key = canonicalKey(normalizePunctuation(entry.key));
      const previous = this.#entries.get(key);
      // If the file sets both `X` and `zookeeper.X`, `X` wins, because ZooKeeper reads only `X`.
      if (previous?.key === key && entry.key !== key) {
        this.warn(key, `takes precedence; ${entry.key} on line ${entry.line} has no effect`);
        continue;
      }
      this.#entries.set(key, entry);
      if (previous !== undefined && previous.value !== entry.value && findKnownKey(key)) {
        this.warn(key, `already set on line ${previous.line}; the last line wins, as in ZooKeeper`);
      }
    }
  }

  /** Keys in canonical form with their entries, in file order. */
  entries(): Iterable<[string, Property]> {
    return this.#entries.entries();
  }

  get(key: string): Property | undefined {
    return this.#entries.get(key);
  }

  text(key: string): string | undefined {
    return this.#entries.get(key)?.value;
  }

  /** Undefined if the key is not set, or if the parser has no value for it. */
  parse<T>(key: string, parser: Parser<T>): T | undefined {
    const text = this.text(key);
    if (text === undefined) return undefined;
    return parser(text, (message, options) => {
      if (options?.hasSecret) this.problemWithoutValue(key, message);
      else this.problem(key, message);
    });
  }

  integer(key: string, range: IntegerRange, description = 'a whole number'): number {
    return this.parse(key, integerParser(range, description)) ?? range.fallback;
  }

  /**
   * Like `integer`, but an invalid value is only a warning. For keys that ZooKeeper reads with
   * `Integer.getInteger`, which tolerates any value.
   */
  lenientInteger(
    key: string,
    { fallback, min, max }: IntegerRange,
    description = 'a whole number',
  ): number {
    const text = this.text(key);
    if (text === undefined) return fallback;
    const value = parseInteger(text);
    if (value >= min && value <= max) return value;
    const effective = value > max ? max : fallback;
    const reason = this.explain(key) ?? rangeMessage(description, min, max) + placeholderHint(text);
    this.warn(key, `${reason}; ${effective} is used`);
    return effective;
  }

  decimal(key: string, range: IntegerRange): number {
    return this.parse(key, decimalParser(range)) ?? range.fallback;
  }

  boolean(key: string, fallback: boolean): boolean {
    return this.parse(key, parseBoolean) ?? fallback;
  }

  /**
   * For keys that ZooKeeper reads with Boolean.parseBoolean: only `true` (case-insensitive) is
   * true. As an exception, Picket also reads `yes` as true if the default is true.
   */
  flag(key: string, fallback: boolean): boolean {
    const text = this.text(key)?.toLowerCase();
    if (text === undefined) return fallback;
    if (text === 'true' || (text === 'yes' && fallback)) return true;
    if (text !== 'false' && text !== 'no') {
      this.warnIgnored(key, 'is treated as false, as in ZooKeeper: only the value true enables it');
    }
    return false;
  }

  /**
   * For keys that ZooKeeper compares with a single word. Returns whether the value is exactly
   * `word`. Any other value has no effect and, unless it is in `ignoredValues`, causes a warning
   * that ends with `result`.
   */
  isExactly(key: string, word: string, ignoredValues: readonly string[], result: string): boolean {
    const text = this.text(key);
    if (text === undefined || text === word) return text === word;
    if (!ignoredValues.includes(text)) {
      this.warnIgnored(key, `${text} has no effect: only ${word} is recognized, so ${result}`);
    }
    return false;
  }

  /** Describes the near miss (see near-misses.ts) in the key's line, for the caller to report. */
  explain(key: string): string | undefined {
    const entry = this.#entries.get(key);
    this.#explainedKeys.add(key);
    return entry === undefined || hasTrait(key, 'secret') ? undefined : detectNearMiss(entry);
  }

  /** Warns about a near miss in an otherwise valid value. No change may introduce quotes. */
  warnAboutNearMiss(key: string): void {
    const reason = this.#explainedKeys.has(key) ? undefined : this.explain(key);
    if (reason === QUOTES_REASON) this.warnIgnored(key, reason);
    else if (reason !== undefined) this.warn(key, reason);
  }

  /** Records an invalid or missing key. A near miss in its line replaces `message`. */
  problem(key: string, message: string): void {
    const value = hasTrait(key, 'secret') ? undefined : this.text(key);
    const reason = this.explain(key) ?? `${message}${placeholderHint(value ?? '')}`;
    this.#invalidKeys.add(key);
    this.#findings.add('problem', { ...this.#finding(key, reason), value });
  }

  /** Like `problem`, but never prints the value, which contains a secret. */
  problemWithoutValue(key: string, message: string): void {
    this.#explainedKeys.add(key);
    this.problemWithTarget(key, message);
  }

  /** Records a problem with the file, directory or port that a valid value refers to. */
  problemWithTarget(key: string, message: string): void {
    this.#findings.add('problem', this.#finding(key, message));
  }

  /** Whether the key's value is invalid. Callers use this to suppress follow-up errors. */
  isInvalid(key: string): boolean {
    return this.#invalidKeys.has(key);
  }

  warn(key: string, message: string, id?: ProblemId): void {
    this.#findings.add('warning', { ...this.#finding(key, message), id });
  }

  /** Warns that the value is not used, so that a change to it is refused even for a risky key. */
  warnIgnored(key: string, message: string): void {
    this.#findings.add('warning', { ...this.#finding(key, message), isIgnored: true });
  }

  #finding(key: string, message: string): ConfigProblem {
    const entry = this.#entries.get(key);
    return {
      file: this.file,
      line: entry?.line,
      key: entry?.key ?? key,
      value: undefined,
      message,
    };
  }
}

/** The canonical form of a key as a user has written it. */
export function keyOf(written: string): string {
  return canonicalKey(normalizePunctuation(written).trim());
}
