/**
 * The shell's history, stored newest first in a file under XDG_STATE_HOME (default
 * `~/.local/state`). The shell also works if the file cannot be read or written. Lines that start
 * with a space or contain a password (addauth) are not saved.
 */
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { readOrEmpty, statOf } from '../../../common/formats/optional-files.ts';

export const HISTORY_LINES_MAX = 1_000;
const HISTORY_BYTES_MAX = 1024 * 1024;

export function historyFile(env: NodeJS.ProcessEnv = process.env): string {
  const { XDG_STATE_HOME } = env;
  // The XDG specification requires ignoring relative paths.
  const isUsable = XDG_STATE_HOME !== undefined && path.isAbsolute(XDG_STATE_HOME);
  const base = isUsable ? XDG_STATE_HOME : path.join(os.homedir(), '.local', 'state');
  return path.join(base, 'picket', 'cli-history');
}

/** Newest first, as node:readline expects. */
export function loadHistory(file: string): string[] {
  if ((statOf(file)?.size ?? 0) > HISTORY_BYTES_MAX) return [];
  const lines = readOrEmpty(file).split('\n');
  return lines.filter((line) => line !== '').slice(0, HISTORY_LINES_MAX);
}

/** Replaces the file, which only its owner can read. Returns whether that succeeded. */
export function saveHistory(file: string, lines: readonly string[]): boolean {
  const savedLines = lines.filter(shouldSave).slice(0, HISTORY_LINES_MAX);
  const temporary = `${file}.${process.pid}.tmp`;
  try {
    fs.mkdirSync(path.dirname(file), { recursive: true, mode: 0o700 });
    fs.writeFileSync(temporary, savedLines.map((line) => `${line}\n`).join(''), { mode: 0o600 });
    fs.renameSync(temporary, file);
    return true;
  } catch {
    return false;
  }
}

function shouldSave(line: string): boolean {
  return line !== '' && !line.startsWith(' ') && !/\baddauth\b/.test(line);
}
