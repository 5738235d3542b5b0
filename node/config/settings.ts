/**
 * Typed reading of one file's keys. A value that cannot be used is put on the list of problems and
 * the default stands in for it, so that reading goes on and every problem is found in one run.
 */

import { type ConfigProblem, formatProblem } from './config-error.ts';
import { canonicalKey, findKnownKey } from './keys/known-keys.ts';
import { nearMiss, placeholderRemark, windowsPathIn } from './near-misses.ts';
import { type Property, parseProperties } from './properties.ts';
import { plainPunctuation } from './written-text.ts';

const SECRETS = new Set(['DigestAuthenticationProvider.superDigest']);

/** Findings of one run of the reader, shared by the files it reads. */
export class Findings {
  readonly #warnings: ConfigProblem[] = [];
  readonly #problems: ConfigProblem[] = [];

  get warnings(): string[] {
    return inOrder(this.#warnings).map(formatProblem);
  }

  get problems(): ConfigProblem[] {
    return inOrder(this.#problems);
  }

  add(kind: 'problem' | 'warning', finding: ConfigProblem): void {
    (kind === 'problem' ? this.#problems : this.#warnings).push(finding);
  }
}

/** By line, each once; what is missing from the file comes last. */
function inOrder(findings: readonly ConfigProblem[]): ConfigProblem[] {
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
  /** Keys whose near miss has been named. */
  readonly #explained = new Set<string>();
  readonly #refused = new Set<string>();

  constructor(file: string, text: string, findings: Findings) {
    this.file = file;
    this.#findings = findings;
    const { entries, problems } = parseProperties(text.replace(/^\ufeff/, ''));
    for (const { key, line, rawValue, message } of problems) {
      const why = windowsPathIn(key, rawValue) ?? message;
      this.#refused.add(key);
      findings.add('problem', { file, line, key, value: undefined, message: why });
    }
    for (const entry of entries) {
      const key = canonicalKey(plainPunctuation(entry.key));
      const earlier = this.#entries.get(key);
      // ZooKeeper puts its prefix before every key of the file, so it finds only the earlier key.
      if (earlier?.key === key && entry.key !== key) {
        this.warn(key, `counts; ${entry.key} on line ${entry.line} has no effect beside it`);
        continue;
      }
      this.#entries.set(key, entry);
      if (earlier !== undefined && earlier.value !== entry.value && findKnownKey(key)) {
        this.warn(key, `set before, on line ${earlier.line}; this line counts, as in ZooKeeper`);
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

  /** Decimal, or hexadecimal with 0x as Java's system properties allow. */
  integer(key: string, { fallback, min, max }: IntegerRange, what = 'a whole number'): number {
    const text = this.text(key);
    if (text === undefined) return fallback;
    const value = parseInteger(text);
    if (Number.isSafeInteger(value) && value >= min && value <= max) return value;
    this.problem(key, mustBe(what, min, max));
    return fallback;
  }

  /**
   * For keys that ZooKeeper reads with Integer.getInteger. It starts whatever they say, so a value
   * that cannot be used is a warning here.
   */
  lenientInteger(
    key: string,
    { fallback, min, max }: IntegerRange,
    what = 'a whole number',
  ): number {
    const text = this.text(key);
    if (text === undefined) return fallback;
    const value = parseInteger(text);
    if (value >= min && value <= max) return value;
    const used = value > max ? max : fallback;
    const why = this.explain(key) ?? mustBe(what, min, max) + placeholderRemark(text);
    this.warn(key, `${why}; ${used} is used`);
    return used;
  }

  /** A number with or without a fraction. */
  decimal(key: string, { fallback, min, max }: IntegerRange): number {
    const text = this.text(key);
    if (text === undefined) return fallback;
    const plain = plainPunctuation(text);
    const value = /^[+-]?(\d+\.?\d*|\.\d+)$/.test(plain) ? Number(plain) : Number.NaN;
    if (value >= min && value <= max) return value;
    const point = /^\d+,\d+$/.test(text) ? ', with a point before its fraction' : '';
    this.problem(key, `must be a number from ${min} to ${max}${point}`);
    return fallback;
  }

  /** true or false; ZooKeeper has yes and no for some keys, so all four are taken. */
  boolean(key: string, fallback: boolean): boolean {
    const text = this.text(key)?.toLowerCase();
    if (text === undefined) return fallback;
    if (text === 'true' || text === 'yes') return true;
    if (text === 'false' || text === 'no') return false;
    this.problem(key, 'must be true or false (or yes or no)');
    return fallback;
  }

  /**
   * For keys that ZooKeeper reads with Boolean.parseBoolean: only `true`, in any case, is true. A
   * `yes` counts as true where that is the default anyway.
   */
  flag(key: string, fallback: boolean): boolean {
    const text = this.text(key)?.toLowerCase();
    if (text === undefined) return fallback;
    if (text === 'true' || (text === 'yes' && fallback)) return true;
    if (text !== 'false' && text !== 'no') {
      this.warn(key, `is taken for false, as in ZooKeeper: only true is true here`);
    }
    return false;
  }

  /**
   * For keys that ZooKeeper compares with one word: whether the value is exactly `word`. Any other
   * value has no effect, and causes a warning unless it is one of `silent`; `result` is the end of
   * that warning.
   */
  isExactly(key: string, word: string, silent: readonly string[], result: string): boolean {
    const text = this.text(key);
    if (text === undefined || text === word) return text === word;
    if (!silent.includes(text)) {
      this.warn(key, `${text} has no effect: only ${word} has, so ${result}`);
    }
    return false;
  }

  /** The near miss in the key's line, if there is one. The caller has to report it. */
  explain(key: string): string | undefined {
    const entry = this.#entries.get(key);
    this.#explained.add(key);
    return entry === undefined || SECRETS.has(key) ? undefined : nearMiss(entry);
  }

  /** Warns of a near miss in a value that could be used all the same. */
  warnOfNearMiss(key: string): void {
    const why = this.#explained.has(key) ? undefined : this.explain(key);
    if (why !== undefined) this.warn(key, why);
  }

  /**
   * A key that is set to something unusable, or (without an entry) is missing. A near miss in its
   * line is the cause, and is named in place of `message`.
   */
  problem(key: string, message: string): void {
    const value = SECRETS.has(key) ? undefined : this.text(key);
    const why = this.explain(key) ?? `${message}${placeholderRemark(value ?? '')}`;
    this.#refused.add(key);
    this.#findings.add('problem', { ...this.#finding(key, why), value });
  }

  /** The same where the value holds a secret, of which no part may be shown. */
  problemWithoutValue(key: string, message: string): void {
    this.#explained.add(key);
    this.problemBehind(key, message);
  }

  /** The value is good, but the file, directory or port that it names is not. */
  problemBehind(key: string, message: string): void {
    this.#findings.add('problem', this.#finding(key, message));
  }

  /** Whether the value of the key cannot be used. What only follows from that need not be said. */
  isRefused(key: string): boolean {
    return this.#refused.has(key);
  }

  warn(key: string, message: string): void {
    this.#findings.add('warning', this.#finding(key, message));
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

function mustBe(what: string, min: number, max: number): string {
  return min < -max ? `must be ${what} up to ${max}` : `must be ${what} from ${min} to ${max}`;
}

function parseInteger(text: string): number {
  const plain = plainPunctuation(text);
  return /^([+-]?\d+|0[xX][0-9a-fA-F]+)$/.test(plain) ? Number(plain) : Number.NaN;
}
