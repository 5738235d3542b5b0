/** A full disk on this machine must end a run as what it is, and not as a fault of the peers. */
import { OsDisk } from '../../../log/os-disk.ts';
import { BoardsError, DISK_REMEDY } from '../boards.ts';
import { runsDirectory } from '../cleanup/trust.ts';

/** Free megabytes for each board. */
const NEEDED = { toBegin: 40, toGoOn: 4 };

/** Throws a BoardsError. */
export function checkDiskSpace(boards: number, purpose: keyof typeof NEEDED): void {
  const directory = runsDirectory();
  const megabytes = boards * NEEDED[purpose];
  if (new OsDisk().freeBytesSync(directory) >= megabytes * 1e6) return;
  throw new BoardsError(`the boards need ${megabytes} MB free in ${directory}: ${DISK_REMEDY}`);
}
