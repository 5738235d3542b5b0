/** Prints the output, errors and warnings of subcommands, with control characters escaped. */
import fs from 'node:fs';
import process from 'node:process';
import { ConfigError } from '../../../common/config/config-error.ts';
import { TextFileError } from '../../../common/config/text-file.ts';
import { printable } from '../../../core/printable.ts';
import { CommandError } from './command-error.ts';

const STDERR = 2;

/**
 * Resolves to the exit code of `work`, or of the CommandError that it throws. `explain` converts
 * the other errors that the subcommand expects. The rest are bugs, and keep their stack trace.
 */
export async function runCommand(
  name: string,
  work: () => Promise<number> | number,
  explain?: (error: unknown) => CommandError | undefined,
): Promise<number> {
  try {
    return await work();
  } catch (error) {
    const { lines, exitCode } = explain?.(error) ?? toCommandError(error);
    notify(name, ...lines);
    return exitCode;
  }
}

export function print(...lines: readonly string[]): void {
  process.stdout.write(`${lines.map(printable).join('\n')}\n`);
}

export function notify(name: string, ...lines: readonly string[]): void {
  writeLine(formatNotice(name, lines));
}

export function formatNotice(name: string, lines: readonly string[]): string {
  return `picket ${name}: ${lines.map(printable).join('\n')}`;
}

export function warn(message: string): void {
  writeLine(`warning: ${printable(message)}`);
}

function toCommandError(error: unknown): CommandError {
  if (error instanceof CommandError) return error;
  if (error instanceof TextFileError) return new CommandError(error.message);
  if (!(error instanceof ConfigError)) throw error;
  return CommandError.multiline(error.message);
}

/** Ignores write errors: a closed stderr must not end this process while its child is running. */
function writeLine(text: string): void {
  try {
    fs.writeSync(STDERR, `${text}\n`);
  } catch {
    // There is nowhere else to report this.
  }
}
