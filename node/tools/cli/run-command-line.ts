/** Parses the arguments of `picket`, runs the subcommand and sets the exit code. */
import process from 'node:process';
import { CommanderError } from 'commander';
import { readVariable, VARIABLES } from '../../client/session/variables.ts';
import { setInvocation } from '../../common/formats/command-text.ts';
import { ExitCode } from '../../server/runtime/exit-codes.ts';
import { picketInvocation } from '../management/command/invocation.ts';
import { createProgram } from './command-line.ts';
import { checkEncoding } from './invalid-text.ts';
import { normalizeArguments } from './pasted-options.ts';

export async function runCommandLine(words: readonly string[]): Promise<void> {
  try {
    // Commander would take an empty variable for a value.
    for (const name of Object.values(VARIABLES)) if (!readVariable(name)) delete process.env[name];
    const invocation = picketInvocation();
    setInvocation(invocation, 'SUDO_USER' in process.env);
    const program = createProgram(invocation, (exitCode) => {
      process.exitCode = exitCode;
    });
    // Commander's `help` subcommands would exit with the launcher's code for an unfinished command.
    const { exitCode } = process;
    process.exitCode = undefined;
    program.hook('preAction', (_program, command) => {
      process.exitCode = exitCode;
      checkEncoding(command, words);
    });
    await program.parseAsync(normalizeArguments(program, words), { from: 'user' });
  } catch (error) {
    // Commander has already printed the error. `--help` and `--version` also throw, with code 0.
    if (!(error instanceof CommanderError)) throw error;
    // Commander's exit code for a usage error is 1, unless the subcommand has chosen another.
    process.exitCode = error.exitCode === 1 ? ExitCode.invalidInvocation : error.exitCode;
  }
}
