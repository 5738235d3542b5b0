/** The expected failure of a subcommand: a message with the remedy, and an exit code. */
import { ExitCode } from '../../../server/runtime/exit-codes.ts';

export class CommandError extends Error {
  readonly exitCode: number;
  /** The message without `remedy`. */
  readonly problem: string;
  /** Only these line breaks are printed. Others may come from user input, and are escaped. */
  lines: readonly string[];

  constructor(problem: string, exitCode: number = ExitCode.invalidInvocation, remedy?: string) {
    super(remedy === undefined ? problem : `${problem}. ${remedy}`);
    this.exitCode = exitCode;
    this.problem = problem;
    this.lines = [this.message];
  }

  static multiline(text: string, exitCode?: number): CommandError {
    const error = new CommandError(text, exitCode);
    error.lines = text.split('\n');
    return error;
  }
}
