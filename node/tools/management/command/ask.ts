/** Asks a question on the terminal. */
import process from 'node:process';
import readline from 'node:readline';
import { printable } from '../../../core/printable.ts';

/** Anything but yes declines. Standard input is closed afterward. */
export async function askYesOrNo(question: string): Promise<boolean> {
  process.stdout.write(`\n${printable(question)} [y/N] `);
  for await (const line of readline.createInterface({ input: process.stdin, terminal: false })) {
    process.stdin.destroy();
    return /^y(es)?$/i.test(line.trim());
  }
  return false;
}
