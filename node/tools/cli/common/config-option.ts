/** Lets a command take its zoo.cfg as the first argument, as `--config`, or by default. */
import path from 'node:path';
import process from 'node:process';
import type { Command } from 'commander';
import { CONFIG_DEFAULT } from '../../../common/config/default-config.ts';

/** The commands that read a server's data. `check` reports a denial itself, also as JSON. */
const DATA_READERS = 'await-space doctor members recover set-aside export dump verify wear';

export function addConfigOption(command: Command): Command {
  return command.option('--config <file>', `the server's zoo.cfg (default: ${CONFIG_DEFAULT})`);
}

/** Adds `--config` and an optional argument. The action gets the chosen file as that argument. */
export function addConfigArgument(
  command: Command,
  name = 'file',
  description = 'the same as --config',
): Command {
  return addConfigOption(command)
    .argument(`[${name}]`, description)
    .hook('preAction', async (_command, running) => {
      if (running === command) {
        const location = chooseConfig(command, command.args[0]) ?? CONFIG_DEFAULT;
        command.processedArgs[0] = location;
        if (DATA_READERS.split(' ').includes(command.name())) await expectAccess(command, location);
        return;
      }
      // The option may have been given before the name of a subcommand.
      const { config } = running.opts<{ config?: string }>();
      running.setOptionValue('config', chooseConfig(command, config));
    });
}

/** Returns `file` or the value of `--config`. It is a usage error if they differ. */
export function chooseConfig(command: Command, file: string | undefined): string | undefined {
  const { config } = command.opts<{ config?: string }>();
  if (file !== undefined && config !== undefined && path.resolve(file) !== path.resolve(config))
    command.error(`error: both ${file} and --config ${config} were given; give only one`);
  return file ?? config;
}

async function expectAccess(command: Command, location: string): Promise<void> {
  if (!process.getuid?.()) return;
  const { explainDenial } = await import('./sudo-advice.ts');
  const denial = explainDenial(location, command.name() === 'doctor');
  if (denial !== undefined) command.error(`error: ${denial}`);
}
