/**
 * Every command, subcommand and option that a message recommends exists. An option without its
 * command, as in "add --force", must exist for each command that can reach the message.
 */
import assert from 'node:assert/strict';
import path from 'node:path';
import { describe, it } from 'node:test';
import type { Command } from 'commander';
import { createProgram } from '../../node/cli/command-line.ts';
import { flattenCommands } from '../../node/cli/completion/command-tree.ts';
import { SHARED_OPTIONS } from '../../node/cli/shell/options.ts';
import { filesIn, type SourceFile } from '../helpers/repository/source-files.ts';

const PROGRAM = createProgram('picket', () => undefined);
const SOURCES = [...filesIn('node', '.ts', '.tsx'), ...filesIn('firmware-host', '.ts')];
const SCRIPTS = ['deploy/debian/scripts', 'deploy/bin', 'deploy/systemd', 'deploy/monitoring'];

/** Words before `picket` that make it the name of a unit, a user or a package. */
const OTHER_NAME =
  /(?:systemctl|journalctl|apt|apt-get|chown|dpkg|usermod|adduser|for)\b[\w :-]* $|(?:unit|user|group|service|package|-u|'m) $/;
const MENTION =
  /(?:(?<![\w/.:=$-])picket|\$\{picketInvocation\(\)\}) ([a-z4][\w-]*)(?![\w-]|\.\w)((?: (?:\$\{[^}]*\}|[\w./=:<>[\]…-])+)*)/g;
