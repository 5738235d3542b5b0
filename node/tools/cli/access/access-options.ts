/** Defines `picket allow`, `picket user` and `picket access`. */

import { type Command, Option } from 'commander';
import { CONFIG_DEFAULT } from '../../../common/config/default-config.ts';
import { wholeNumber } from '../common/whole-number.ts';
import type { CloseOptions } from './access-command.ts';
import type { AllowOptions } from './allow-command.ts';
import type { UserOptions } from './user-command.ts';

type SetExitCode = (exitCode: number) => void;

const DRY_RUN = ['--dry-run', 'only report whether this would be a change'] as const;
const PASSWORD_FILE = [
  '--password-file <file>',
  'read the password from this file; - for a prompt or a pipe',
] as const;

export function addAccessCommands(program: Command, setExitCode: SetExitCode): void {
  define(program, 'allow', 'admit other machines by address, or list them', 'allow 192.168.1.20')
    .argument('[address...]', 'addresses, or networks such as 192.168.1.0/24')
    .option('--remove', 'remove these entries, and close the connections that rely on them')
    .option(...DRY_RUN)
    .action(async (entries: string[], options: AllowOptions) => {
      setExitCode(await (await import('./allow-command.ts')).runAllow(entries, options));
    });
  addUserCommands(program, setExitCode);
  addModeCommands(program, setExitCode);
}

function addModeCommands(program: Command, setExitCode: SetExitCode): void {
  const load = () => import('./access-command.ts');
  const access = define(
    program,
    'access',
    'show whether the ensemble is open or closed',
    'access',
  ).action(async (options: CloseOptions) => setExitCode(await (await load()).runShow(options)));
  // An option may have been given before the name of the subcommand.
  const optionsOf = (command: Command): CloseOptions => {
    const isInherited = command.getOptionValueSource('config') === 'default';
    const { config } = (isInherited ? access : command).opts<CloseOptions>();
    return { ...command.optsWithGlobals<CloseOptions>(), config };
  };
  define(access, 'close', 'admit only the boards, allowed addresses and users', 'access close')
    .option('--yes', 'do not ask, after showing which clients would be cut off')
    .option('--reset', 'replace invalid lists of users and addresses with empty ones')
    .action(async (_, command: Command) => {
      setExitCode(await (await load()).runClose(optionsOf(command)));
    });
  define(access, 'open', 'admit every machine', 'access open').action(
    async (_, command: Command) => {
      setExitCode(await (await load()).runOpen(optionsOf(command)));
    },
  );
}

function addUserCommands(program: Command, setExitCode: SetExitCode): void {
  const user = program
    .command('user')
    .description("manage the ensemble's users, for clients and the web UI")
    .addHelpText('after', '\nExample:\n  picket user add bob');
  const load = () => import('./user-command.ts');

  define(user, 'add', 'add a user with a generated password, or set the password', 'user add bob')
    .argument('<name>', 'the user name')
    .option(...PASSWORD_FILE)
    .option('--subtree <path>', 'also create this subtree, for this user alone')
    .option(
      '--max-znodes <n>',
      'hard limit of its znodes, with its root',
      wholeNumber(1, 2 ** 31 - 1),
    )
    .option('--max-bytes <n>', 'hard limit of its data', wholeNumber(0, Number.MAX_SAFE_INTEGER))
    .option('--close-parents', 'let only programs on the boards write to / and its other parents')
    .option(...DRY_RUN)
    .action(async (name: string, options: UserOptions) => {
      setExitCode(await (await load()).runAdd(name, options));
    });
  define(user, 'password', 'add a new password, while the old one still works', 'user password bob')
    .argument('<name>', 'the user name')
    .option(...PASSWORD_FILE)
    .addOption(new Option('--drop-old', 'keep only the newest password').conflicts('passwordFile'))
    .option('--yes', 'drop old passwords even if clients use them')
    .action(async (name: string, options: UserOptions) => {
      setExitCode(await (await load()).runPassword(name, options));
    });
  define(user, 'remove', "remove a user, and close that user's connections", 'user remove bob')
    .argument('<name>', 'the user name')
    .option(...DRY_RUN)
    .action(async (name: string, options: UserOptions) => {
      setExitCode(await (await load()).runRemove(name, options));
    });
  define(user, 'list', 'print the user names', 'user list').action(async (options: UserOptions) => {
    setExitCode(await (await load()).runList(options));
  });
}

function define(parent: Command, name: string, description: string, example: string): Command {
  return parent
    .command(name)
    .description(description)
    .option('--config <file>', "this board's zoo.cfg", CONFIG_DEFAULT)
    .option('--json', 'print the result as JSON')
    .addHelpText('after', `\nExample:\n  picket ${example}`);
}
