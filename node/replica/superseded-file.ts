/**
 * The `superseded` file in dataDir records that `picket recover` has replaced this server's
 * ensemble. It keeps the server from voting, so that lost boards cannot form their old quorum while
 * the survivors are unreachable. It applies only to the ensemble id that it names.
 */
import type { Disk } from '../log/disk.ts';
import { fieldOf, readStateLines } from './state-file.ts';

export const SUPERSEDED_FILE_NAME = 'superseded';

export interface SuccessorEnsemble {
  readonly ensembleId: string;
  /** The member that reported it. */
  readonly sid: number;
  /** This server is among its members, as a survivor that has not been recovered yet. */
  readonly listsThisServer: boolean;
}

/** `ownId` is this server's settled ensemble id. */
export function readSuccessor(
  disk: Disk,
  dataDir: string,
  ownId: string | null,
): SuccessorEnsemble | null {
  const lines = readStateLines(disk, dataDir, SUPERSEDED_FILE_NAME) ?? [];
  if (fieldOf(lines, 'id') !== ownId) return null;
  return {
    ensembleId: fieldOf(lines, 'successor'),
    sid: Number(fieldOf(lines, 'reportedBy')),
    listsThisServer: fieldOf(lines, 'member') === 'true',
  };
}

export function formatSupersededFile(ownId: string, successor: SuccessorEnsemble): string {
  return [
    '# A recovery has replaced this ensemble. After undoing it: picket recover FILE --reinstate',
    `id=${ownId}`,
    `successor=${successor.ensembleId}`,
    `reportedBy=${successor.sid}`,
    `member=${successor.listsThisServer}\n`,
  ].join('\n');
}
