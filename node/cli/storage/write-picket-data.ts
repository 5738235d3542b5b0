/**
 * Writes a tree as the data of a Picket peer that has never run. The peer's own store does it, in
 * the same way as for a tree that a leader sends: a snapshot, the record that makes it the history,
 * the epochs.
 */

import fs from 'node:fs';
import path from 'node:path';
import { SEGMENT_BYTES_DEFAULT } from '../../config/keys/picket-keys.ts';
import type { DataTree } from '../../core/tree/data-tree.ts';
import type { JournalRecord } from '../../core/zab/journal-record.ts';
import { OsDisk } from '../../log/os-disk.ts';
import { loadSnapshot } from '../../log/snapshots/snapshot-reader.ts';
import { MetricsRegistry } from '../../metrics/metrics.ts';
import { systemTimers } from '../../net/system-clock.ts';
import { Store } from '../../replica/store.ts';
import {
  journalDirectoryOf,
  type PicketDirectories,
  readHistory,
  snapshotDirectoryOf,
} from './picket-data.ts';
import { publishWhole, unfinishedIn } from './staging.ts';
import { TreeCheck } from './tree-check.ts';

export interface Epochs {
  readonly acceptedEpoch: number;
  readonly currentEpoch: number;
}

/** Throws StorageError, also where the directories hold data of Picket already. */
export async function writePicketData(
  directories: PicketDirectories,
  sid: number,
  tree: DataTree,
  epochs: Epochs,
): Promise<void> {
  const { dataDir, dataLogDir } = directories;
  const idFile = path.join(dataDir, 'myid');
  // The journal is published last: without one, no peer starts on the rest.
  const paths = [snapshotDirectoryOf(directories), journalDirectoryOf(directories)];
  if (!fs.existsSync(idFile)) paths.unshift(idFile);
  await publishWhole(paths, async () => {
    const unfinished = { dataDir: unfinishedIn(dataDir), dataLogDir: unfinishedIn(dataLogDir) };
    await write(unfinished, sid, tree, epochs);
    check(unfinished, tree);
    fs.writeFileSync(path.join(unfinished.dataDir, 'myid'), `${sid}\n`, { flush: true });
  });
}

function write(
  directories: PicketDirectories,
  sid: number,
  tree: DataTree,
  epochs: Epochs,
): Promise<void> {
  const zxid = tree.lastZxid;
  const records: JournalRecord[] = [{ type: 'snapshot', zxid, isReset: true }];
  const { acceptedEpoch, currentEpoch } = epochs;
  // A standalone server has no epoch yet.
  if (currentEpoch > 0) records.push({ type: 'epoch', epoch: currentEpoch, base: zxid });
  records.push({ type: 'promise', epoch: acceptedEpoch });
  // A new journal has no vote, because it may follow one that was lost. This one has the vote: the
  // person who imports vouches that it holds everything that the ensemble acknowledged.
  records.push({ type: 'vote', hasVote: true });
  return new Promise((resolve, reject) => {
    const { store } = Store.open({
      disk: new OsDisk(),
      ...directories,
      sid,
      journal: { segmentBytes: SEGMENT_BYTES_DEFAULT, isPacked: false, flushIntervalMs: 0 },
      log: SILENT,
      onFailed: reject,
      onFull: reject,
      onDurable: () => store.close(resolve),
      onSnapshotFailed: reject,
      metrics: new MetricsRegistry(),
      newSeed: undefined,
      defer: setImmediate,
      timers: systemTimers,
    });
    store.writeTree(tree, (error) => {
      if (error !== null) return reject(error);
      // The imported history is the only one, so all of it is committed.
      store.append({ records, committed: zxid, token: 1 });
    });
  });
}

/** Reads everything back as a peer would when it starts. */
function check(directories: PicketDirectories, tree: DataTree): void {
  const disk = new OsDisk();
  const snapshots = snapshotDirectoryOf(directories);
  const history = readHistory(directories);
  const comparison = new TreeCheck(tree, snapshots);
  loadSnapshot(disk, snapshots, history?.snapshotZxid ?? 0, comparison);
  comparison.finish();
}

const SILENT = { debug() {}, info() {}, warn() {}, error() {} };
