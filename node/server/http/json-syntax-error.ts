/**
 * Explains why a text is not JSON. The messages of `JSON.parse` differ between Node versions and
 * browsers, and none names a trailing comma or a comment. The web UI uses this file too.
 */

type Expected = 'value' | 'name' | 'colon' | 'separator';

const SPACE = /[ \t\n\r]*/y;
const WORD = /[\w$.+-]+/y;
const SCALAR = /^(?:true|false|null|-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?)$/;
const ESCAPE = /\\(?:["\\/bfnrt]|u[\da-fA-F]{4})/y;
const QUOTES = 'names and strings need straight double quotes';

/** The first error, such as "line 1, column 8: remove the trailing comma". Null if valid. */
export function jsonSyntaxError(text: string): string | null {
  const errorAt = (offset: number, problem: string): string => {
    const lines = text.slice(0, offset).split('\n');
    return `line ${lines.length}, column ${(lines.at(-1)?.length ?? 0) + 1}: ${problem}`;
  };
  const closers: string[] = [];
  let expected: Expected = 'value';
  let previous = -1;
  for (let offset = 0; ; ) {
    offset += matchAt(SPACE, text, offset).length;
    const char = text.charAt(offset);
    const closer = closers.at(-1);
    const lastChar = text.charAt(previous);
    let end = offset + 1;
    if (char === '' && closer === undefined && expected === 'separator') return null;
    if (char === closer && lastChar === ',') return errorAt(previous, 'remove the trailing comma');
    if (char === closer && (expected === 'separator' || lastChar === '{' || lastChar === '[')) {
      closers.pop();
      expected = 'separator';
    } else if (expected === 'separator' && char === ',' && closer !== undefined) {
      expected = closer === '}' ? 'name' : 'value';
    } else if (expected === 'colon' && char === ':') {
      expected = 'value';
    } else if (expected === 'value' && (char === '{' || char === '[')) {
      closers.push(char === '{' ? '}' : ']');
      expected = char === '{' ? 'name' : 'value';
    } else if ((expected === 'name' || expected === 'value') && char === '"') {
      end = stringEnd(text, offset);
      if (text[end] !== '"')
        return errorAt(end === text.length ? offset : end, stringProblem(text[end]));
      end += 1;
      expected = expected === 'name' ? 'colon' : 'separator';
    } else {
      const word = matchAt(WORD, text, offset);
      if (expected !== 'value' || !SCALAR.test(word)) {
        const token = word || text.slice(offset, offset + 2);
        return errorAt(offset, tokenProblem(token, expected, closer));
      }
      end = offset + word.length;
      expected = 'separator';
    }
    previous = offset;
    offset = end;
  }
}

function matchAt(pattern: RegExp, text: string, offset: number): string {
  pattern.lastIndex = offset;
  return pattern.exec(text)?.[0] ?? '';
}

/** The index of the closing quote, or of the first character that a string cannot contain. */
function stringEnd(text: string, start: number): number {
  for (let offset = start + 1; ; ) {
    const char = text.charAt(offset);
    const length = char === '\\' ? matchAt(ESCAPE, text, offset).length : 1;
    if (char === '"' || char < ' ' || length === 0) return offset;
    offset += length;
  }
}

function stringProblem(char: string | undefined): string {
  if (char === undefined) return 'this string has no closing quote';
  if (char === '\\') return 'invalid escape; write a backslash as \\\\';
  if (char === '\n' || char === '\r') return 'close the string, or write the line break as \\n';
  return 'write a control character as an escape, such as \\t';
}

function tokenProblem(token: string, expected: Expected, closer: string | undefined): string {
  if (token === '') {
    return closer === undefined ? 'expected a value' : `the text ends before the closing ${closer}`;
  }
  if (/^(?:\/[/*]|#)/.test(token)) return 'remove the comment';
  if (/^[\s\p{C}]/u.test(token)) return 'remove the invisible character';
  if (expected === 'colon') return 'expected a colon after the name';
  if (expected === 'separator') {
    return closer === undefined
      ? 'remove the text after the value'
      : `expected a comma or ${closer}`;
  }
  if (token.startsWith('\\"')) return 'remove the backslash before the quote';
  if (/^[,:{}[\]]/.test(token)) return `expected a ${expected}`;
  if (expected === 'name') return QUOTES;
  if (/^(?:true|false|null|none|undefined)$/i.test(token)) return 'write true, false or null';
  if (/^(?:[\d.+-]|NaN$|Infinity$)/.test(token)) {
    return 'invalid number; write it like 12 or -0.5, or put it in double quotes';
  }
  return QUOTES;
}
