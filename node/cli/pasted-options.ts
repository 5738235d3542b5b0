/**
 * Reads options that were copied from a slide or a word processor, which turn `-` and `--` into
 * long dashes and bend the quotes. Only what names a known option is changed, with its value where
 * that is a number or a server. A long option may also have one dash, as in zkCli.
 * Paths and all other arguments stay as they are.
 */
import type { Command, Option } from 'commander';
import { plainPunctuation } from '../config/written-text.ts';

export function plainArguments(program: Command, words: readonly string[]): string[] {
  const plain: string[] = [];
  let command = program;
  let awaiting: Option | undefined;
  for (const [at, word] of words.entries()) {
    if (awaiting !== undefined) {
      plain.push(valueFor(awaiting, word));
      awaiting = undefined;
      continue;
    }
    if (word === '--') return [...plain, ...words.slice(at)];
    const [, typed = '', value] = /^([^=]*)(?:=(.*))?$/s.exec(word) ?? [];
    const found = optionOf(command, typed);
    if (found === undefined) {
      command = command.commands.find((it) => it.name() === word) ?? command;
      plain.push(word);
      continue;
    }
    const { flag, option } = found;
    plain.push(value === undefined ? flag : `${flag}=${valueFor(option, value)}`);
    if (value === undefined && option.required) awaiting = option;
  }
  return plain;
}

/** A number or a list of servers. A shell does not take typographic quotes away. */
export function plainValue(word: string): string {
  return plainPunctuation(word).replace(/^(["'])(.*)\1$/, '$2');
}

function optionOf(command: Command, typed: string): { flag: string; option: Option } | undefined {
  const plain = plainPunctuation(typed);
  // One long dash stands for one plain dash or for two, and zkCli's users write `-server`.
  const flags = [plain, plain.replace(plain === typed ? /^-(?!-)/ : /^-+/, '--')];
  for (const option of command.createHelp().visibleOptions(command)) {
    const flag = flags.find((it) => it === option.long || it === option.short);
    if (flag !== undefined) return { flag, option };
  }
  return undefined;
}

function valueFor(option: Option, word: string): string {
  // A URL may hold a password, so only the quotes around it go.
  if (/<url>/i.test(option.flags)) return word.replace(/^[“„‘](.*)[”“’]$/, '$1');
  return option.parseArg !== undefined || option.long === '--server' ? plainValue(word) : word;
}
