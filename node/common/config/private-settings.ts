/**
 * The settings that should be the same on all servers, but hold passwords, user names or znode
 * paths. `brds` reports them to any caller, so each is reduced to a fingerprint under the cluster
 * key. Unlike a plain hash, that lets nobody without the key test a guess.
 */

import { createHmac } from 'node:crypto';
import type { ClusterKey } from '../../core/boards/key-forms.ts';
import { NOT_SET, SET, type SharedSettings } from './config-text.ts';
import { readJaasFile } from './jaas.ts';
import type { PeerConfig } from './peer-config.ts';
import { CLUSTER_KEY, readSecret } from './secret-file.ts';

const FINGERPRINT_CHARS = 6;

/**
 * Each value is NOT_SET, SET or a fingerprint. The JAAS users in `omitted` do not count. Throws
 * JaasError or SecretFileError.
 */
export function privateSettings(
  config: PeerConfig,
  key: ClusterKey | undefined,
  omitted: readonly string[] = [],
): SharedSettings {
  const { sasl, logins, mqtt, clusterKeyFile } = config;
  const jaas = sasl.jaasFile === undefined ? undefined : readJaasFile(sasl.jaasFile);
  const users = jaas?.has(sasl.serverSection) ? [...jaas.users(sasl.serverSection)] : [];
  const entries = Object.entries({
    'picket.sasl.jaasFile': users
      .filter(([name]) => !omitted.includes(name))
      .map((user) => JSON.stringify(user)),
    'DigestAuthenticationProvider.superDigest': config.superDigest,
    'SASLAuthenticationProvider.superPassword': logins.superPassword?.reveal(),
    'X509AuthenticationProvider.superUser': logins.x509SuperUser,
    superUser: logins.saslSuperUsers,
    letAnySaslUserDoX: logins.anySaslUser,
    ensembleAuthName: logins.ensembleNames,
    ...(mqtt && {
      'picket.mqtt.topic': mqtt.topic,
      'picket.mqtt.include': mqtt.include,
      'picket.mqtt.exclude': mqtt.exclude,
      'picket.mqtt.writable': mqtt.writes?.subtrees,
    }),
  });
  const isGuessable = clusterKeyFile && readSecret(clusterKeyFile, CLUSTER_KEY).isGuessable;
  const conceal = (name: string, values: readonly string[]): string => {
    if (values.length === 0) return NOT_SET;
    // During a rotation, the servers differ in which key comes first.
    if (key === undefined || isGuessable || key.second !== undefined) return SET;
    return fingerprint(key.first, name, values);
  };
  return Object.fromEntries(
    entries.map(([name, value = []]) => [name, conceal(name, [value].flat().sort())]),
  );
}

export function fingerprint(key: Uint8Array, name: string, values: readonly string[]): string {
  const mac = createHmac('sha256', key).update(`picket setting ${name} ${JSON.stringify(values)}`);
  return mac.digest('hex').slice(0, FINGERPRINT_CHARS);
}
