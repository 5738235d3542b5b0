/** The names and options of `picket mqtt`. */
import type { Command } from 'commander';
import type { MqttOptions } from './mqtt-command.ts';

const ACTIONS = [
  ['status', 'say which ensemble has the topic at the broker'],
  ['take-over', 'give the topic to this ensemble, which replaces the retained znodes of the other'],
  ['resync', 'make the leader publish the retained state of every znode again'],
] as const;

export function addMqttCommands(program: Command, end: (exitCode: number) => void): void {
  const mqtt = program
    .command('mqtt')
    .description('see or change who has the MQTT topic, or resync it');
  for (const [action, description] of ACTIONS) {
    mqtt
      .command(action)
      .description(description)
      .argument('[file]', 'the zoo.cfg of a peer that runs here', '/etc/picket/zoo.cfg')
      .option('--ensemble <id>', "this ensemble's id from its log, if the peer cannot be asked")
      .action(async (file: string, options: MqttOptions) => {
        const { runMqtt } = await import('./mqtt-command.ts');
        end(await runMqtt(action, file, options));
      });
  }
}
