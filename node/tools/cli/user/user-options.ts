/** Defines `picket user` and its subcommands. */

import type { Command } from 'commander';
import { CONFIG_DEFAULT } from '../../../common/config/default-config.ts';
import type { UserOptions } from './user-command.ts';

export function addUserCommands(program: Command, setExitCode: (exitCode: number) => void): void {
  const user = program
    .command('user')
    .description("manage this board's users, for clients and the web UI")
    .addHelpText('after', '\nExample:\n  picket user add bob');
  const define = (name: string, description: string, example = ''): Command =>
    user
      .command(name)
      .description(description)
      .option('--config <file>', "this board's zoo.cfg", CONFIG_DEFAULT)
      .addHelpText('after', `\nExample:\n  picket user ${name} ${example}`.trimEnd());
  const load = () => import('./user-command.ts');

  define('add', 'add a user with a generated password, or set the password', 'bob')
    .argument('<name>', 'the user name')
    .option('--password-file <file>', 'read the password from this file; - for a prompt or a pipe')
    .action(async (name: string, options: UserOptions) => {
      setExitCode(await (await load()).runAdd(name, options));
    });
  define('remove', "remove a user, and close that user's connections", 'bob')
    .argument('<name>', 'the user name')
    .action(async (name: string, options: UserOptions) => {
      setExitCode(await (await load()).runRemove(name, options));
    });
  define('list', 'print the user names').action(async (options: UserOptions) => {
    setExitCode(await (await load()).runList(options));
  });
}
