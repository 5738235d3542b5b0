/**
 * `picket cli`, compatible with zkCli.sh. It runs the command that follows the options, or an
 * interactive shell on a terminal, or one command per line from a pipe. Results go to stdout and
 * everything else to stderr, with zkCli's wording.
 */
import { ExitCode } from '../../runtime/exit-codes.ts';
import { readClientConfiguration } from './client-configuration.ts';
import type { CliOutput } from './command.ts';
import { runInteractive, TerminalOutput } from './interactive.ts';
import { CLI_USAGE, parseCliOptions } from './options.ts';
import { pipedLines } from './piped-lines.ts';
import { Shell } from './shell.ts';

/** `argv` holds the arguments after `cli`. Resolves to the exit code of the last command. */
export async function runCli(argv: readonly string[]): Promise<number> {
  const parsed = parseCliOptions(argv);
  const isTerminal = process.stdin.isTTY && process.stdout.isTTY;
  const terminal = new TerminalOutput();
  switch (parsed.kind) {
    case 'help':
      terminal.out(`Usage: ${CLI_USAGE}`);
      for (const line of Shell.usageLines()) terminal.out(line);
      terminal.out('\nExample:\n  picket cli -server board1:2181 ls /');
      return ExitCode.ok;
    case 'error':
      terminal.err(parsed.message);
      return ExitCode.invalidInvocation;
    case 'run':
  }
  const { options } = parsed;
  terminal.out(`Connecting to ${options.server}`);
  const shell = openShell(options, terminal);
  if (shell === undefined) return ExitCode.invalidInvocation;
  try {
    if (options.command.length > 0) await shell.runWords(options.command);
    else {
      terminal.out('Welcome to Picket! Type help to list the commands.');
      if (isTerminal) await runInteractive(shell, terminal);
      else await runPiped(shell);
    }
  } finally {
    await shell.dispose();
  }
  return shell.exitCode;
}

function openShell(...[options, output]: ConstructorParameters<typeof Shell>): Shell | undefined {
  try {
    const { clientConfiguration: file } = options;
    for (const line of file === undefined ? [] : readClientConfiguration(file)) output.err(line);
    return new Shell(options, output);
  } catch (error) {
    report(output, error);
    return undefined;
  }
}

function report(output: CliOutput, error: unknown): void {
  output.err(`Error: ${error instanceof Error ? error.message : String(error)}`);
}

async function runPiped(shell: Shell): Promise<void> {
  for await (const line of pipedLines(process.stdin)) {
    await shell.runLine(line);
    if (shell.isOver) break;
  }
  // After `quit`, a pipe that is still open must not keep the process alive.
  process.stdin.pause().unref?.();
}
