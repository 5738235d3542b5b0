/** Finds secrets that were replaced while the ensemble still uses the old ones. */
import { createHash } from 'node:crypto';
import { readClusterKey } from '../../../common/config/cluster-key.ts';
import { SET } from '../../../common/config/config-text.ts';
import { linePrints } from '../../../common/config/line-prints.ts';
import type { ConfigReadResult } from '../../../common/config/load-config.ts';
import type { PeerConfig } from '../../../common/config/peer-config.ts';
import {
  CLUSTER_KEY,
  MQTT_LOGIN,
  readSecret,
  SECOND_CLUSTER_KEY,
} from '../../../common/config/secret-file.ts';
import { helpCommand } from '../../../common/formats/command-text.ts';
import { attempt } from '../../../common/formats/optional-files.ts';
import type { BrdsResponse } from '../../../server/admin/words/boards.ts';
import { queryRunningServer } from '../../management/checks/running-server.ts';
import { secretFileOf } from '../../management/connection/client-logins.ts';

const SUPER_DIGEST = 'DigestAuthenticationProvider.superDigest';

/** Compares the key file with the key of the running server. */
export async function checkRunningKey({ config, settings }: ConfigReadResult): Promise<void> {
  if (config.clusterKeyFile === undefined) return;
  const view = await queryRunningServer(config);
  // A server that disagrees with the others may just have been given the right key.
  if (view === undefined || view.leaderSid === null || view.boards.length < 2) return;
  if (view.otherKeySids?.includes(view.leaderSid) || !isKeyReplaced(config, view)) return;
  const isFatal = config.clusterTls === 'prefer' || config.clusterTls === 'require';
  const effect = isFatal ? 'it could not rejoin' : 'the others would ignore its dying gasps';
  settings.warn(
    CLUSTER_KEY.key,
    `${config.clusterKeyFile} is not the key that the running server uses. After a ` +
      `restart, ${effect}; copy the file back from another board: ` +
      `see ${helpCommand('operate/security#cluster-key')}`,
    isFatal ? { code: 'key-changed' } : undefined,
  );
}

/** Compares the digest with the login that `picket init` keeps beside zoo.cfg. */
export function checkSuperLogin({ config, settings }: ConfigReadResult): void {
  const { file, digestAlgorithm, superDigest, installation } = config;
  if (installation !== 'init' || digestAlgorithm === null || superDigest === undefined) return;
  const loginFile = secretFileOf(file, 'super-login');
  const login = attempt(() => readSecret(loginFile, MQTT_LOGIN).text);
  if (login === undefined) return;
  if (superDigest.endsWith(`:${createHash(digestAlgorithm).update(login).digest('base64')}`))
    return;
  settings.warn(
    SUPER_DIGEST,
    `does not match ${loginFile}, with which picket commands log in; finish changing the ` +
      'password, or copy the one that has changed back from another board',
  );
}

export function isKeyReplaced(config: PeerConfig, { lines }: Pick<BrdsResponse, 'lines'>): boolean {
  const running = [lines[CLUSTER_KEY.key], lines[SECOND_CLUSTER_KEY.key]];
  const isReadable = attempt(() => readClusterKey(config)) !== undefined;
  if (!isReadable || running[0] === undefined || running.includes(SET)) return false;
  // In each step of a rotation, the first key is one that the server already accepts.
  return !running.includes(linePrints(config)[CLUSTER_KEY.key]);
}
