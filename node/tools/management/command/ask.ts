/** Asks a question on the terminal. */
import process from 'node:process';
import readline from 'node:readline';
import { printable } from '../../../core/printable.ts';
import { CommandError } from './command-error.ts';

/** Anything but yes declines. Standard input is closed afterward. */
export async function askYesOrNo(question: string): Promise<boolean> {
  process.stdout.write(`\n${printable(question)} [y/N] `);
  for await (const line of readline.createInterface({ input: process.stdin, terminal: false })) {
    process.stdin.destroy();
    return /^y(es)?$/i.test(line.trim());
  }
  return false;
}

/** For a command that has `--yes`, if that is not given. Rejects unless the user agrees. */
export async function confirmWrite(verb: 'apply' | 'revert'): Promise<void> {
  if (!process.stdin.isTTY)
    throw new CommandError(
      `nothing was changed. To ${verb} without a terminal as input, pass --yes`,
    );
  if (!(await askYesOrNo(verb === 'apply' ? 'Apply?' : 'Revert?')))
    throw new CommandError(`the ${verb} was not confirmed. Nothing was changed`);
}
