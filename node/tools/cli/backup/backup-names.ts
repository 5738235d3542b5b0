/**
 * The names of the backups in a directory, and which of them have expired. A board may have no
 * reliable clock, so backups are ordered by a sequence number. The time in a name is informational.
 */

import { formatZxid, type Zxid } from '../../../core/zxid.ts';
import type { BackupSummary } from '../../../storage/apache/backup-file.ts';

export const BACKUP_SUFFIX = '.backup';
const NAME = /^picket-(\d{6,15})-(\w+)-([0-9a-f]{16}|unknown)-(0x[0-9a-f]+)\.backup$/;

export interface NamedBackup {
  readonly name: string;
  readonly sequence: number;
  /** NaN if the name has no valid time. */
  readonly timeMs: number;
  readonly ensembleId: string | null;
  readonly zxid: Zxid;
}

/** Newest first. Other files are ignored, so they are never counted or deleted. */
export function listBackups(names: readonly string[]): NamedBackup[] {
  const backups = names.flatMap((name) => {
    const [, sequence, time = '', id = '', zxid] = NAME.exec(name) ?? [];
    if (sequence === undefined) return [];
    const ensembleId = id === 'unknown' ? null : id;
    const timeMs = Date.parse(time.replace(/^(\d{4})(..)(..T..)(..)/, '$1-$2-$3:$4:'));
    return [{ name, sequence: Number(sequence), timeMs, ensembleId, zxid: Number(zxid) }];
  });
  // Boards that share a directory may pick the same number, so break ties by name.
  return backups.sort((a, b) => b.sequence - a.sequence || (a.name < b.name ? 1 : -1));
}

export function nextName(
  names: readonly string[],
  { ensembleId, zxid }: Pick<BackupSummary, 'ensembleId' | 'zxid'>,
  now: Date,
): string {
  const sequence = String((listBackups(names)[0]?.sequence ?? 0) + 1).padStart(6, '0');
  const time = now.toISOString().replace(/[-+:]|\.\d+/g, '');
  const parts = ['picket', sequence, time, ensembleId ?? 'unknown', formatZxid(zxid)];
  return parts.join('-') + BACKUP_SUFFIX;
}

/**
 * The backups to delete after `verified` was written, so that `keep` remain. Backups of another or
 * an unknown ensemble never expire, nor do those with a higher zxid: the backups of a wiped or
 * rolled-back ensemble must not displace the ones that could repair it.
 */
export function findExpired(names: readonly string[], verified: string, keep: number): string[] {
  const backups = listBackups(names);
  const index = backups.findIndex(({ name }) => name === verified);
  const verifiedBackup = backups[index];
  if (verifiedBackup === undefined || verifiedBackup.ensembleId === null) return [];
  const superseded = backups
    .slice(index + 1)
    .filter(
      ({ ensembleId, zxid }) =>
        ensembleId === verifiedBackup.ensembleId && zxid <= verifiedBackup.zxid,
    );
  return superseded.slice(keep - 1).map(({ name }) => name);
}
