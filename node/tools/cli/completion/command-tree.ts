/** Flattens a command and its nested subcommands into a list. */
import type { Command } from 'commander';

export interface NamedCommand {
  /** The full command, such as `picket log dump`. */
  readonly words: string;
  readonly command: Command;
}

export function flattenCommands(command: Command, words = command.name()): NamedCommand[] {
  const subcommands = command.commands.flatMap((it) =>
    flattenCommands(it, `${words} ${it.name()}`),
  );
  return [{ words, command }, ...subcommands];
}
