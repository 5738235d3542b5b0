/** Quotes a path for the commands that messages name, so that they can be pasted. */
import process from 'node:process';

/** `text` quoted as one word for a shell. */
export function quoted(text: string): string {
  if (process.platform === 'win32') return /^[\w./:\\-]+$/.test(text) ? text : `"${text}"`;
  return /^[\w./:@%+=-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
}
