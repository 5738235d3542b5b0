/** Defines `picket restart`, and the options of the commands that restart in the same way. */

import type { Command } from 'commander';
import { CONFIG_DEFAULT } from '../../../common/config/default-config.ts';
import { durationOption, HOUR_MS } from '../common/duration.ts';

export interface RestartFlags {
  readonly config: string;
  readonly force: boolean;
  /** In milliseconds. */
  readonly wait: number;
}

export function addRestartCommand(program: Command, setExitCode: (exitCode: number) => void): void {
  const command = program
    .command('restart')
    .description("restart this board's services when that is safe")
    .option('--config <file>', "this board's zoo.cfg", CONFIG_DEFAULT)
    .addHelpText('after', '\nExample:\n  picket restart');
  addRestartOptions(command).action(async ({ config, force, wait }: RestartFlags) => {
    const { runRestart } = await import('./restart-command.ts');
    setExitCode(await runRestart(config, { force, waitMs: wait }));
  });
}

export function addRestartOptions(command: Command): Command {
  const description = 'how long to wait for the turn, and then for the server';
  return command
    .option('--force', 'restart even if that causes an outage', false)
    .addOption(durationOption('--wait', description, '10m', 1000, HOUR_MS));
}
