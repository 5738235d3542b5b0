/** The zoo.cfg keys for MQTT writes, including the login that those writes use. */
import { createHash } from 'node:crypto';
import { isInSubtree } from '../../../core/tree/path.ts';
import type { MqttConfig, PeerConfig } from '../peer-config.ts';
import { MQTT_LOGIN, type ReadBytes, readSecret, SecretFileError } from '../secret-file.ts';
import type { Settings } from '../settings.ts';
import type { PicketValues } from './picket-keys.ts';

const WRITABLE_KEY = 'picket.mqtt.writable';

export function readMqttWrites(settings: Settings, keys: PicketValues): Pick<MqttConfig, 'writes'> {
  const subtrees = keys[WRITABLE_KEY];
  if (subtrees.length === 0) return {};
  if (subtrees.some((path) => isInSubtree(path, '/zookeeper'))) {
    settings.problem(WRITABLE_KEY, 'must not list /zookeeper, which cannot be written over MQTT');
  }
  const perMinute = keys['picket.mqtt.writesPerMinute'];
  return { writes: { subtrees, perMinute, loginFile: keys['picket.mqtt.loginFile'] } };
}

/** Reports other zoo.cfg keys that restrict MQTT writes or leave them unprotected. */
export function checkMqttWrites(settings: Settings, config: PeerConfig): void {
  const writes = config.mqtt?.writes;
  if (writes === undefined) return;
  if (writes.loginFile !== undefined && config.digestAlgorithm === null) {
    settings.problemWithTarget(
      MQTT_LOGIN.key,
      'requires DigestAuthenticationProvider.enabled=true',
    );
  }
  if (!config.extendedTypesEnabled) {
    const problem = 'writes with a request id are refused, because their receipts are TTL znodes';
    settings.warn(WRITABLE_KEY, `${problem}; set extendedTypesEnabled=true`);
  }
  if (config.skipAcl) {
    settings.warn(WRITABLE_KEY, 'no ACL protects these paths from MQTT clients; remove skipACL');
  }
}

/** `user:password`, or undefined for no login. Throws SecretFileError. */
export function readMqttLogin(config: PeerConfig, read?: ReadBytes): string | undefined {
  const { mqtt, digestAlgorithm, superDigest } = config;
  const file = mqtt?.writes?.loginFile;
  if (file === undefined) return undefined;
  const login = readSecret(file, MQTT_LOGIN, read).text;
  const [, user] = /^([^:]+):./.exec(login) ?? [];
  if (user === undefined) {
    throw new SecretFileError(MQTT_LOGIN, `the first line of ${file} must be USER:PASSWORD`);
  }
  const hash = createHash(digestAlgorithm ?? 'sha1').update(login);
  if (`${user}:${hash.digest('base64')}` === superDigest) {
    const problem = `${file} has the super user's login, which ACLs do not restrict; use another`;
    throw new SecretFileError(MQTT_LOGIN, problem);
  }
  return login;
}
