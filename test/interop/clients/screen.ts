/**
 * Reconstructs a curses program's screen from its output: text, line ends and the cursor movements
 * that ncurses uses on the Linux console.
 */

// biome-ignore lint/suspicious/noControlCharactersInRegex: terminals are driven by them.
const TOKEN = /\x1b\[([?\d;]*)([A-Za-z])|\x1b[()][A-Z0-9]|\x1b[=>]|[\r\n\b\x0e\x0f]|[^\x1b]/g;

/** The screen after `output`, without trailing spaces. */
export function renderScreen(output: string): string {
  const rows: string[][] = [];
  let row = 0;
  let column = 0;
  for (const [token, parameters = '', final] of output.matchAll(TOKEN)) {
    const [first = 0, second = 0] = parameters.split(';').map((text) => Number(text) || 0);
    const count = Math.max(first, 1);
    if (final === 'H') [row, column] = [count - 1, Math.max(second, 1) - 1];
    else if (final === 'd') row = count - 1;
    else if (final === 'G') column = count - 1;
    else if (final === 'A') row = Math.max(row - count, 0);
    else if (final === 'B') row += count;
    else if (final === 'C') column += count;
    else if (final === 'D') column = Math.max(column - count, 0);
    else if (final === 'J') rows.length = Math.min(rows.length, row);
    else if (final === 'K') rows[row]?.splice(column);
    else if (final === 'X') rows[row]?.fill(' ', column, column + count);
    else if (final === 'P') rows[row]?.splice(column, count);
    else if (token === '\r') column = 0;
    else if (token === '\n') row += 1;
    else if (token === '\b') column = Math.max(column - 1, 0);
    else if (token.length === 1 && token >= ' ') {
      rows[row] ??= [];
      const line = rows[row] ?? [];
      line[column] = token;
      column += 1;
    }
  }
  return Array.from(rows, (line) =>
    Array.from(line ?? [], (cell) => cell ?? ' ')
      .join('')
      .trimEnd(),
  ).join('\n');
}
