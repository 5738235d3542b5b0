/** Validates every password and key file in a configuration before it is needed. */
import { readMqttLogin } from './keys/mqtt-write-keys.ts';
import type { PeerConfig } from './peer-config.ts';
import {
  CLUSTER_KEY,
  MQTT_LOGIN,
  MQTT_PASSWORD,
  type ReadBytes,
  readSecret,
  SECOND_CLUSTER_KEY,
  type SecretFile,
  SecretFileError,
} from './secret-file.ts';
import type { Settings } from './settings.ts';

/** `isRemoteCheck`: this machine is not one of the servers, so the files may be absent. */
export function checkSecrets(
  settings: Settings,
  config: PeerConfig,
  isRemoteCheck: boolean,
  read: ReadBytes,
): void {
  if (config.clusterKeyFile === undefined && config.secondClusterKeyFile !== undefined)
    settings.warn(SECOND_CLUSTER_KEY.key, `has no effect without ${CLUSTER_KEY.key}`);
  for (const [file, kind] of listSecretFiles(config)) {
    if (file === undefined) continue;
    try {
      const { warning } = readSecret(file, kind, read);
      if (warning !== undefined) settings.warn(kind.key, `${file} ${warning}`);
      if (kind === MQTT_LOGIN) readMqttLogin(config, read);
    } catch (error) {
      if (!(error instanceof SecretFileError)) throw error;
      // EACCES is only a warning: the check may run as a user other than the server's.
      if (isRemoteCheck || error.code === 'EACCES') settings.warn(kind.key, error.reason);
      else settings.problemWithTarget(kind.key, error.reason);
    }
  }
}

export function* listSecretFiles(config: PeerConfig): Generator<[string | undefined, SecretFile]> {
  const brokerPasswordFile = config.mqtt?.passwordFile;
  yield [config.clusterKeyFile, CLUSTER_KEY];
  yield [config.secondClusterKeyFile, SECOND_CLUSTER_KEY];
  yield [brokerPasswordFile, MQTT_PASSWORD];
  yield [config.mqtt?.writes?.loginFile, MQTT_LOGIN];
  for (const [sid, line] of config.power) {
    if (!('access' in line) || line.access.passwordFile === brokerPasswordFile) continue;
    yield [line.access.passwordFile, { ...MQTT_PASSWORD, key: `picket.power.${sid}` }];
  }
}
