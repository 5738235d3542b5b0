/** Defines `picket members` and its subcommands. */

import { type Command, Option } from 'commander';
import { CONFIG_DEFAULT } from '../../../common/config/default-config.ts';
import { APACHE_SID_MAX } from '../../../core/tree/sessions/session-id-generator.ts';
import {
  addConnectionOptions,
  serverOption,
} from '../../management/connection/connection-options.ts';
import { addConfigArgument } from '../common/config-option.ts';
import { durationOption, HOUR_MS } from '../common/duration.ts';
import { wholeNumber } from '../common/whole-number.ts';
import type { ChangeOptions, ChangeRequest } from './change-command.ts';
import type { MembersOptions } from './members-command.ts';

const LINE = ['<line>', "the new server's line, such as server.4=board4:2888:3888"] as const;

export function addMembersCommand(program: Command, setExitCode: (exitCode: number) => void): void {
  const members = addConfigArgument(program.command('members'))
    .description("show a server's voters, or change the members of a running ensemble")
    .option(
      '--forget',
      'forget the last known voters; use only if they are permanently lost',
      false,
    )
    .addOption(new Option('--json', 'print the current members as JSON').conflicts('forget'))
    .addHelpText('after', `\nExample:\n  picket members ${CONFIG_DEFAULT}`)
    .action(async (file: string, options: MembersOptions) => {
      const { runMembers } = await import('./members-command.ts');
      setExitCode(await runMembers(file, options));
    });

  const addSubcommand = (name: string, description: string, example: string): Command =>
    addConnectionOptions(members.command(name), ['board', 'tls', 'login'])
      .description(description)
      .addOption(serverOption('any servers of the ensemble').env('PICKET_SERVER'))
      .addOption(
        durationOption('--wait', 'how long a new server may take to catch up', '2m', 1000, HOUR_MS),
      )
      .option(
        '--force',
        'proceed even if losing one server or failure domain would break the quorum',
        false,
      )
      .addHelpText(
        'after',
        `\nExample:\n  picket members ${name} ${example} --login-file super.txt`,
      );
  const run = async (request: ChangeRequest, options: ChangeOptions): Promise<void> => {
    const { runChange } = await import('./change-command.ts');
    setExitCode(await runChange(request, options));
  };
  const sid = ['<id>', 'the server id', wholeNumber(0, APACHE_SID_MAX)] as const;
  const line = 'server.4=board4:2888:3888';

  addSubcommand('add', 'add a running server once it has caught up', line)
    .argument(...LINE)
    .action((joining: string, options) => run({ joining }, options));
  addSubcommand('remove', 'remove a server', '4')
    .argument(...sid)
    .action((leaving: number, options) => run({ leaving }, options));
  addSubcommand('promote', 'make an observer a voter', '4')
    .argument(...sid)
    .action((promoted: number, options) => run({ promoted }, options));
  addSubcommand('replace', 'replace a server with a running one', `3 ${line}`)
    .argument(...sid)
    .argument(...LINE)
    .action((leaving: number, joining: string, options) => run({ leaving, joining }, options));
}
