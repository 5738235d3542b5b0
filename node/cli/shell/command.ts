/** The interface of a shell command. */
import type { ZooKeeperClient } from '../../client/zookeeper-client.ts';
import { CliError } from './cli-error.ts';
import { type Flags, parseFlags } from './flags.ts';

/** Where lines are printed: results to `out`, everything else to `err`, as in zkCli. */
export interface CliOutput {
  out(line: string): void;
  err(line: string): void;
}

export interface CommandContext extends CliOutput {
  /** A client that may be connecting; watches that are set with `true` are shown. */
  readonly client: ZooKeeperClient;
}

export interface Command {
  readonly name: string;
  /** The text after the name in the list of commands. */
  readonly usage: string;
  /** The flags of the command; see `parseFlags`. */
  readonly letters: string;
  /** Flags of several letters, each with a value. */
  readonly names?: readonly string[];
  /** Letters of which at most one may be given; `missing` is the error when one is required. */
  readonly oneOf?: { readonly letters: string; readonly missing?: string };
  /** The operand that is data for a znode, counted from 0. */
  readonly dataAt?: number;
  readonly operandsMin: number;
  readonly operandsMax?: number;
  /** Throws CliError, or what the client rejects with. */
  run(context: CommandContext, flags: Flags): Promise<void>;
}

/** Runs a command; `words` has no command name. */
export async function runCommand(
  command: Command,
  context: CommandContext,
  words: readonly string[],
): Promise<void> {
  const flags = parseFlags(command.letters, words, command.names, command.dataAt);
  checkOneOf(command, words, flags);
  const { length } = flags.operands;
  const { operandsMin, operandsMax = Number.POSITIVE_INFINITY } = command;
  if (length < operandsMin || length > operandsMax) throw usageError(command);
  await command.run(context, flags);
}

export function usageError({ name, usage }: Command): CliError {
  return new CliError(`${name} ${usage}`);
}

function checkOneOf({ oneOf }: Command, words: readonly string[], flags: Flags): void {
  if (oneOf === undefined) return;
  const given = [...oneOf.letters].filter((letter) => flags.has(letter));
  const at = (letter: string) => words.findIndex((word) => word.startsWith(`-${letter}`));
  const [first, second] = given.sort((a, b) => at(a) - at(b));
  if (first === undefined && oneOf.missing !== undefined) throw new CliError(oneOf.missing);
  if (second === undefined) return;
  throw new CliError(
    `The option '${second}' was specified but an option from this group has already been ` +
      `selected: '${first}'`,
  );
}

/**
 * zkCli before 3.5 took `get path true` for a watch. This still works, and prints the present form
 * (`form`). True when a watch is asked for in either way.
 */
export function wantsWatch(name: string, form: string, output: CliOutput, flags: Flags): boolean {
  if (flags.operands.length < 2) return flags.has('w');
  output.err(`'${name} path [watch]' has been deprecated. Please use '${name} ${form}' instead.`);
  return true;
}
