/**
 * Parses the java.util.Properties syntax of zoo.cfg: comments (# and !), separators (=, : or
 * whitespace), backslash escapes and line continuations. Each entry keeps its line number for error
 * messages, and its raw value, to detect backslashes that unescaping removed.
 */

export interface Property {
  readonly key: string;
  /** Unescaped and trimmed, as in ZooKeeper. */
  readonly value: string;
  /** The value as written in the file, including escapes. */
  readonly rawValue: string;
  /** The entry's first line, counted from 1. */
  readonly line: number;
  readonly continuations: readonly string[];
}

export interface PropertyProblem {
  readonly line: number;
  readonly key: string;
  readonly rawValue: string;
  readonly message: string;
}

export interface ParsedProperties {
  /** In file order. A key that is set twice appears twice. */
  readonly entries: readonly Property[];
  readonly problems: readonly PropertyProblem[];
}

interface LogicalLine extends Pick<Property, 'line' | 'continuations'> {
  readonly text: string;
}

const MALFORMED_UNICODE =
  'malformed \\u escape: \\u takes four hexadecimal digits; write a literal backslash as two';
const BLANKS = ' \t\f';
const ESCAPED: Readonly<Record<string, string>> = { t: '\t', n: '\n', r: '\r', f: '\f' };

export function parseProperties(text: string): ParsedProperties {
  const entries: Property[] = [];
  const problems: PropertyProblem[] = [];
  for (const { text: logical, ...position } of logicalLines(text)) {
    const keyEnd = endOfKey(logical);
    const rawKey = logical.slice(0, keyEnd);
    const rawValue = logical.slice(startOfValue(logical, keyEnd));
    const key = unescapeText(rawKey);
    const value = unescapeText(rawValue);
    if (key === undefined || value === undefined) {
      problems.push({
        line: position.line,
        key: key ?? rawKey,
        rawValue,
        message: MALFORMED_UNICODE,
      });
    } else {
      entries.push({
        key: key.trim(),
        value: value.trim(),
        rawValue: rawValue.trimEnd(),
        ...position,
      });
    }
  }
  return { entries, problems };
}

/** Joins continued lines and drops blank lines and comments (a comment cannot be continued). */
function logicalLines(text: string): LogicalLine[] {
  const physicalLines = text.split(/\r\n|\r|\n/);
  const lines: LogicalLine[] = [];
  let index = 0;
  while (index < physicalLines.length) {
    const line = index + 1;
    let joined = trimStart(physicalLines[index++] ?? '');
    if (joined === '' || joined.startsWith('#') || joined.startsWith('!')) continue;
    while (isContinued(joined)) {
      joined = joined.slice(0, -1) + trimStart(physicalLines[index++] ?? '');
    }
    if (joined !== '')
      lines.push({ text: joined, line, continuations: physicalLines.slice(line, index) });
  }
  return lines;
}

/** A line is continued if it ends in an odd number of backslashes. */
function isContinued(text: string): boolean {
  let backslashes = 0;
  while (text.at(-1 - backslashes) === '\\') backslashes++;
  return backslashes % 2 === 1;
}

function trimStart(text: string): string {
  return text.replace(/^[ \t\f]+/, '');
}

/** The offset of the first unescaped separator. */
function endOfKey(text: string): number {
  for (let at = 0; at < text.length; at++) {
    const char = text.charAt(at);
    if (char === '\\') at++;
    else if (char === '=' || char === ':' || BLANKS.includes(char)) return at;
  }
  return text.length;
}

/** Skips whitespace, at most one = or :, and more whitespace. */
function startOfValue(text: string, keyEnd: number): number {
  const skipBlanks = (from: number): number => text.length - trimStart(text.slice(from)).length;
  const at = skipBlanks(keyEnd);
  const char = text.charAt(at);
  return char === '=' || char === ':' ? skipBlanks(at + 1) : at;
}

/** Undefined when a \u escape is malformed. A backslash before any other character is dropped. */
function unescapeText(text: string): string | undefined {
  if (!text.includes('\\')) return text;
  let result = '';
  for (let at = 0; at < text.length; at++) {
    const char = text.charAt(at);
    if (char !== '\\') {
      result += char;
      continue;
    }
    const next = text.charAt(++at);
    if (next === 'u') {
      const digits = text.slice(at + 1, at + 5);
      if (!/^[0-9a-fA-F]{4}$/.test(digits)) return undefined;
      result += String.fromCharCode(Number.parseInt(digits, 16));
      at += 4;
    } else {
      result += ESCAPED[next] ?? next;
    }
  }
  return result;
}
