#!/usr/bin/env node
/**
 * The entry to the `picket` command: arguments come in, output and an exit code go out. Each
 * subcommand is a module that is loaded only when it is asked for, so that a shell command does not
 * load the peer's code. Never does a command print a stack where a message can name the remedy, and
 * never is an exit code used for a second meaning.
 */
import { CommanderError } from 'commander';
import { ExitCode } from '../runtime/exit-codes.ts';
import { commandLine } from './command-line.ts';
import { ownCommand } from './invocation.ts';
import { plainArguments } from './pasted-options.ts';

try {
  const program = commandLine(ownCommand(), (exitCode) => {
    process.exitCode = exitCode;
  });
  await program.parseAsync(plainArguments(program, process.argv.slice(2)), { from: 'user' });
} catch (error) {
  // Commander has printed the error. `--help` and `--version` end here, too, with 0.
  if (!(error instanceof CommanderError)) throw error;
  process.exitCode = error.exitCode === 0 ? ExitCode.ok : ExitCode.invalidInvocation;
}
