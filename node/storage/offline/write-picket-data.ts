/**
 * Writes a tree as the initial data of a Picket server. It uses the server's Store in the same way
 * as for a snapshot from a leader: the snapshot, then the reset record, then the epochs.
 */

import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import { SEGMENT_BYTES_DEFAULT } from '../../common/config/keys/picket-keys.ts';
import { MetricsRegistry } from '../../common/metrics/metrics.ts';
import { systemTimers } from '../../common/system/system-clock.ts';
import { SILENT_LOG } from '../../core/log-sink.ts';
import type { DataTree } from '../../core/tree/data-tree.ts';
import type { EnsembleId } from '../../core/zab/identity.ts';
import type { JournalRecord } from '../../core/zab/journal-record.ts';
import { EPOCH_MAX, EPOCH_REMEDY, isNearLastEpoch } from '../../core/zxid.ts';
import { StorageError } from '../log/errors.ts';
import {
  type DataDirs,
  ENSEMBLE_FILE_NAME,
  journalDirectoryOf,
  MY_ID_FILE_NAME,
  snapshotDirectoryOf,
} from '../log/layout.ts';
import { OsDisk } from '../log/os-disk.ts';
import { writePrivateFile } from '../log/private-files.ts';
import { loadSnapshot } from '../log/snapshots/snapshot-reader.ts';
import {
  formatEnsembleFile,
  type RecoveryOrigin,
  writeJournalId,
} from '../replica/ensemble-file.ts';
import { Store } from '../replica/store.ts';
import { readHistory } from './picket-data.ts';
import { stageAndPublish, stagingDirectoryOf } from './staging.ts';
import { TreeCheck } from './tree-check.ts';

export interface Epochs {
  readonly acceptedEpoch: number;
  readonly currentEpoch: number;
}

export interface InitialState extends Epochs {
  readonly ensemble?: EnsembleId;
  readonly origin?: RecoveryOrigin;
  /** They override those in zoo.cfg. As in /zookeeper/config. */
  readonly members?: string;
}

/** Throws StorageError, for example if the directories already contain Picket data. */
export async function writePicketData(
  directories: DataDirs,
  sid: number,
  tree: DataTree,
  { ensemble, origin, ...state }: InitialState,
): Promise<void> {
  requireEpochsLeft(state.acceptedEpoch, 'the data');
  const { dataDir, dataLogDir } = directories;
  const idFile = path.join(dataDir, MY_ID_FILE_NAME);
  // Move the journal into place last: without it, a server does not start from the other files, so
  // it never uses a partial import.
  const paths = [snapshotDirectoryOf(directories), journalDirectoryOf(directories)];
  if (ensemble !== undefined) paths.unshift(path.join(dataDir, ENSEMBLE_FILE_NAME));
  if (!fs.existsSync(idFile)) paths.unshift(idFile);
  await stageAndPublish(paths, async () => {
    const staged = {
      dataDir: stagingDirectoryOf(dataDir),
      dataLogDir: stagingDirectoryOf(dataLogDir),
    };
    await writeStore(staged, sid, tree, state);
    verifyWrittenData(staged, tree);
    writePrivateFile(path.join(staged.dataDir, MY_ID_FILE_NAME), `${sid}\n`);
    if (ensemble === undefined) return;
    const journalId = writeJournalId(new OsDisk(), staged, randomBytes(16).toString('hex'));
    const text = formatEnsembleFile(ensemble, journalId, origin);
    writePrivateFile(path.join(staged.dataDir, ENSEMBLE_FILE_NAME), text);
  });
}

/** Throws StorageError if an ensemble that starts at `epoch` could soon elect no leader. */
export function requireEpochsLeft(epoch: number, source: string, remedy = EPOCH_REMEDY): void {
  if (!isNearLastEpoch(epoch)) return;
  const problem = `with ${source}, only ${EPOCH_MAX - epoch} epochs would be left for elections`;
  throw new StorageError('EpochsExhaustedError', problem, `Instead, ${remedy}`);
}

function writeStore(
  directories: DataDirs,
  sid: number,
  tree: DataTree,
  { acceptedEpoch, currentEpoch, members }: InitialState,
): Promise<void> {
  const zxid = tree.lastZxid;
  const records: JournalRecord[] = [{ type: 'snapshot', zxid, isReset: true }];
  if (members !== undefined)
    records.push({ type: 'members', members: { committed: members, pending: null } });
  // A standalone server has no epoch yet.
  if (currentEpoch > 0) records.push({ type: 'epoch', epoch: currentEpoch, base: zxid });
  records.push({ type: 'promise', epoch: acceptedEpoch });
  // A server with a new journal normally may not vote, because it may have lost an earlier journal.
  // This server may vote: by importing, the operator asserts that the data has every acknowledged
  // write.
  records.push({ type: 'vote', hasVote: true });
  return new Promise((resolve, reject) => {
    const { store } = Store.open({
      disk: new OsDisk(),
      ...directories,
      sid,
      journal: { segmentBytes: SEGMENT_BYTES_DEFAULT, isPacked: false, flushIntervalMs: 0 },
      log: SILENT_LOG,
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

/** Reads everything back as a starting server would. */
function verifyWrittenData(directories: DataDirs, tree: DataTree): void {
  const disk = new OsDisk();
  const snapshots = snapshotDirectoryOf(directories);
  const history = readHistory(directories);
  const comparison = new TreeCheck(tree, snapshots);
  loadSnapshot(disk, snapshots, history?.snapshotZxid ?? 0, comparison);
  comparison.finish();
}
