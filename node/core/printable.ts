/**
 * Makes text from clients, files and other boards safe to show. Control characters would command a
 * terminal, end a line of a log, or turn the direction of what follows; here they become escapes.
 */

/** Joiners and the marks of right-to-left scripts stay: names and emoji are written with them. */
const COMMANDING = /[\p{Cc}\p{Zl}\p{Zp}\u202a-\u202e\u2066-\u2069]/gu;
const NAMED: Readonly<Record<string, string>> = {
  '\t': '\\t',
  '\n': '\\n',
  '\r': '\\r',
  '\f': '\\f',
};

/** One line. The escapes are JSON's, so a line of JSON means the same afterwards. */
export function printable(text: string): string {
  return text.replace(COMMANDING, escaped);
}

/** Keeps tabs and line ends, also those of Windows. A lone CR could overwrite a line. */
export function printableLines(text: string): string {
  return text.replace(COMMANDING, (char, at: number) => {
    const isLayout = char === '\n' || char === '\t' || text.startsWith('\r\n', at);
    return isLayout ? char : escaped(char);
  });
}

export function escaped(char: string): string {
  return NAMED[char] ?? `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`;
}
