/** Subcommands and options of `picket mqtt`. */
import type { Command } from 'commander';
import type { MqttOptions } from './mqtt-command.ts';

const ACTIONS = [
  ['status', 'show which ensemble owns the MQTT topic'],
  ['take-over', 'assign the topic to this ensemble and replace its retained znodes'],
  ['resync', 'republish the retained state of every znode'],
] as const;

export function addMqttCommands(program: Command, setExitCode: (exitCode: number) => void): void {
  const example = (action: string): string =>
    `\nExample:\n  ${program.name()} mqtt ${action} /etc/picket/zoo.cfg`;
  const mqtt = program
    .command('mqtt')
    .description('show or change the owner of the MQTT topic, or resync it')
    .addHelpText('after', example('status'));
  for (const [action, description] of ACTIONS) {
    mqtt
      .command(action)
      .description(description)
      .argument('[file]', 'zoo.cfg of a server on this machine', '/etc/picket/zoo.cfg')
      .option('--ensemble <id>', 'ensemble id from the log, for when the server is unreachable')
      .addHelpText('after', example(action))
      .action(async (file: string, options: MqttOptions) => {
        const { runMqtt } = await import('./mqtt-command.ts');
        setExitCode(await runMqtt(action, file, options));
      });
  }
}
