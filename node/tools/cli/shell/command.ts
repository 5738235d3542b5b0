/** The interface of a shell command. */
import type { Dial } from '../../../client/session/transport.ts';
import type { ZooKeeperClient } from '../../../client/session/zookeeper-client.ts';
import { CliError } from './cli-error.ts';
import { type Flags, parseFlags } from './flags.ts';

/** Results go to `out` and everything else to `err`, as in zkCli. */
export interface CliOutput {
  out(line: string): void;
  err(line: string): void;
}

export interface CommandContext extends CliOutput {
  /** May still be connecting. Its default watcher (pass `true` as the watch) prints the events. */
  readonly client: ZooKeeperClient;
  /** Opens the connections for four-letter words. */
  readonly dial?: Dial | undefined;
}

export interface Command {
  readonly name: string;
  /** The text that follows the name in the command list. */
  readonly usage: string;
  /** The single-letter flags in getopt syntax: a letter followed by `:` takes a value. */
  readonly shortFlags: string;
  /** Multi-letter flags, each of which takes a value. */
  readonly longFlags?: readonly string[];
  /** Mutually exclusive flags. If one is required, `missing` is the error message. */
  readonly oneOf?: { readonly letters: string; readonly missing?: string };
  /** Index of the operand that holds znode data. */
  readonly dataIndex?: number;
  readonly operandsMin: number;
  readonly operandsMax?: number;
  /** Throws CliError or a client error. */
  run(context: CommandContext, flags: Flags): Promise<void>;
}

/** Runs a command. `words` excludes the command name. */
export async function runCommand(
  command: Command,
  context: CommandContext,
  words: readonly string[],
): Promise<void> {
  const flags = parseFlags(command.shortFlags, words, command.longFlags, command.dataIndex);
  checkOneOf(command, words, flags);
  const { length } = flags.operands;
  const { operandsMin, operandsMax = Number.POSITIVE_INFINITY } = command;
  if (length < operandsMin || length > operandsMax) throw usageError(command);
  await command.run(context, flags);
}

export function printLines(output: CliOutput, lines: readonly string[]): void {
  for (const line of lines) output.out(line);
}

export function usageError({ name, usage }: Command): CliError {
  return new CliError(`${name} ${usage}`);
}

function checkOneOf({ oneOf }: Command, words: readonly string[], flags: Flags): void {
  if (oneOf === undefined) return;
  const presentFlags = [...oneOf.letters].filter((letter) => flags.has(letter));
  const positionOf = (letter: string) => words.findIndex((word) => word.startsWith(`-${letter}`));
  const [first, second] = presentFlags.sort((a, b) => positionOf(a) - positionOf(b));
  if (first === undefined && oneOf.missing !== undefined) throw new CliError(oneOf.missing);
  if (second === undefined) return;
  throw new CliError(
    `The option '${second}' was specified but an option from this group has already been ` +
      `selected: '${first}'`,
  );
}

/** Whether a watch is requested. zkCli's old `get path true` prints a deprecation notice. */
export function wantsWatch(name: string, syntax: string, output: CliOutput, flags: Flags): boolean {
  if (flags.operands.length < 2) return flags.has('w');
  output.err(`'${name} path [watch]' has been deprecated. Please use '${name} ${syntax}' instead.`);
  return true;
}
