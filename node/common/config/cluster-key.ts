/** Reads the cluster key, the shared secret with which the boards sign messages. */
import type { ClusterKey } from '../../core/boards/key-forms.ts';
import type { PeerConfig } from './peer-config.ts';
import { CLUSTER_KEY, readSecret, SECOND_CLUSTER_KEY, type SecretFile } from './secret-file.ts';

/** Throws SecretFileError. */
export function readClusterKey({
  clusterKeyFile,
  secondClusterKeyFile,
}: Pick<PeerConfig, 'clusterKeyFile' | 'secondClusterKeyFile'>): ClusterKey | undefined {
  if (clusterKeyFile === undefined) return undefined;
  const first = readKey(clusterKeyFile, CLUSTER_KEY);
  if (secondClusterKeyFile === undefined) return { first };
  return { first, second: readKey(secondClusterKeyFile, SECOND_CLUSTER_KEY) };
}

function readKey(file: string, kind: SecretFile): Uint8Array {
  return Buffer.from(readSecret(file, kind).text);
}
