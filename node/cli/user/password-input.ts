/** Reads a password from standard input, on a terminal with a prompt and without echo. */
import process from 'node:process';
import { createInterface } from 'node:readline';
import { decodeText } from '../../config/text-file.ts';
import { CommandError } from '../common/command-error.ts';

const INPUT_BYTES_MAX = 4096;

/** Returns the first non-empty line, trimmed. Throws CommandError. */
export async function readPassword(prompt: string): Promise<string> {
  const text = process.stdin.isTTY ? await ask(prompt) : await readAll();
  const [password = ''] = text.trim().split('\n');
  if (password === '') throw new CommandError('no password was given on standard input');
  return password.trim();
}

function ask(prompt: string): Promise<string> {
  // Without an output stream, nothing is echoed.
  const terminal = createInterface({ input: process.stdin, terminal: true });
  process.stderr.write(`${prompt}: `);
  return new Promise<string>((resolve) => {
    terminal.once('line', resolve).once('close', () => resolve(''));
  }).finally(() => {
    terminal.close();
    process.stderr.write('\n');
  });
}

async function readAll(): Promise<string> {
  let bytes = Buffer.alloc(0);
  for await (const chunk of process.stdin) {
    bytes = Buffer.concat([bytes, chunk]);
    if (bytes.length > INPUT_BYTES_MAX)
      throw new CommandError(`the password is longer than ${INPUT_BYTES_MAX} bytes`);
  }
  return decodeText(bytes).text;
}
