/**
 * The `ensemble` file in dataDir stores this server's ensemble id (core/zab/identity.ts).
 *
 * The ensemble id is valid for only one journal. Each journal has a random journal id, stored as an
 * empty marker file `ID.id` in its directory, and the `ensemble` file repeats that id. Removing,
 * importing or replacing the journal therefore invalidates the ensemble id.
 *
 * After `picket recover`, the file also records the origin of the new id, which the other surviving
 * servers need in order to join.
 */
import path from 'node:path';
import type { Log } from '../../core/log-sink.ts';
import {
  type EnsembleId,
  isEnsembleIdText,
  withPreviousIds,
  withRestore,
} from '../../core/zab/identity.ts';
import type { Zxid } from '../../core/zxid.ts';
import type { Disk } from '../log/disk.ts';
import { segmentSeq } from '../log/journal/segment-header.ts';
import { type DataDirs, ENSEMBLE_FILE_NAME, journalDirectoryOf } from '../log/layout.ts';
import { fieldOf, formatStateFile, readStateLines } from './state-file.ts';

const JOURNAL_ID_MARKER = /^[0-9a-f]{32}\.id$/;

/** Describes how `picket recover` formed a new ensemble after the permanent loss of a quorum. */
export interface RecoveryOrigin {
  /** The ensemble ids that the surviving servers had before the recovery. */
  readonly previousIds: readonly string[];
  /** The last transaction that was recovered. */
  readonly zxid: Zxid;
  /** The servers that vote in the first election. The first one is the source of the data. */
  readonly founders: readonly number[];
}

/**
 * Returns the journal id, or null if there is none. Removes stale markers. Call before recovery
 * creates a new journal.
 */
export function readJournalId(disk: Disk, { dataLogDir }: DataDirs): string | null {
  const directory = journalDirectoryOf({ dataLogDir });
  const names = disk.listSync(directory);
  const markers = names.filter((name) => JOURNAL_ID_MARKER.test(name));
  const hasJournal = names.some((name) => segmentSeq(name) !== null);
  // Two markers mean that one journal was copied over another.
  if (hasJournal && markers.length === 1) return path.basename(markers[0] ?? '', '.id');
  for (const marker of markers) disk.removeSync(path.join(directory, marker));
  if (markers.length > 0) disk.syncDirectorySync(directory);
  return null;
}

/** Like `readJournalId`, but it never writes, and does not require a segment. */
export function peekJournalId(disk: Disk, dirs: DataDirs): string | null {
  const names = disk.listSync(journalDirectoryOf(dirs));
  const [marker, other] = names.filter((name) => JOURNAL_ID_MARKER.test(name));
  return marker === undefined || other !== undefined ? null : path.basename(marker, '.id');
}

/** Returns the settled ensemble id, or null. For tools: it never writes or flushes. */
export function peekEnsembleId(disk: Disk, { dataDir, dataLogDir }: DataDirs): string | null {
  const lines = readStateLines(disk, dataDir, ENSEMBLE_FILE_NAME) ?? [];
  const names = disk.listSync(journalDirectoryOf({ dataLogDir }));
  const isValid = names.some((name) => lines.includes(`journal=${path.basename(name, '.id')}`));
  const id = lines.find((line) => line.startsWith('id='))?.slice('id='.length);
  return isValid && lines.includes('state=settled') && isEnsembleIdText(id) ? id : null;
}

/** Whether the data was recovered, or was restored and has no settled id yet. */
export function isRestoredOrRecovered(disk: Disk, dataDir: string): boolean {
  const lines = readStateLines(disk, dataDir, ENSEMBLE_FILE_NAME) ?? [];
  const isRestored = lines.some((line) => line.startsWith('replacedIds='));
  return (isRestored && lines.includes('state=provisional')) || readOrigin(disk, dataDir) !== null;
}

