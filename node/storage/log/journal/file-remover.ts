/** Removes obsolete segments and snapshots. A damaged one may be missing, or have to be kept. */
import { errorCode } from '../../../core/system-error.ts';
import { DAMAGED_SUFFIX } from '../damaged-files.ts';
import type { Disk, Done } from '../disk.ts';

export class FileRemover {
  /** By path: what to do with each damaged file once it is obsolete. */
  readonly damaged = new Map<string, 'keep' | 'delete'>();
  private readonly disk: Pick<Disk, 'rename' | 'remove'>;

  constructor(disk: Pick<Disk, 'rename' | 'remove'>) {
    this.disk = disk;
  }

  remove(file: string, done: Done): void {
    const action = this.damaged.get(file);
    if (action === undefined) return this.disk.remove(file, done);
    this.damaged.delete(file);
    const finish: Done = (error) => done(errorCode(error) === 'ENOENT' ? null : error);
    if (action === 'keep') this.disk.rename(file, file + DAMAGED_SUFFIX, finish);
    else this.disk.remove(file, finish);
  }
}
