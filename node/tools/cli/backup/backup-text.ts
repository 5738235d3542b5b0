/** Formats the backup summary that both `picket backup` and `picket restore` print. */

import { printable } from '../../../core/printable.ts';
import { formatZxid } from '../../../core/zxid.ts';
import type { BackupSummary } from '../../../storage/apache/backup-file.ts';

export function describeBackup(file: string, summary: BackupSummary): string {
  const { ensembleId, zxid, epoch, znodes, ephemerals, sessions, digest } = summary;
  return [
    `backup    ${printable(file)}`,
    `ensemble  ${ensembleId ?? 'unknown'}`,
    `state     epoch ${epoch}, zxid ${formatZxid(zxid)}`,
    `tree      ${znodes} znodes, ${ephemerals} of them ephemeral, ${sessions} sessions`,
    `digest    ${digest}\n`,
  ].join('\n');
}
