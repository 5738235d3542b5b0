/**
 * `picket cli`, compatible with zkCli.sh. It runs the command that follows the options, or an
 * interactive shell on a terminal, or one command per line from a pipe. Results go to stdout and
 * everything else to stderr, with zkCli's wording.
 */

import readline from 'node:readline';
import { Readable } from 'node:stream';
import { decodeFile, isUtf16, TextFileError } from '../../../common/config/text-file.ts';
import { errorMessage } from '../../../core/system-error.ts';
import { ExitCode } from '../../../server/runtime/exit-codes.ts';
import { withServerVariable } from '../../management/connection/server-variable.ts';
import { resolveTarget } from '../../management/connection/target.ts';
import type { CliOutput } from './command.ts';
import { runInteractive, TerminalOutput } from './interactive.ts';
import { CLI_USAGE, type CliOptions, parseCliOptions, SHARED_OPTIONS } from './options.ts';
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
      terminal.out('\nTLS and logins:');
      for (const { flags, description } of SHARED_OPTIONS) {
        terminal.out(`  ${flags.padEnd(24)}${description}`);
      }
      terminal.out('\nExample:\n  picket cli -server board1:2181 ls /');
      return ExitCode.ok;
    case 'error':
      terminal.err(parsed.message);
      return ExitCode.invalidInvocation;
    case 'run':
  }
  const { options } = parsed;
  const shell = await openShell(options, terminal);
  if (shell === undefined) return ExitCode.invalidInvocation;
  try {
    if (options.command.length > 0) await shell.runWords(options.command);
    else {
      terminal.out('Welcome to Picket! Type help to list the commands.');
      if (isTerminal) await runInteractive(shell, terminal);
      else await runPiped(shell);
    }
  } catch (error) {
    if (!(error instanceof TextFileError)) throw error;
    terminal.err(`Error: ${error.message}`);
    return ExitCode.invalidInvocation;
  } finally {
    await shell.dispose();
  }
  return shell.exitCode;
}

async function openShell(options: CliOptions, output: CliOutput): Promise<Shell | undefined> {
  try {
    const warn = (line: string): void => output.err(line);
    const context = { warn, opensSession: true, usesJavaFlags: true };
    const { server, dial } = await resolveTarget(withServerVariable(options), context);
    output.out(`Connecting to ${server}`);
    return new Shell({ ...options, server, dial }, output);
  } catch (error) {
    output.err(`Error: ${errorMessage(error)}`);
    return undefined;
  }
}

async function runPiped(shell: Shell): Promise<void> {
  try {
    for await (const line of readPipedLines(process.stdin)) {
      await shell.runLine(line);
      if (shell.isFinished) break;
    }
  } finally {
    // After `quit`, a pipe that is still open must not keep the process alive.
    process.stdin.pause().unref?.();
  }
}

/** Yields the lines of a pipe or a command file as soon as they arrive. */
async function* readPipedLines(input: AsyncIterable<Buffer>): AsyncGenerator<string> {
  const bytes = Readable.from(transcodeUtf16(input), { objectMode: false }).setEncoding('latin1');
  let number = 1;
  for await (const line of readline.createInterface({ input: bytes, crlfDelay: Infinity })) {
    yield decodeFile('standard input', Buffer.from(line, 'latin1'), undefined, number++);
  }
}

/** UTF-16 cannot be split at newline bytes. Such input comes from a file, so it is read in full. */
async function* transcodeUtf16(input: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  const buffered: Buffer[] = [];
  let isWide: boolean | undefined;
  for await (const chunk of input) {
    isWide ??= isUtf16(chunk);
    if (isWide) buffered.push(chunk);
    else yield chunk;
  }
  if (isWide) yield Buffer.from(decodeFile('standard input', Buffer.concat(buffered)));
}
