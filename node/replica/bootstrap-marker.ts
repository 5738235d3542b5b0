/**
 * A server that may have lost data normally cannot vote (see core/zab/amnesia.ts). This module
 * grants it the right to vote if dataDir contains ZooKeeper's bootstrap marker, the file
 * `initialize`, or if the server is the only voter.
 */
import path from 'node:path';
import { buildQuorumVerifier } from '../config/config-text.ts';
import type { PeerConfig } from '../config/peer-config.ts';
import type { HistoryState } from '../core/zab/history.ts';
import type { StoredMembership } from '../core/zab/journal-record.ts';
import type { Disk } from '../log/disk.ts';
import type { Store } from './store.ts';

interface RecoveredState {
  readonly store: Pick<Store, 'log'>;
  readonly history: HistoryState;
  readonly members?: StoredMembership | null;
}

export const BOOTSTRAP_MARKER = 'initialize';

export function hasBootstrapMarker(disk: Disk, dataDir: string): boolean {
  return disk.listSync(dataDir).includes(BOOTSTRAP_MARKER);
}

/** Call this only once the server is serving; until then the marker may be needed again. */
export function removeBootstrapMarker(disk: Disk, dataDir: string): void {
  if (!hasBootstrapMarker(disk, dataDir)) return;
  disk.removeSync(path.join(dataDir, BOOTSTRAP_MARKER));
  disk.syncDirectorySync(dataDir);
}

export function withBootstrapVote(
  disk: Disk,
  config: PeerConfig,
  { store, history, members = null }: RecoveredState,
): HistoryState {
  const { dataDir, sid } = config;
  const { participants } = buildQuorumVerifier(config);
  // After a reconfiguration, zoo.cfg no longer determines the voters.
  const isOnlyVoter = participants.size === 1 && participants.has(sid) && members === null;
  if (history.hasVote || !(isOnlyVoter || hasBootstrapMarker(disk, dataDir))) return history;
  // No need to wait for the flush: this record becomes durable before any later epoch record.
  store.log({ type: 'vote', hasVote: true }, history.confirmed, () => undefined);
  return { ...history, hasVote: true };
}
