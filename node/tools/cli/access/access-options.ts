/** Defines `picket allow`, `picket user` and `picket access`. */

import type { Command } from 'commander';
import { CONFIG_DEFAULT } from '../../../common/config/default-config.ts';
import type { AllowOptions } from './allow-command.ts';
import type { UserOptions } from './user-command.ts';

type SetExitCode = (exitCode: number) => void;

const DRY_RUN = ['--dry-run', 'only report whether this would be a change'] as const;

export function addAccessCommands(program: Command, setExitCode: SetExitCode): void {
  define(program, 'allow', 'admit other machines by address, or list them', 'allow 192.168.1.20')
    .argument('[address...]', 'addresses, or networks such as 192.168.1.0/24')
    .option('--remove', 'remove these entries, and close the connections that rely on them')
    .option(...DRY_RUN)
    .action(async (entries: string[], options: AllowOptions) => {
      setExitCode(await (await import('./allow-command.ts')).runAllow(entries, options));
    });
  addUserCommands(program, setExitCode);
}

function addUserCommands(program: Command, setExitCode: SetExitCode): void {
  const user = program
    .command('user')
    .description("manage the ensemble's users, for clients and the web UI")
    .addHelpText('after', '\nExample:\n  picket user add bob');
  const load = () => import('./user-command.ts');

  define(user, 'add', 'add a user with a generated password, or set the password', 'user add bob')
    .argument('<name>', 'the user name')
    .option('--password-file <file>', 'read the password from this file; - for a prompt or a pipe')
    .option(...DRY_RUN)
    .action(async (name: string, options: UserOptions) => {
      setExitCode(await (await load()).runAdd(name, options));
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