/** Durably creates the marker for a new journal id, which is 32 random hexadecimal digits. */
export function writeJournalId(disk: Disk, { dataLogDir }: DataDirs, id: string): string {
  const directory = journalDirectoryOf({ dataLogDir });
  disk.openSync(path.join(directory, `${id}.id`), 'create').closeSync();
  disk.syncDirectorySync(directory);
  return id;
}

/** Returns null if this journal has no ensemble id; the next leader then supplies one. */
export function readEnsembleId(
  disk: Disk,
  dataDir: string,
  journalId: string,
  log: Log,
): EnsembleId | null {
  const lines = readStateLines(disk, dataDir, ENSEMBLE_FILE_NAME);
  if (lines === null) return null;
  const readField = (key: string): string => fieldOf(lines, key);
  const [id, state, epoch] = [readField('id'), readField('state'), readField('epoch')];
  const file = path.join(dataDir, ENSEMBLE_FILE_NAME);
  if (!isEnsembleIdText(id) || !/^(settled|provisional)$/.test(state) || !/^\d{1,9}$/.test(epoch)) {
    log.warn(`ignoring ${file}, which is damaged; this server takes the id of its next leader`);
    return null;
  }
  if (readField('journal') !== journalId) {
    log.info(`ignoring ${file}, which belongs to another journal`);
    return null;
  }
  // The previous process may have been killed between renaming the file and flushing the directory.
  // Flush now, so that a power failure cannot lose an id that this process has already used.
  disk.syncDirectorySync(dataDir);
  const ensemble = { id, isSettled: state === 'settled', epoch: Number(epoch) };
  const restored = withRestore(ensemble, readField('backup'), readField('replacedIds').split(','));
  return withPreviousIds(restored, readField('previousIds').split(','));
}

/**
 * Null unless `picket recover` has written the file. The origin is valid only for the ensemble id
 * in the returned `id`.
 */
export function readOrigin(
  disk: Disk,
  dataDir: string,
): (RecoveryOrigin & { readonly id: string }) | null {
  const lines = readStateLines(disk, dataDir, ENSEMBLE_FILE_NAME) ?? [];
  const [zxid, founders] = [fieldOf(lines, 'recoveredZxid'), fieldOf(lines, 'founders')];
  if (!/^0x[0-9a-f]{1,14}$/.test(zxid) || !/^\d+(,\d+)*$/.test(founders)) return null;
  return {
    id: fieldOf(lines, 'id'),
    previousIds: fieldOf(lines, 'previousIds').split(',').filter(isEnsembleIdText),
    zxid: Number(zxid),
    founders: founders.split(',').map(Number),
  };
}

/** The last transaction of the ensemble that this server left to run standalone; otherwise 0. */
export function readFormerZxid(disk: Disk, dataDir: string): Zxid {
  const lines = readStateLines(disk, dataDir, ENSEMBLE_FILE_NAME) ?? [];
  return Number(fieldOf(lines, 'formerZxid')) || 0;
}

export function formatEnsembleFile(
  ensemble: EnsembleId & { readonly formerZxid?: Zxid },
  journalId: string,
  origin?: RecoveryOrigin,
): string {
  const { id, isSettled, epoch, restore, formerZxid } = ensemble;
  const { previousIds } = origin ?? ensemble;
  const comment =
    '# The ensemble to which this data belongs. To join another one: picket set-aside';
  return formatStateFile(comment, [
    `id=${id}`,
    `state=${isSettled ? 'settled' : 'provisional'}`,
    `epoch=${epoch}`,
    ...(previousIds === undefined ? [] : [`previousIds=${previousIds.join()}`]),
    ...(origin === undefined ? [] : formatOrigin(origin)),
    ...(restore ? [`backup=${restore.backup}`, `replacedIds=${restore.replacedIds.join()}`] : []),
    ...(formerZxid ? [`formerZxid=0x${formerZxid.toString(16)}`] : []),
    `journal=${journalId}`,
  ]);
}

function formatOrigin({ zxid, founders }: RecoveryOrigin): string[] {
  return [`recoveredZxid=0x${zxid.toString(16)}`, `founders=${founders.join()}`];
}
