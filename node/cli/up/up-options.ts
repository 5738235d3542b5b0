/** The options of `picket up`. */
import type { Command } from 'commander';
import { DEFAULT_BASE } from '../../config/keys/mqtt-base.ts';
import { wholeNumber } from '../whole-number.ts';
import { BASE_PORT_DEFAULT, DIR_DEFAULT, PEERS_DEFAULT, PEERS_MAX, PORT_MAX } from './plan.ts';
import type { UpArguments } from './up-command.ts';

export function addUpCommand(program: Command, end: (exitCode: number) => void): void {
  program
    .command('up')
    .description('run a local ensemble with an MQTT broker')
    .option(
      '--peers <n>',
      `number of servers (default: the number found in the directory, or ${PEERS_DEFAULT})`,
      wholeNumber(1, PEERS_MAX),
    )
    .option('--dir <directory>', "directory for the servers' data", DIR_DEFAULT)
    .option(
      '--base-port <port>',
      `the first server's client port (default: ${BASE_PORT_DEFAULT}, or a free one)`,
      wholeNumber(1, PORT_MAX),
    )
    .option('--mqtt <url>', 'publish to this broker instead of starting one')
    .option('--mqtt-topic <topic>', `base of all topics (default: ${DEFAULT_BASE})`)
    .option('--mqtt-username <name>', 'user name for that broker')
    .option('--mqtt-password-file <file>', 'file whose first line is the password')
    .addHelpText('after', '\nExample:\n  picket up --peers 5')
    .action(async (options: UpArguments) => {
      const { runUp } = await import('./up-command.ts');
      end(await runUp(options));
    });
}
