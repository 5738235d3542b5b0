/** Looks up a command as a shell does, to predict or explain the exit codes 126 and 127. */
import fs from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { accessErrorCode } from '../../../storage/log/denied-access.ts';

const HEAD_BYTES = 256;

/** Explains two common causes for which a shell says only "not found". */
export function notFoundHint([program = '', argument]: readonly string[]): string | undefined {
  const head = filesOf(program)
    .map(readHead)
    .find((it) => it !== null);
  if (head === undefined) {
    if (!/\s/.test(program)) return undefined;
    return "the command is one word with spaces; remove the quotes, or use -- sh -c '...'";
  }
  const isShellScript = /^(?:ba|da)?sh$/.test(path.basename(program)) && argument !== undefined;
  const [script, text] = isShellScript ? [argument, readHead(argument)] : [program, head];
  if (!/^[^\n\0]*\r\n/.test(text ?? '')) return undefined;
  return `${script} has CRLF line endings; save it with LF line endings`;
}

/** Whether the program is a readable, executable file whose interpreter, if any, exists. */
export function isRunnable(program: string): boolean {
  return filesOf(program).some((file) => {
    const head = readHead(file);
    if (head === null) return false;
    const [, interpreter = file] = /^#![ \t]*([^ \t\n]+)/.exec(head) ?? [];
    return [file, interpreter].every((it) => accessErrorCode(it, fs.constants.X_OK) === '');
  });
}

function filesOf(program: string): string[] {
  const { PATH = '' } = process.env;
  const dirs = program.includes('/') ? [''] : PATH.split(path.delimiter);
  return dirs.map((dir) => path.resolve(dir, program));
}

/** Null unless this is a readable regular file. Opening a FIFO would block. */
function readHead(file: string): string | null {
  let fd: number | undefined;
  try {
    if (!fs.statSync(file).isFile()) return null;
    fd = fs.openSync(file, 'r');
    const buffer = Buffer.alloc(HEAD_BYTES);
    return buffer.toString('latin1', 0, fs.readSync(fd, buffer));
  } catch {
    return null;
  } finally {
    if (fd !== undefined) fs.closeSync(fd);
  }
}
