/**
 * Works out the variables that shell scripts set, without running them. It also reads the
 * environment files of systemd, in which a value may contain spaces without quotes.
 */

/** Stands for a variable that the scripts do not set, or set differently in two branches. */
export const UNSET = '\ue000';
/** Stands for the output of a command. */
export const COMPUTED = '\ue001';

export interface Assignment {
  readonly name: string;
  readonly file: string;
  readonly line: number;
  /** As written, with quotes and continuation lines. */
  readonly text: string;
}

/** Stops a script that doubles a value on every line. */
const VALUE_CHARS_MAX = 65_536;
const GAP = /(?:[ \t]|\\\n)*(?:#.*)?/y;
const OPERATOR = /&&|\|\||[\n;&|()]/y;
const WORD_END = /[ \t\n;&|()]/;
const BRANCH_DEPTHS = new Map(Object.entries({ if: 1, case: 1, fi: -1, esac: -1 }));
const PREFIX_WORD = /^(then|else|do|\{|export|readonly|declare|typeset|local|-[a-z]+)$/;

export class ShellVariables {
  readonly values: Map<string, string>;
  readonly assignments: Assignment[] = [];
  readonly #include: (file: string) => void;

  /** `include` is called for each file that a script sources. */
  constructor(values: Readonly<Record<string, string>>, include: (file: string) => void) {
    this.values = new Map(Object.entries(values));
    this.#include = include;
  }

  /** Returns the line of the first word with a quote that is never closed, if any. */
  read(file: string, text: string): number | undefined {
    const scanner = new Scanner(text, this.values);
    let depth = 0;
    let isGuarded = false;
    let command: string | undefined;
    let assigned: string | undefined;
    for (scanner.match(GAP); !scanner.isAtEnd; scanner.match(GAP)) {
      const operator = scanner.match(OPERATOR);
      if (operator !== undefined) {
        isGuarded = operator.length === 2;
        command = assigned = undefined;
        continue;
      }
      const { line, at } = scanner;
      const word = scanner.word();
      const [, name, plus, value = ''] = /^([A-Za-z_]\w*)(\+?)=(.*)$/s.exec(word) ?? [];
      if (command === '.' || command === 'source') this.#include(word);
      else if (command === 'unset' && depth === 0 && !isGuarded) this.values.set(word, '');
      else if (command === undefined) {
        const isContinued = assigned !== undefined && word.startsWith('-');
        if (isContinued) this.#assign(assigned ?? '', ` ${word}`, 'append');
        else if (name !== undefined) {
          this.#assign(name, value, plus ? 'append' : depth > 0 || isGuarded ? 'maybe' : 'set');
          assigned = name;
        } else if (!PREFIX_WORD.test(word)) {
          command = word;
          depth = Math.max(0, depth + (BRANCH_DEPTHS.get(word) ?? 0));
        }
        if (assigned !== undefined && command === undefined)
          this.assignments.push({ name: assigned, file, line, text: text.slice(at, scanner.at) });
      }
      if (scanner.isUnclosed) return line;
    }
    return undefined;
  }

  /** Conditions are not evaluated, so a conditional assignment keeps the earlier flags too. */
  #assign(name: string, value: string, kind: 'set' | 'append' | 'maybe'): void {
    const old = this.values.get(name) ?? '';
    let next = kind === 'append' ? old + value : value;
    if (kind === 'maybe' && old !== '' && !value.includes(old))
      next = /(^|\s)-[DX]/.test(`${old} ${value}`) ? `${old} ${value}` : UNSET;
    this.values.set(name, next.slice(0, VALUE_CHARS_MAX));
  }
}

/** Reads words, removing quotes and expanding variables. */
class Scanner {
  at = 0;
  line = 1;
  isUnclosed = false;
  readonly #text: string;
  readonly #values: Map<string, string>;

  constructor(text: string, values: Map<string, string>) {
    this.#text = text;
    this.#values = values;
  }

  get isAtEnd(): boolean {
    return this.at >= this.#text.length;
  }

  /** Consumes a match of the sticky pattern. */
  match(pattern: RegExp): string | undefined {
    pattern.lastIndex = this.at;
    const found = pattern.exec(this.#text)?.[0];
    this.at += found?.length ?? 0;
    for (const char of found ?? '') if (char === '\n') this.line += 1;
    return found;
  }

  /** The elements of an array are joined with spaces. */
  word(): string {
    const word = this.#until(WORD_END, false);
    if (!word.endsWith('=') || this.match(/\(/y) === undefined) return word;
    const elements = [];
    for (this.match(GAP); !this.isAtEnd && this.match(/\)/y) === undefined; this.match(GAP))
      if (this.match(OPERATOR) === undefined) elements.push(this.#until(WORD_END, false));
    return word + elements.join(' ');
  }

  #until(end: RegExp, isQuoted: boolean): string {
    let result = '';
    while (!this.isAtEnd && !end.test(this.#text.charAt(this.at))) {
      const part = this.#part(isQuoted);
      if (result.length < VALUE_CHARS_MAX) result += part;
    }
    return result;
  }

  #enclosed(end: RegExp, isQuoted: boolean): string {
    const result = this.#until(end, isQuoted);
    this.isUnclosed ||= this.match(/./y) === undefined;
    return result;
  }

  #part(isQuoted: boolean): string {
    const char = this.match(/./sy) ?? '';
    if (char === '\\') {
      const escaped = this.match(isQuoted ? /[$`"\\\n]/y : /./sy) ?? char;
      return escaped === '\n' ? '' : escaped;
    }
    if (char === '"') return this.#enclosed(/"/, true);
    if (char === '$') return this.#expansion(isQuoted);
    if (char !== '`' && (char !== "'" || isQuoted)) return char;
    const literal = this.match(char === '`' ? /[^`]*/y : /[^']*/y) ?? '';
    this.isUnclosed ||= this.match(/./y) === undefined;
    return char === '`' ? COMPUTED : literal;
  }

  #expansion(isQuoted: boolean): string {
    if (this.match(/\(/y) !== undefined) {
      for (let depth = 1; depth > 0 && !this.isAtEnd; ) {
        this.#until(/[()]/, false);
        depth += this.match(/[()]/y) === '(' ? 1 : -1;
      }
      return COMPUTED;
    }
    const isBraced = this.match(/\{/y) !== undefined;
    const name = this.match(/[A-Za-z_]\w*|[\d@*#?!$]/y);
    const value = this.#values.get(name ?? '');
    if (!isBraced) return name === undefined ? '$' : (value ?? UNSET);
    this.match(/\[[@*]\]/y);
    const operator = this.match(/:?[-=+?]/y) ?? '';
    const operand = this.#enclosed(/\}/, isQuoted);
    if (operator === '') return operand === '' ? (value ?? UNSET) : COMPUTED;
    const isSet = operator.startsWith(':') ? Boolean(value) : value !== undefined;
    if (operator.endsWith('+')) return isSet ? operand : '';
    if (isSet || operator.endsWith('?')) return value ?? UNSET;
    if (operator.endsWith('=')) this.#values.set(name ?? '', operand);
    return operand;
  }
}
