/** Reads a password from a file, standard input or a prompt: never from an argument. */
import fs from 'node:fs';
import process from 'node:process';
import readline from 'node:readline';
import { Writable } from 'node:stream';
import { decodeSecret } from '../../../common/config/secret-text.ts';
import {
  decodeFile,
  NO_COMMENTS,
  readFileBytes,
  TextFileError,
} from '../../../common/config/text-file.ts';
import { CommandError } from '../../management/command/command-error.ts';

const INPUT_BYTES_MAX = 4096;

/** `file` is the value of `option`, and `-` is standard input. Throws CommandError. */
export async function readPassword(option: string, file: string, prompt: string): Promise<string> {
  const password = (await readText(option, file, prompt)).trim();
  if (password === '') throw new CommandError(`${option}: the password is empty`);
  if (/[\0\r\n]/.test(password))
    throw new CommandError(`${option}: the password must be one line of text`);
  return password;
}

async function readText(option: string, file: string, prompt: string): Promise<string> {
  if (file === '-' && process.stdin.isTTY) return await ask(prompt);
  // Do not repeat the name: it may be the password.
  if (file !== '-' && !fs.existsSync(file))
    throw new CommandError(
      `${option}: there is no such file; give a file, or - for standard input`,
    );
  try {
    if (file === '-') return decodeFile('standard input', await readInput(option), NO_COMMENTS);
    return decodeSecret(readFileBytes(file, INPUT_BYTES_MAX));
  } catch (error) {
    throw error instanceof TextFileError ? new CommandError(`${option}: ${error.message}`) : error;
  }
}

async function readInput(option: string): Promise<Buffer> {
  let bytes = Buffer.alloc(0);
  for await (const chunk of process.stdin) {
    bytes = Buffer.concat([bytes, chunk]);
    if (bytes.length > INPUT_BYTES_MAX)
      throw new CommandError(`${option}: the password is longer than ${INPUT_BYTES_MAX} bytes`);
  }
  return bytes;
}

function ask(prompt: string): Promise<string> {
  const output = new Writable({ write: (_chunk, _encoding, done) => done() });
  const terminal = readline.createInterface({ input: process.stdin, output, terminal: true });
  process.stderr.write(prompt);
  return new Promise<string>((resolve) => {
    terminal.once('line', resolve).once('close', () => resolve(''));
    terminal.once('SIGINT', () => process.kill(process.pid, 'SIGINT'));
  }).finally(() => {
    terminal.close();
    process.stderr.write('\n');
  });
}
