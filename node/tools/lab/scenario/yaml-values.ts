/** Reads YAML values with their line numbers, and collects errors to report them together. */
import { isAlias, isMap, isNode, isScalar, isSeq, Lexer, LineCounter, parseDocument } from 'yaml';
import { normalizePunctuation } from '../../../common/config/text-file.ts';
import { quote, ScenarioValueError } from './value-error.ts';

const SENTENCE_CHARS_MAX = 200;

const COLON_REMEDY = 'check the indentation, and quote any text that contains ": "';
/** Indexed by the YAML parser's error code. */
const REMEDIES: Readonly<Record<string, string>> = {
  TAB_AS_INDENT: 'indent with spaces',
  BLOCK_AS_IMPLICIT_KEY: COLON_REMEDY,
  BAD_INDENT: 'indent all items of a list equally, and close every bracket',
  MULTIPLE_DOCS: 'put only one scenario in a file',
};

export interface YamlValue {
  readonly line: number;
  readonly node: unknown;
}

export class YamlValues {
  readonly problems: { readonly line: number; readonly text: string }[] = [];
  readonly warnings: typeof this.problems = [];
  readonly root: YamlValue;
  private readonly lines = new LineCounter();

  constructor(text: string) {
    // Text pasted from a web page may contain no-break spaces, long dashes or a code fence.
    const normalized = text
      .replace(/^[\p{Zs}\p{Pd}\p{Cf}]+|:\xa0/gmu, normalizePunctuation)
      .replace(/^```.*/gm, '');
    // The failsafe schema reads every scalar as a string, so a rack can be named `no` or `1e3`.
    const { contents, errors } = parseDocument(normalized, {
      schema: 'failsafe',
      lineCounter: this.lines,
      prettyErrors: false,
      uniqueKeys: false,
    });
    this.root = this.valueOf(contents, 1);
    // Later syntax errors are usually caused by the first.
    for (const { code, message, pos } of errors.slice(0, 1)) {
      const remedy = REMEDIES[code] ?? 'write "key: value" or "- item", and close every quote';
      const cause = message.replace(/;.*/s, '');
      this.problems.push({
        line: this.lines.linePos(pos[0]).line,
        text: `invalid YAML (${cause}); ${remedy}`,
      });
    }
  }

  /** Returns undefined if the value is absent or invalid. Records any `ScenarioValueError`. */
  read<T>(value: YamlValue | undefined, read: (value: YamlValue) => T): T | undefined {
    if (value === undefined) return undefined;
    try {
      if (isAlias(value.node))
        throw new ScenarioValueError(
          'quote text that starts with *; YAML aliases are not supported',
        );
      return read(value);
    } catch (error) {
      if (!(error instanceof ScenarioValueError)) throw error;
      this.addError(value, error.message);
      return undefined;
    }
  }

  addError({ line }: YamlValue, text: string): void {
    this.problems.push({ line, text });
  }

  /** Each value gets the line number of its key. `example` is a valid entry for error messages. */
  entries(
    value: YamlValue | undefined,
    example: string,
    keyOf = readSentence,
  ): Map<string, YamlValue> {
    const entries = new Map<string, YamlValue>();
    this.read(value, ({ node, line }) => {
      if (!isMap(node)) throw new ScenarioValueError(`write lines like "${example}" here`);
      for (const pair of node.items) {
        this.read(this.valueOf(pair.key, line), (key) => {
          const first = entries.get(keyOf(key));
          if (first !== undefined)
            throw new ScenarioValueError(
              `${quote(keyOf(key))} is already set on line ${first.line}; remove one entry`,
            );
          entries.set(keyOf(key), { line: key.line, node: pair.value });
        });
      }
    });
    return entries;
  }

  /** Reads each item. A single value counts as a list of one. */
  list<T>(value: YamlValue | undefined, read: (item: YamlValue) => T): T[] {
    if (value === undefined) return [];
    const items = (isSeq(value.node) ? value.node.items : [value.node]).map((node) =>
      this.valueOf(node, value.line),
    );
    if (items.length === 0) this.addError(value, 'the list is empty; add an item, or remove it');
    return items.map((item) => this.read(item, read)).filter((item) => item !== undefined);
  }

  private valueOf(node: unknown, fallbackLine: number): YamlValue {
    const offset = isNode(node) ? node.range?.[0] : undefined;
    return { node, line: offset === undefined ? fallbackLine : this.lines.linePos(offset).line };
  }
}

export function hasEntries({ node }: YamlValue): boolean {
  return isMap(node);
}

export function isText({ node }: YamlValue): boolean {
  return isScalar(node);
}

/** The scalar as text, with whitespace collapsed. */
export function stripYamlComments(text: string): string {
  return [...new Lexer().lex(text)].filter((token) => !token.startsWith('#')).join('');
}

export function readText({ node }: YamlValue): string {
  if (isMap(node) || isSeq(node))
    throw new ScenarioValueError(`expected a single text value; ${COLON_REMEDY}`);
  const text = isScalar(node)
    ? String(node.value ?? '')
        .replace(/\s+/g, ' ')
        .trim()
    : '';
  if (text === '') throw new ScenarioValueError('the value is missing; add it, or remove the line');
  return text;
}

/** Normalizes case and typographic punctuation, and drops a trailing period. */
export function readSentence(value: YamlValue): string {
  const text = normalizePunctuation(readText(value))
    .toLowerCase()
    .replace(/^"(.*)"$/, '$1')
    .replace(/\.$/, '');
  if (text.length <= SENTENCE_CHARS_MAX) return text;
  throw new ScenarioValueError(
    `${quote(text)} is longer than ${SENTENCE_CHARS_MAX} characters; start each item with "- "`,
  );
}

export function parseCount(text: string, label: string, max: number): number {
  if (/^\d+$/.test(text) && Number(text) >= 1 && Number(text) <= max) return Number(text);
  throw new ScenarioValueError(`${label} is ${quote(text)}; write a whole number from 1 to ${max}`);
}
