/** The broker of `--mqtt`: what would otherwise stand only in the peers' logs is said at once. */
import { ZooKeeperError } from '../../client/client-error.ts';
import { BASE_RULE, isUsableBase } from '../../config/keys/mqtt-base.ts';
import { SecretFileError } from '../../config/secret-file.ts';
import { isBrokerUrl } from '../../mqtt/broker-link.ts';
import { BrokerError } from '../../mqtt/cursor-client.ts';
import { askEnsembleId, openCursor, takeOverCommand } from '../mqtt/topic-questions.ts';
import type { UpOptions, UpPlan } from './plan.ts';
import { UpError } from './up-error.ts';

/** Throws UpError. No message repeats the URL, which may hold a password. */
export function checkMqttOptions(options: UpOptions): void {
  const { mqtt, mqttTopic, mqttUsername, mqttPasswordFile } = options;
  if (mqtt !== undefined && !isBrokerUrl(mqtt)) {
    throw UpError.usage(
      '--mqtt must be a broker like mqtt://127.0.0.1:1883 (or mqtts:, ws:, wss:); give a login ' +
        'with --mqtt-username and --mqtt-password-file',
    );
  }
  if (mqttTopic !== undefined && !isUsableBase(mqttTopic)) {
    throw UpError.usage(`--mqtt-topic ${BASE_RULE}`);
  }
  if (mqttPasswordFile !== undefined && mqttUsername === undefined) {
    throw UpError.usage('--mqtt-password-file needs --mqtt-username beside it');
  }
  if (mqttUsername !== undefined && mqtt === undefined) {
    throw UpError.usage('--mqtt-username needs --mqtt beside it');
  }
}

/** The ensemble that has the topic at the broker, if any. Throws UpError. */
export async function askTopicOwner(
  plan: UpPlan,
  print: (text: string) => void,
): Promise<string | undefined> {
  try {
    const client = await openCursor(plan.mqtt);
    await client.close();
    return client.cursor?.ensemble;
  } catch (error) {
    if (error instanceof SecretFileError) throw UpError.usage(error.message);
    if (!(error instanceof BrokerError)) throw error;
    print(`Note: ${error.message}. The peers keep trying.`);
    return undefined;
  }
}

/** Call it when the peers serve. */
export async function warnOfForeignTopic(
  { peers: [peer], mqtt }: UpPlan,
  owner: string | undefined,
  print: (text: string) => void,
): Promise<void> {
  if (owner === undefined || peer === undefined) return;
  try {
    if (owner === (await askEnsembleId({ host: '127.0.0.1', port: peer.clientPort }))) return;
  } catch (error) {
    // The id is closed by an ACL: the peers' logs have the answer.
    if (error instanceof ZooKeeperError) return;
    throw error;
  }
  print(`Note: the topic ${mqtt.topic} belongs to another ensemble, so nothing is published.`);
  print('      To keep both, start again with another --mqtt-topic.');
  print(`      To replace the retained znodes of the other: ${takeOverCommand(peer.configFile)}`);
}
