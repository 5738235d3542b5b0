/** Quotes paths in suggested commands, so that the commands can be pasted into a shell. */
import process from 'node:process';

export function shellQuote(text: string): string {
  if (process.platform === 'win32') return /^[\w./:\\-]+$/.test(text) ? text : `"${text}"`;
  return /^[\w./:@%+=-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
}