const BOARD_COMMAND = /boardCommand\(\s*[\w.]+,[^()`]*'([^']+)',?\s*\)/g;
const IMPORT = /(?:import|const) \{([^}]*)\} (?:from |= await import\()'(\.[^']+)'/g;
/** Arguments for other programs, their commands, decrements, and advice that checks `isFixed`. */
const NO_ADVICE =
  /['`]--[a-z-]+['=]|\b(?:systemctl|journalctl|tar|\w+\.sh) .*|\{playbookCommand\(.*|--\w+(?:\.\w+)? ===|--version|.*\bisFixed \?.*/g;
/** Text after `picket` that is no command: prose, and the labels of keys and protocols. */
const NO_COMMAND =
  /^(?:help|is|in|commands|service|login|follow|invitation|ensemble|cluster|key|session)\b/;
const OPTION = /(?<![\w-])--[a-z][a-z-]*/g;

/** The commands of the modules that are not named after their command. */
const ENTRY_POINTS: Readonly<Record<string, readonly string[]>> = {
  word: ['4lw'],
  change: ['members'],
  znode: ['get', 'set', 'ls', 'rm'],
  lock: ['lock', 'elect'],
};

/** Matches `FILE DECLARATION OPTION` where the option is no advice to the running command. */
const EXEMPT: readonly RegExp[] = [
  // Style sheets, patterns, option definitions, and the shell commands of virtual boards.
  /^node\/lab\/(?:report|boards)\//,
  /firewall-findings\.ts PORTS |connection-options\.ts OPTIONS /,
  // These name the command elsewhere in the message, or are printed only by that command.
  / (?:missingJournalRemedy|lostWritesAdvice|exitCodeTable|NOT_CUT_HINT) /,
  / (?:ADD_USER|boardCommand|joinSteps|findPendingChange|describeTurningOn) /,
  /certs-report\.ts clientProperties /,
  // Errors in the value of an option, which only a command with that option can have.
  / ClientProperties | parseHosts --server/,
  / (?:resolveTarget --server|LOGIN_REMEDY --login-file)| loadTls /,
  / (?:findUser --user|explainIgnoredVariable --server)| DEFAULT_SETTINGS /,
  /\/(?:local-board|init-command)\.ts \w+ --local/,
  // An inviting board sends these to `picket join`.
  /\/(?:admission|addresses|invite-command)\.ts \w+ --(?:address|replace)/,
];

/** Removes comments, and joins string literals that are only split to fit the line. */
function messagesOf({ name, text }: SourceFile): string {
  if (!/\.(?:tsx?|js)$/.test(name)) return text.replace(/^\s*#.*/gm, '');
  return text
    .replace(/^\s*(?:\/\*[\s\S]*?\*\/|\/\/.*)/gm, '')
    .replace(/['"`] \+\s+['"`]/g, '')
    .replace(BOARD_COMMAND, 'picket $1;');
}

function subcommandOf(command: Command, name: string | undefined): Command | undefined {
  return command.commands.find((it) => it.name() === name);
}

function hasOption(command: Command, flag: string): boolean {
  const flags =
    command.name() === 'cli' ? [...SHARED_OPTIONS, { long: '--server' }] : command.options;
  return flag === '--help' || flags.some(({ long }) => long === flag);
}

/** Returns the commands in `text` that do not exist, and the text without any command. */
function checkCommands(text: string): { wrong: string[]; rest: string } {
  const wrong: string[] = [];
  const rest = text.replace(MENTION, (all, name: string, tail: string, offset: number) => {
    if (
      NO_COMMAND.test(name + tail) ||
      OTHER_NAME.test(text.slice(Math.max(0, offset - 50), offset))
    )
      return all;
    const words = tail.split(' ').slice(1);
    const parent = subcommandOf(PROGRAM, name);
    const command = parent && (subcommandOf(parent, words[0]?.replace(/[.:]$/, '')) ?? parent);
    const needsSubcommand = command?.commands.length && command.registeredArguments.length === 0;
    const isProse = /^(?:and|or|on|in|to|with|for|there|wrote|\w+(?:ed|s))$/.test(words[0] ?? '');
    const isUnknownWord =
      /^[a-z-]+\.?$/.test(words[0] ?? '') && !words[0]?.startsWith('-') && !isProse;
    const choices = command?.registeredArguments[0]?.argChoices;
    if (command === undefined) wrong.push(`picket ${name}`);
    else if (
      isUnknownWord &&
      (needsSubcommand ||
        command.commands.length > 0 ||
        choices?.includes(words[0] ?? '') === false)
    )
      wrong.push(`picket ${name} ${words[0]}`);
    if (command === undefined) return all;
    // The options belong to this command until the sentence ends, or another command begins.
    const [own = ''] = tail.split(/\. | -- |picket |\$\{picketInvocation/);
    const isOpen = command === parent && words[0]?.startsWith('$');
    const candidates = isOpen ? flattenCommands(command).map((it) => it.command) : [command];
    for (const flag of own.match(OPTION) ?? [])
      if (!candidates.some((it) => hasOption(it, flag))) wrong.push(`picket ${name} ${flag}`);
    const later = checkCommands(tail.slice(own.length));
    wrong.push(...later.wrong);
    return later.rest;
  });
  return { wrong, rest };
}

interface Module {
  /** The text of each top-level declaration, by name. */
  readonly declarations: ReadonlyMap<string, string>;
  /** The file of each imported name. */
  readonly imports: ReadonlyMap<string, string>;
}

function parseModule(file: SourceFile): Module {
  const text = messagesOf(file);
  const declarations = new Map<string, string>();
  for (const part of text.split(/^(?=(?:export|async|function|class|const|interface|type) )/m)) {
    const [, name] = /^(?:export )?(?:async )?(?:function\*?|class|const) (\w+)/.exec(part) ?? [];
    if (name !== undefined) declarations.set(name, part);
  }
  const imports = new Map<string, string>();
  for (const [, names = '', from = ''] of text.matchAll(IMPORT)) {
    const source = path.posix.join(path.posix.dirname(file.name), from);
    for (const name of names.split(',')) imports.set(name.trim(), source);
  }
  return { declarations, imports };
}

const MODULES = new Map(SOURCES.map((file) => [file.name, parseModule(file)]));

/** The declarations that the `run…` functions of `entry` refer to, directly or not. */
function reachableFrom(entry: string): Map<string, string> {
  const reached = new Map<string, string>();
  const visit = (file: string, name: string): void => {
    const { declarations, imports } = MODULES.get(file) ?? {};
    const [text, source] = [declarations?.get(name), imports?.get(name)];
    if (source !== undefined) visit(source, name);
    if (text === undefined || reached.has(`${file} ${name}`)) return;
    reached.set(`${file} ${name}`, text);
    for (const word of new Set(text.match(/\w+/g))) visit(file, word);
  };
  for (const name of MODULES.get(entry)?.declarations.keys() ?? [])
    if (name.startsWith('run')) visit(entry, name);
  return reached;
}

describe('messages', () => {
  it('recommend only commands and options that exist', () => {
    const files = [...SOURCES, ...SCRIPTS.flatMap((folder) => filesIn(folder, ''))];
    const wrong = files.flatMap((file) =>
      checkCommands(messagesOf(file)).wrong.map((it) => `${file.name}: ${it}`),
    );
    assert.deepEqual(wrong, []);
  });

  it('are checked for each kind of mistake', () => {
    const text =
      'run picket mend, picket log repair, picket members drop 3, or picket leave with ' +
      '--address; see picket log dump DIR --after 1 and picket status --yes. Then add --force';
    const { wrong, rest } = checkCommands(text);
    const expected = ['mend', 'log repair', 'members drop', 'leave --address', 'status --yes'];
    assert.deepEqual(
      wrong,
      expected.map((it) => `picket ${it}`),
    );
    assert.deepEqual(rest.match(OPTION), ['--force']);
  });

  it('name a bare option only if the running command has it', () => {
    const wrong = new Map<string, string[]>();
    for (const entry of SOURCES) {
      const [, folder, stem = ''] = /\bcli\/(.+)\/([\w-]+)-command\.ts$/.exec(entry.name) ?? [];
      const parent = subcommandOf(PROGRAM, folder);
      const own = parent && subcommandOf(parent, stem);
      const names = ENTRY_POINTS[stem] ?? [stem];
      const commands = own ? [own] : names.flatMap((it) => subcommandOf(PROGRAM, it) ?? []);
      if (commands.length === 0) continue;
      const family = commands.flatMap((it) => flattenCommands(it));
      for (const [name, text] of reachableFrom(entry.name)) {
        if (!text.includes('--')) continue;
        const advice = checkCommands(text).rest.replace(NO_ADVICE, '');
        for (const flag of new Set(advice.match(OPTION))) {
          const found = `${name} ${flag}`;
          if (EXEMPT.some((it) => it.test(found))) continue;
          if (!family.some(({ command }) => hasOption(command, flag)))
            wrong.set(found, [...(wrong.get(found) ?? []), stem]);
        }
      }
    }
    assert.deepEqual(
      Array.from(wrong, ([found, stems]) => `${found}: not in ${stems}`),
      [],
    );
  });
});
