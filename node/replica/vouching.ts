/**
 * Whether a peer's data count as complete, so that its vote counts, although the peer cannot know
 * that itself (see core/zab/amnesia.ts). They do where the file `initialize`, ZooKeeper's sign for
 * it, is in dataDir; and for a peer that is alone, as no other knows better.
 */
import path from 'node:path';
import { quorumVerifierOf } from '../config/config-text.ts';
import type { PeerConfig } from '../config/peer-config.ts';
import type { HistoryState } from '../core/zab/history.ts';
import type { Disk } from '../log/disk.ts';
import type { Store } from './store.ts';

export const BOOTSTRAP_MARKER = 'initialize';

export function hasBootstrapMarker(disk: Disk, dataDir: string): boolean {
  return disk.listSync(dataDir).includes(BOOTSTRAP_MARKER);
}

/** Blocks. Call it once the peer serves: until then the marker may be needed again. */
export function removeBootstrapMarker(disk: Disk, dataDir: string): void {
  if (!hasBootstrapMarker(disk, dataDir)) return;
  disk.removeSync(path.join(dataDir, BOOTSTRAP_MARKER));
  disk.syncDirectorySync(dataDir);
}

/** The history, with a vote if its data count as complete. */
export function vouchedFor(
  disk: Disk,
  config: PeerConfig,
  { store, history }: { readonly store: Pick<Store, 'log'>; readonly history: HistoryState },
): HistoryState {
  const { dataDir, sid } = config;
  const { participants } = quorumVerifierOf(config);
  const isAlone = participants.size === 1 && participants.has(sid);
  if (history.hasVote || !(isAlone || hasBootstrapMarker(disk, dataDir))) return history;
  // All further promises of this peer come behind this record in the journal.
  store.log({ type: 'vote', hasVote: true }, history.confirmed, () => undefined);
  return { ...history, hasVote: true };
}
