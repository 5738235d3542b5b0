/** Defines `picket config set`, `unset` and `list`. */
import type { Command } from 'commander';
import { CONFIG_DEFAULT } from '../../../common/config/default-config.ts';
import { addRestartOptions, type RestartFlags } from '../restart/restart-options.ts';
import type { ListOptions } from './list-command.ts';

export function addConfigCommands(program: Command, setExitCode: (exitCode: number) => void): void {
  const example = (line: string): string => `\nExample:\n  picket config ${line}`;
  const config = program
    .command('config')
    .description("show or change this board's settings")
    .addHelpText('after', example('set picket.page=read'));
  const define = (name: string, description: string, args = ''): Command =>
    config
      .command(name)
      .description(description)
      .option('--config <file>', "this board's zoo.cfg", CONFIG_DEFAULT)
      .addHelpText('after', example(`${name} ${args}`.trimEnd()));

  addRestartOptions(define('set', 'set keys, and restart safely if needed', 'picket.page=read'))
    .argument('<setting...>', 'KEY=VALUE; for a password file, KEY=- asks for the password')
    .action(async (settings: string[], options: RestartFlags) => {
      const { runChange } = await import('./set-command.ts');
      setExitCode(await runChange('set', settings, options));
    });

  addRestartOptions(define('unset', 'remove keys, and restart safely if needed', 'picket.page'))
    .argument('<key...>', 'keys that return to their defaults')
    .action(async (keys: string[], options: RestartFlags) => {
      const { runChange } = await import('./set-command.ts');
      setExitCode(await runChange('unset', keys, options));
    });

  define('list', 'show the settings, and the boards that differ')
    .option('--json', 'print the result as JSON', false)
    .action(async (options: ListOptions) => {
      const { runList } = await import('./list-command.ts');
      setExitCode(await runList(options));
    });
}
