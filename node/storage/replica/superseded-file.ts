/**
 * The `superseded` file in dataDir records that `picket recover` has replaced this server's
 * ensemble. It keeps the server from voting, so that lost boards cannot form their old quorum while
 * the survivors are unreachable. It also marks an old copy of a server's data, whose successor has
 * the same id (server/runtime/fork-watch.ts). It applies only to the ensemble id that it names.
 */
import { isEnsembleIdText } from '../../core/zab/identity.ts';
import type { Disk } from '../log/disk.ts';
import { SUPERSEDED_FILE_NAME } from '../log/layout.ts';
import { fieldOf, formatStateFile, readStateLines } from './state-file.ts';

export interface SuccessorEnsemble {
  readonly ensembleId: string;
  /** The epoch in which it began; 0 if unknown. A later recovery or restore must skip beyond it. */
  readonly epoch: number;
  /** The sid of the member that reported it, for messages. */
  readonly reportedBy: string;
  /** This server is among its members, as a survivor that has not been recovered yet. */
  readonly listsThisServer: boolean;
  /** It is this server's own ensemble, which has changed its members since this data was copied. */
  readonly isOldCopy?: boolean;
}

/** `ownId` is this server's settled ensemble id. If either id is unreadable, the file applies. */
export function readSuccessor(
  disk: Disk,
  dataDir: string,
  ownId: string | null,
): SuccessorEnsemble | null {
  const lines = readStateLines(disk, dataDir, SUPERSEDED_FILE_NAME);
  const id = fieldOf(lines ?? [], 'id');
  if (lines === null || (ownId !== null && isEnsembleIdText(id) && id !== ownId)) return null;
  const epoch = fieldOf(lines, 'epoch');
  return {
    ensembleId: fieldOf(lines, 'successor') || 'another',
    epoch: /^\d{1,7}$/.test(epoch) ? Number(epoch) : 0,
    reportedBy: fieldOf(lines, 'reportedBy') || '?',
    listsThisServer: fieldOf(lines, 'member') === 'true',
    ...(fieldOf(lines, 'successor') === id && id !== '' && { isOldCopy: true }),
  };
}

export function formatSupersededFile(ownId: string, successor: SuccessorEnsemble): string {
  const comment = successor.isOldCopy
    ? 'This data is an old copy. If all newer data is lost'
    : 'A recovery has replaced this ensemble. After undoing it';
  return formatStateFile(`# ${comment}: picket recover FILE --reinstate`, [
    `id=${ownId}`,
    `successor=${successor.ensembleId}`,
    `epoch=${successor.epoch}`,
    `reportedBy=${successor.reportedBy}`,
    `member=${successor.listsThisServer}`,
  ]);
}
