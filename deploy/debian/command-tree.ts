/** A command and its subcommands at every depth, as one list. */
import type { Command } from 'commander';

export interface NamedCommand {
  /** As it is typed: `picket log dump`. */
  readonly words: string;
  readonly command: Command;
}

export function allCommands(command: Command, words = command.name()): NamedCommand[] {
  const below = command.commands.flatMap((it) => allCommands(it, `${words} ${it.name()}`));
  return [{ words, command }, ...below];
}
