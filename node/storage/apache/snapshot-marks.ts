/** The magic number of a ZooKeeper snapshot, and Picket's markers, which ZooKeeper ignores. */
import type { AclList } from '../../core/tree/acl/acl.ts';
import { isEnsembleIdText } from '../../core/zab/identity.ts';

/** "ZKSN". */
export const SNAPSHOT_MAGIC = 0x5a4b534e;
/**
 * "PCKT". In a file that Picket wrote, the header's last long is this mark followed by the server's
 * epoch. ZooKeeper writes -1 there and never reads it.
 */
export const EXPORT_MARK = 0x50434b54;

const ENSEMBLE_SCHEME = 'picket-ensemble';

/**
 * A backup stores its ensemble id in the first entry of its ACL table. No znode refers to that
 * entry, so ZooKeeper discards it. The file's checksum covers it.
 */
export function ensembleMark(ensembleId: string | null): AclList {
  return [{ perms: 0, id: { scheme: ENSEMBLE_SCHEME, id: ensembleId ?? '' } }];
}

export function readEnsembleMark([entry]: AclList = []): string | null {
  return entry?.id.scheme === ENSEMBLE_SCHEME && isEnsembleIdText(entry.id.id) ? entry.id.id : null;
}
