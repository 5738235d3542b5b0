/** Validates every password and key file in a configuration before it is needed. */
import type { PeerConfig } from './peer-config.ts';
import {
  CLUSTER_KEY,
  MQTT_PASSWORD,
  type ReadBytes,
  readSecret,
  type SecretFile,
  SecretFileError,
} from './secret-file.ts';
import type { Settings } from './settings.ts';

/** `isElsewhere`: this machine is not one of the servers, so the files may be absent. */
export function checkSecrets(
  settings: Settings,
  config: PeerConfig,
  isElsewhere: boolean,
  read: ReadBytes,
): void {
  for (const [file, kind] of secretFilesOf(config)) {
    if (file === undefined) continue;
    try {
      const { warning: doubt } = readSecret(file, kind, read);
      if (doubt !== undefined) settings.warn(kind.key, `${file} ${doubt}`);
    } catch (error) {
      if (!(error instanceof SecretFileError)) throw error;
      // Often only the server's user can read a secret, and another user runs the check.
      if (isElsewhere || error.code === 'EACCES') settings.warn(kind.key, error.reason);
      else settings.problemWithTarget(kind.key, error.reason);
    }
  }
}

function* secretFilesOf(config: PeerConfig): Generator<[string | undefined, SecretFile]> {
  const brokers = config.mqtt?.passwordFile;
  yield [config.clusterKeyFile, CLUSTER_KEY];
  yield [brokers, MQTT_PASSWORD];
  for (const [sid, line] of config.power) {
    if (!('access' in line) || line.access.passwordFile === brokers) continue;
    yield [line.access.passwordFile, { ...MQTT_PASSWORD, key: `picket.power.${sid}` }];
  }
}
