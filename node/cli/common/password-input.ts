/** Reads a password from a file, standard input or a prompt: never from an argument. */
import fs from 'node:fs';
import process from 'node:process';
import readline from 'node:readline';
import { Writable } from 'node:stream';
import { decodeText, readTextFile, TextFileError } from '../../config/text-file.ts';
import { CommandError } from './command-error.ts';

const INPUT_BYTES_MAX = 4096;

/** `file` is the value of `option`, and `-` is standard input. The result may be empty. */
export async function readPassword(option: string, file: string, prompt: string): Promise<string> {
  if (file === '-' && process.stdin.isTTY) return await ask(prompt);
  // Do not repeat the name: it may be the password.
  if (file !== '-' && !fs.existsSync(file))
    throw new CommandError(
      `${option}: there is no such file; give a file, or - for standard input`,
    );
  try {
    const { text } = file === '-' ? await readInput() : readTextFile(file, INPUT_BYTES_MAX);
    return text.trim();
  } catch (error) {
    throw error instanceof TextFileError ? new CommandError(`${option}: ${error.message}`) : error;
  }
}

async function readInput(): Promise<{ text: string }> {
  let bytes = Buffer.alloc(0);
  for await (const chunk of process.stdin) {
    bytes = Buffer.concat([bytes, chunk]);
    if (bytes.length > INPUT_BYTES_MAX) break;
  }
  return decodeText(bytes);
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
