/** Validates the destination of a backup, and decides how much space must stay free there. */
import fs from 'node:fs';
import path from 'node:path';
import { formatBinaryBytes } from '../../../core/quantities.ts';
import { errorCode } from '../../../core/system-error.ts';
import { ExitCode } from '../../../server/runtime/exit-codes.ts';
import { findDeviceNumber } from '../../../storage/log/file-system.ts';
import {
  type DataDirs,
  journalDirectoryOf,
  snapshotDirectoryOf,
} from '../../../storage/log/layout.ts';
import { OsDisk } from '../../../storage/log/os-disk.ts';
import { releaseKept, releaseKeptIfEnough } from '../../../storage/log/snapshots/kept-space.ts';
import { DEFAULT_DIRECTORY } from '../../management/board/backup-timer.ts';
import { CommandError } from '../../management/command/command-error.ts';
import { warn } from '../../management/command/report.ts';
import { BACKUP_SUFFIX } from './backup-names.ts';

const MIB = 1024 * 1024;
/** Enough free space for a server's journal to grow by two segments of the largest size. */
const RESERVE_BYTES = 128 * MIB;
/** On a small disk that holds no server data, this fraction of the disk is reserved instead. */
const RESERVE_SHARE = 1 / 20;

/** The default backups come unasked, so they leave this much, or a tenth of a small disk. */
const DEFAULT_RESERVE_BYTES = 1024 * MIB;

const RELEASED_HISTORY = 'deleted old snapshots of the history, because the disk is nearly full';

export class NoSpaceError extends CommandError {}

export class Destination {
  readonly directory: string;
  /** Null if the name is to be generated. */
  readonly fileName: string | null;
  /** The directory of the backups that `init` and `join` turn on. */
  readonly isDefault: boolean;
  /** Neither on the data's file system nor on the root file system. */
  readonly isExternal: boolean;
  private readonly isOnDataDisk: boolean;
  /** The server's snapshot directory, if it is on this file system. */
  private readonly snapshots: string | null;

  /** `data` are the directories of this board's server, if it has one. Throws CommandError. */
  constructor(destination: string, data: DataDirs | null, allowsSameDisk: boolean) {
    if (destination === '')
      throw invalid('the destination is empty', 'Name a directory for the backups');
    const target = path.resolve(destination);
    const stat = statIfExists(target);
    if (stat !== undefined && !stat.isDirectory())
      throw invalid(
        `${target} exists`,
        'Backups never overwrite a file: specify a new file or a directory',
      );
    const isFile = stat === undefined && destination.endsWith(BACKUP_SUFFIX);
    this.directory = isFile ? path.dirname(target) : target;
    this.fileName = isFile ? path.basename(target) : null;
    // Never create it: if its disk is not mounted, the backups would end up on the SD card.
    if (!statIfExists(this.directory)?.isDirectory()) {
      const remedy = `Mount its disk, or create it. A file's name must end with ${BACKUP_SUFFIX}`;
      throw invalid(`the directory ${this.directory} does not exist`, remedy);
    }
    const dataDevices = data === null ? [] : dataDirectoriesOf(data).map(deviceOf);
    const device = findDeviceNumber(this.directory);
    this.isOnDataDisk = dataDevices.includes(device);
    const snapshots = data && snapshotDirectoryOf(data);
    this.snapshots = snapshots && deviceOf(snapshots) === device ? snapshots : null;
    this.isExternal = !this.isOnDataDisk && device !== findDeviceNumber('/');
    this.isDefault = target === DEFAULT_DIRECTORY && !this.isExternal;
    if (this.isOnDataDisk && !allowsSameDisk) {
      throw invalid(
        `${this.directory} is on the same file system as the data in ${data?.dataDir}, so one ` +
          'failure would destroy both',
        'Mount another disk there, or pass --allow-same-disk',
      );
    }
  }

  /** Throws unless `remainingBytes` of a backup of `totalBytes` leave the reserve free. */
  requireSpace(remainingBytes: number, totalBytes: number): void {
    const { bavail, blocks, bsize } = fs.statfsSync(this.directory);
    // Some network file systems report no size.
    if (blocks === 0) return;
    // On the data disk, also reserve space for the next snapshot, about the size of the backup.
    const neededBytes = this.isOnDataDisk
      ? RESERVE_BYTES + totalBytes
      : Math.min(RESERVE_BYTES, blocks * bsize * RESERVE_SHARE);
    const spareBytes = Math.min(DEFAULT_RESERVE_BYTES, (blocks * bsize) / 10);
    // `picket doctor` calls a disk nearly full if it has no space for two snapshots.
    const reserveBytes = this.isDefault
      ? Math.max(neededBytes + totalBytes, spareBytes)
      : neededBytes;
    const missingBytes = remainingBytes + reserveBytes - bavail * bsize;
    if (missingBytes <= 0) return;
    if (this.snapshots !== null && releaseKeptIfEnough(new OsDisk(), this.snapshots, missingBytes))
      return warn(RELEASED_HISTORY);
    throw new NoSpaceError(
      `${this.directory} has ${formatBinaryBytes(bavail * bsize)} free, but the backup needs ` +
        `${formatBinaryBytes(remainingBytes)} and must leave ${formatBinaryBytes(reserveBytes)}`,
      ExitCode.snapshotIo,
      'Free up space. Old backups are deleted only after a new one is verified',
    );
  }

  /** Deletes all kept snapshots on this file system. Returns false if there were none. */
  releaseHistory(): boolean {
    const { snapshots } = this;
    if (snapshots === null || releaseKept(new OsDisk(), snapshots, Infinity) === 0) return false;
    warn(RELEASED_HISTORY);
    return true;
  }
}

function invalid(problem: string, remedy: string): CommandError {
  return new CommandError(problem, ExitCode.invalidInvocation, remedy);
}

function statIfExists(file: string): fs.Stats | undefined {
  try {
    return fs.statSync(file);
  } catch (error) {
    if (['ENOENT', 'ENOTDIR'].includes(errorCode(error))) return undefined;
    throw error;
  }
}

/** Includes the `journal` and `snapshots` subdirectories, which may be symlinks to other disks. */
function dataDirectoriesOf(data: DataDirs): string[] {
  return [data.dataDir, data.dataLogDir, journalDirectoryOf(data), snapshotDirectoryOf(data)];
}

function deviceOf(directory: string): number | null {
  return fs.existsSync(directory) ? findDeviceNumber(directory) : null;
}
