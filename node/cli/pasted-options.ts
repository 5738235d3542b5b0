/**
 * Normalizes options pasted from a slide or a word processor, which turn `-` and `--` into long
 * dashes and straight quotes into curly ones. Only known options are changed, along with their
 * values if those are numbers or server lists. A long option may also have a single dash, as in
 * zkCli. Paths and all other arguments are left unchanged.
 */
import type { Command, Option } from 'commander';
import { plainPunctuation } from '../config/text-file.ts';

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

/** Normalizes a number or a server list. The shell does not strip typographic quotes. */
export function plainValue(word: string): string {
  return plainPunctuation(word).replace(/^(["'])(.*)\1$/, '$2');
}

function optionOf(command: Command, typed: string): { flag: string; option: Option } | undefined {
  const plain = plainPunctuation(typed);
  // A long dash may replace one or two plain dashes, and zkCli users write `-server`.
  const flags = [plain, plain.replace(plain === typed ? /^-(?!-)/ : /^-+/, '--')];
  for (const option of command.createHelp().visibleOptions(command)) {
    const flag = flags.find((it) => it === option.long || it === option.short);
    if (flag !== undefined) return { flag, option };
  }
  return undefined;
}

function valueFor(option: Option, word: string): string {
  // A URL may contain a password, so only strip the surrounding quotes.
  if (/<url>/i.test(option.flags)) return word.replace(/^[“„‘](.*)[”“’]$/, '$1');
  return option.parseArg !== undefined || option.long === '--server' ? plainValue(word) : word;
}
