/**
 * Normalizes options pasted from a slide or a word processor, which turn `-` and `--` into long
 * dashes and straight quotes into curly ones. Only known options are changed, along with their
 * values if those are numbers or server lists. A long option may also have a single dash, as in
 * zkCli. Paths and all other arguments are left unchanged.
 */
import type { Command, Option } from 'commander';
import { normalizePunctuation } from '../../common/config/text-file.ts';

export function normalizeArguments(program: Command, words: readonly string[]): string[] {
  const normalized: string[] = [];
  let command = program;
  let pendingOption: Option | undefined;
  for (const [index, word] of words.entries()) {
    if (pendingOption !== undefined) {
      normalized.push(normalizeOptionValue(pendingOption, word));
      pendingOption = undefined;
      continue;
    }
    if (word === '--') return [...normalized, ...words.slice(index)];
    // Turn `log help UNKNOWN` into `log UNKNOWN`, or Commander would print help and no error.
    const isGroup = command !== program && command.commands.length > 0;
    const topic = word === 'help' && isGroup ? words[index + 1] : undefined;
    if (topic !== undefined && isUnknownCommand(command, topic)) return [...normalized, topic];
    const [, name = '', value] = /^([^=]*)(?:=(.*))?$/s.exec(word) ?? [];
    const match = findOption(command, name);
    if (match === undefined) {
      command = command.commands.find((it) => it.name() === word) ?? command;
      normalized.push(word);
      continue;
    }
    const { flag, option } = match;
    normalized.push(value === undefined ? flag : `${flag}=${normalizeOptionValue(option, value)}`);
    if (value === undefined && option.required) pendingOption = option;
  }
  return normalized;
}

/** Normalizes a number or a server list. The shell does not strip typographic quotes. */
export function normalizeValue(word: string): string {
  return normalizePunctuation(word).replace(/^(["'])(.*)\1$/, '$2');
}

function isUnknownCommand(parent: Command, word: string): boolean {
  // Only the first list has the hidden commands, and only the second has `help`.
  const commands = [...parent.commands, ...parent.createHelp().visibleCommands(parent)];
  return !word.startsWith('-') && !commands.some((it) => it.name() === word);
}

function findOption(command: Command, name: string): { flag: string; option: Option } | undefined {
  const normalized = normalizePunctuation(name);
  // A long dash may replace one or two plain dashes, and zkCli users write `-server`.
  const flags = [normalized, normalized.replace(normalized === name ? /^-(?!-)/ : /^-+/, '--')];
  for (const option of command.createHelp().visibleOptions(command)) {
    const flag = flags.find((it) => it === option.long || it === option.short);
    if (flag !== undefined) return { flag, option };
  }
  return undefined;
}

function normalizeOptionValue(option: Option, word: string): string {
  // A URL may contain a password, which normalizing could alter, so only strip the outer quotes.
  if (/<url>/i.test(option.flags)) return word.replace(/^[“„‘](.*)[”“’]$/, '$1');
  return option.parseArg !== undefined || option.long === '--server' ? normalizeValue(word) : word;
}
