/** Checks the MQTT options up front, so that problems do not show only in server logs. */
import { ZooKeeperError } from '../../../client/session/client-error.ts';
import { availableMemory } from '../../../common/config/available-memory.ts';
import { findUrlMistake } from '../../../common/config/keys/key-formats.ts';
import { BASE_RULE, isValidBaseTopic } from '../../../common/config/keys/mqtt-base.ts';
import { readMqtt } from '../../../common/config/keys/mqtt-keys.ts';
import { isTlsBroker } from '../../../common/config/keys/mqtt-tls-keys.ts';
import { readPicketKeys } from '../../../common/config/keys/picket-values.ts';
import { SecretFileError } from '../../../common/config/secret-file.ts';
import { Findings, Settings } from '../../../common/config/settings.ts';
import { isBrokerUrl } from '../../../server/mqtt/broker-link.ts';
import { BrokerError } from '../../../server/mqtt/cursor-client.ts';
import { CommandError } from '../../management/command/command-error.ts';
import { fetchBridgeId, openCursor, takeOverCommand } from '../mqtt/topic-queries.ts';
import { listMqttTlsFiles, mqttFeatureLines, type UpOptions, type UpPlan } from './plan.ts';

/** Throws CommandError. Messages never include the URL, which may contain a password. */
export function checkMqttOptions(options: UpOptions): void {
  const { mqtt, mqttTopic, mqttUsername, mqttPasswordFile } = options;
  const mistake = findUrlMistake(mqtt ?? '');
  if (mistake !== undefined) throw new CommandError(`--mqtt ${mistake}`);
  if (mqtt !== undefined && !isBrokerUrl(mqtt)) {
    throw new CommandError(
      '--mqtt must be a broker URL like mqtt://127.0.0.1:1883 (or mqtts:, ws:, wss:); pass ' +
        'credentials with --mqtt-username and --mqtt-password-file',
    );
  }
  if (mqttTopic !== undefined && !isValidBaseTopic(mqttTopic)) {
    throw new CommandError(`--mqtt-topic ${BASE_RULE}`);
  }
  if (mqttPasswordFile !== undefined && mqttUsername === undefined) {
    throw new CommandError('--mqtt-password-file requires --mqtt-username');
  }
  if (mqttUsername !== undefined && mqtt === undefined) {
    throw new CommandError('--mqtt-username requires --mqtt');
  }
  if (options.mqttKeyStorePasswordFile !== undefined && options.mqttKeyStore === undefined) {
    throw new CommandError('--mqtt-key-store-password-file requires --mqtt-key-store');
  }
  if (listMqttTlsFiles(options).size > 0 && !isTlsBroker(mqtt ?? '')) {
    throw new CommandError(
      '--mqtt-ca-file and --mqtt-key-store require --mqtt with mqtts: or wss:',
    );
  }
  if (options.mqttWritable !== undefined) checkWritable(options);
}

/** Applies the server's own rules for `picket.mqtt.writable`. */
function checkWritable(options: UpOptions): void {
  if (options.mqttWritable?.trim() === '') {
    throw new CommandError('--mqtt-writable is empty: name a subtree, like /home');
  }
  const findings = new Findings();
  const lines = ['picket.mqtt.url=mqtt://127.0.0.1', ...mqttFeatureLines(options)];
  const settings = new Settings('', lines.join('\n'), findings);
  readMqtt(settings, readPicketKeys(settings, availableMemory()));
  const [problem] = findings.problems;
  if (problem !== undefined) throw new CommandError(`--mqtt-writable ${problem.message}`);
}

/** The ensemble that owns the topic at the broker, if any. Throws CommandError. */
export async function queryTopicOwner(
  plan: UpPlan,
  print: (text: string) => void,
): Promise<string | undefined> {
  try {
    const client = await openCursor(plan.mqtt);
    await client.close();
    return client.cursor?.ensemble;
  } catch (error) {
    if (error instanceof SecretFileError) throw new CommandError(error.message);
    if (!(error instanceof BrokerError)) throw error;
    print(`Note: ${error.message}. The servers keep trying.`);
    return undefined;
  }
}

/** Call once the servers are serving. */
export async function warnAboutForeignTopic(
  { peers: [server], mqtt }: UpPlan,
  owner: string | undefined,
  print: (text: string) => void,
): Promise<void> {
  if (owner === undefined || server === undefined) return;
  try {
    if (owner === (await fetchBridgeId({ host: '127.0.0.1', port: server.clientPort }))) return;
  } catch (error) {
    // Skip the warning if an ACL hides this ensemble's id. The servers still log any conflict.
    if (error instanceof ZooKeeperError) return;
    throw error;
  }
  print(`Note: the topic ${mqtt.topic} belongs to another ensemble, so nothing is published.`);
  print('      To keep both, start again with another --mqtt-topic.');
  print(
    `      To replace the other ensemble's retained znodes: ${takeOverCommand(server.configFile)}`,
  );
}
