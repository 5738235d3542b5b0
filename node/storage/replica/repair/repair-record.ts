/**
 * The file `repair` exists from before a repair moves anything until the server has regained its
 * vote. It holds what the server would otherwise forget with its journal. It is in the snapshot
 * directory, so that whatever sets the data aside or replaces it also removes the record.
 */
import path from 'node:path';
import { crc32 } from 'node:zlib';
import { type EnsembleId, parseEnsembleId } from '../../../core/zab/identity.ts';
import type { StoredMembership } from '../../../core/zab/journal-record.ts';
import { parseConfigVersion, type VoterList } from '../../../core/zab/voter-list.ts';
import type { Disk } from '../../log/disk.ts';
import { type DataDirs, snapshotDirectoryOf } from '../../log/layout.ts';
import { removeIfExists } from '../../log/replace-file.ts';
import { fieldOf, readStateLines, writeStateFileSync } from '../state-file.ts';

export interface RepairRecord {
  /** Counts the repairs of this data directory, from 1. */
  readonly number: number;
  readonly ensemble: EnsembleId;
  /** The new journal keeps the id of the damaged one, and with it the `ensemble` file. */
  readonly journalId: string;
  /** The leader's voters. */
  readonly voters: VoterList;
  /** The leader's committed configuration; null if the ensemble was never reconfigured. */
  readonly members: string | null;
}

const RECORD_NAME = 'repair';
const FILE_HEADER =
  '# This server is repairing its data, and has no vote: see picket help operate/recovery';

/** Also true for a damaged record, which must still keep the server from voting. */
export function hasRepairRecord(disk: Disk, dirs: DataDirs): boolean {
  return disk.listSync(snapshotDirectoryOf(dirs)).includes(RECORD_NAME);
}

/** Null if the record is missing or damaged. */
export function readRepairRecord(disk: Disk, dirs: DataDirs): RepairRecord | null {
  const lines = readStateLines(disk, snapshotDirectoryOf(dirs), RECORD_NAME) ?? [];
  const json = fieldOf(lines, 'record');
  if (json === '' || fieldOf(lines, 'crc') !== `${crc32(json)}`) return null;
  const fields: Record<string, unknown> = Object(JSON.parse(json));
  const { number, journalId, voters, members, ensemble: id } = fields;
  const ensemble = parseEnsembleId(id);
  if (!ensemble || typeof number !== 'number') return null;
  if (typeof journalId !== 'string' || typeof voters !== 'string') return null;
  const text = typeof members === 'string' ? members : null;
  return { number, ensemble, journalId, voters, members: text };
}

export function writeRepairRecord(disk: Disk, dirs: DataDirs, record: RepairRecord): void {
  const json = JSON.stringify(record);
  const text = `${FILE_HEADER}\nrecord=${json}\ncrc=${crc32(json)}\n`;
  writeStateFileSync(disk, snapshotDirectoryOf(dirs), RECORD_NAME, text);
}

export function removeRepairRecord(disk: Disk, dirs: DataDirs): void {
  removeIfExists(disk, path.join(snapshotDirectoryOf(dirs), RECORD_NAME));
  disk.syncDirectorySync(snapshotDirectoryOf(dirs));
}

/** The members of the record, unless the journal has caught up with them. */
export function newestMembers(
  stored: StoredMembership | null,
  record: RepairRecord | null,
): StoredMembership | null {
  const committed = record?.members ?? '';
  const isNewer = parseConfigVersion(committed) > parseConfigVersion(stored?.committed ?? '');
  return isNewer ? { committed, pending: null } : stored;
}
