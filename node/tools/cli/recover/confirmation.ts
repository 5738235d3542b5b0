/** Has the operator confirm a recovery: on a terminal, or with `--off` and `--yes`. */
import process from 'node:process';
import readline from 'node:readline';
import { shellQuote } from '../../../common/formats/shell-quote.ts';
import { printable } from '../../../core/printable.ts';
import type { MissingServer } from './decision.ts';

export interface ConfirmationOptions {
  readonly off?: readonly string[];
  readonly yes: boolean;
}

/** Returns why the recovery is not confirmed, or null if it is. */
export async function confirm(
  missing: readonly MissingServer[],
  { off = [], yes }: ConfirmationOptions,
): Promise<string | null> {
  const names = missing.map(({ name }) => name);
  const wrong = off.find((given) => !names.some((name) => isSameName(name, given)));
  if (wrong !== undefined)
    return `--off: ${wrong} is not a missing board; missing: ${names.join(', ') || 'none'}.`;
  const unconfirmed = findUnconfirmed(missing, off);
  if (yes && unconfirmed.length === 0) return null;
  if (yes || !process.stdin.isTTY) {
    const flags = names.length === 0 ? '--yes' : `--off ${shellQuote(names.join())} --yes`;
    const condition = names.length === 0 ? 'To go ahead' : 'Once these boards are off';
    return `the plan is not confirmed. ${condition}, run this command with: ${flags}`;
  }
  return await ask([
    ...unconfirmed.map(({ sid, name }) => ({
      question: `Type ${name} to confirm that the board of server ${sid} is off: `,
      answer: name,
    })),
    { question: 'Type yes to recover: ', answer: 'yes' },
  ]);
}

export function findUnconfirmed(
  missing: readonly MissingServer[],
  off: readonly string[] = [],
): MissingServer[] {
  return missing.filter(({ name }) => !off.some((given) => isSameName(name, given)));
}

async function ask(prompts: { question: string; answer: string }[]): Promise<string | null> {
  const terminal = readline.createInterface({ input: process.stdin, output: process.stderr });
  terminal.on('SIGINT', () => terminal.close());
  // Use the iterator because it ends at EOF, where `terminal.question` would never resolve.
  const lines = terminal[Symbol.asyncIterator]();
  try {
    for (const { question, answer } of prompts) {
      terminal.setPrompt(printable(question));
      terminal.prompt();
      const { done, value } = await lines.next();
      if (done) process.stderr.write('\n');
      if (done || !isSameName(answer, value.trim())) return `the answer was not ${answer}.`;
    }
    return null;
  } finally {
    terminal.close();
  }
}

function isSameName(a: string, b: string): boolean {
  return a.toLowerCase() === b.toLowerCase();
}
