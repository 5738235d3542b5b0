/** Reads the cluster key, the shared secret with which the boards sign messages. */
import type { ClusterKey } from '../core/boards/key-forms.ts';
import type { PeerConfig } from './peer-config.ts';
import { CLUSTER_KEY, readSecret } from './secret-file.ts';

/** Throws SecretFileError. */
export function readClusterKey(config: Pick<PeerConfig, 'clusterKeyFile'>): ClusterKey | undefined {
  if (config.clusterKeyFile === undefined) return undefined;
  const { text, verbatim } = readSecret(config.clusterKeyFile, CLUSTER_KEY);
  const key = Buffer.from(text);
  return verbatim === undefined ? key : Object.assign(key, { verbatim: Buffer.from(verbatim) });
}
