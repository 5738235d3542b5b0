/**
 * Makes untrusted text (from clients, files and other boards) safe to display. Control characters
 * could drive a terminal, split a log line or reverse the text direction, so they are escaped.
 */

/** Excludes zero-width joiners and right-to-left marks, which emoji and some scripts need. */
const CONTROL_CHARS = /[\p{Cc}\p{Zl}\p{Zp}\u202a-\u202e\u2066-\u2069]/gu;
const NAMED_ESCAPES: Readonly<Record<string, string>> = {
  '\t': '\\t',
  '\n': '\\n',
  '\r': '\\r',
  '\f': '\\f',
};

/** Escapes text onto one line. Uses JSON escapes, so a line of JSON keeps its meaning. */
export function printable(text: string): string {
  return text.replace(CONTROL_CHARS, escapeChar);
}

/** Keeps tabs, LF and CRLF. Escapes a lone CR, which could overwrite a line. */
export function printableLines(text: string): string {
  return text.replace(CONTROL_CHARS, (char, at: number) => {
    const isLayout = char === '\n' || char === '\t' || text.startsWith('\r\n', at);
    return isLayout ? char : escapeChar(char);
  });
}

/** Replaces every invisible character with `?`. Unlike escaping, this never lengthens the text. */
export function replaceControlCharacters(text: string): string {
  return text.replace(/[\p{C}\p{Zl}\p{Zp}]/gu, '?');
}

export function escapeChar(char: string): string {
  return NAMED_ESCAPES[char] ?? `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`;
}
