/** Reads files that may be missing or forbidden, such as those in /proc. */
import fs from 'node:fs';

export function readOrEmpty(file: string, encoding: BufferEncoding = 'utf8'): string {
  return attempt(() => fs.readFileSync(file, encoding)) ?? '';
}

export function listOrEmpty(directory: string): string[] {
  return attempt(() => fs.readdirSync(directory)) ?? [];
}

export function statOf(file: string): fs.Stats | undefined {
  return attempt(() => fs.statSync(file));
}

export function realPath(file: string): string | undefined {
  return attempt(() => fs.realpathSync(file));
}

export function attempt<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}
