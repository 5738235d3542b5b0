/** Checks free space, so that a full disk aborts the run and is not reported as a violation. */
import { OsDisk } from '../../../../storage/log/os-disk.ts';
import { BoardsError, DISK_REMEDY } from '../boards.ts';
import { runsDirectory } from '../cleanup/trust.ts';

/** Free megabytes required per board, to start a run and to keep it running. */
const REQUIRED_MEGABYTES = { start: 40, running: 4 };

export function checkDiskSpace(boards: number, purpose: keyof typeof REQUIRED_MEGABYTES): void {
  const directory = runsDirectory();
  const megabytes = boards * REQUIRED_MEGABYTES[purpose];
  if (new OsDisk().freeBytesSync(directory) >= megabytes * 1e6) return;
  throw new BoardsError(`the boards need ${megabytes} MB free in ${directory}: ${DISK_REMEDY}`);
}
