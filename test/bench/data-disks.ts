/**
 * Gives each server a separate file system on a loop device. The kernel counts all writes to the
 * device, including file system metadata and journaling.
 */

import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { errorMessage } from '../../node/core/system-error.ts';
import { removeDisks, runCommand, tryCommand } from '../helpers/system/system-commands.ts';

/** ZooKeeper preallocates 64 MiB for each log file. */
const IMAGE_BYTES = 768 * 1024 * 1024;
const SECTOR_BYTES = 512;

export interface DiskTraffic {
  readonly bytes: number;
  readonly flushes: number;
}

/** Why loop devices are unavailable, or undefined. */
export function disksMissing(): string | undefined {
  if (process.platform !== 'linux' || process.getuid?.() !== 0)
    return 'mounting an image needs root';
  const disks = new DataDisks(0);
  try {
    disks.add();
    return undefined;
  } catch (error) {
    return errorMessage(error);
  } finally {
    disks.remove();
  }
}

export class DataDisks {
  private readonly dir = fs.mkdtempSync(path.join(os.tmpdir(), 'picket-disks-'));
  private readonly devices: string[] = [];
  private readonly mountPoints: string[] = [];
  private readonly atExit = (): void => removeDisks(this.dir);

  constructor(count: number) {
    // Must run before the handler that removes the parent of the mount points.
    process.prependListener('exit', this.atExit);
    for (let i = 0; i < count; i += 1) this.add();
  }

  get count(): number {
    return this.devices.length;
  }

  /** An empty directory on each disk. */
  get dataDirs(): readonly string[] {
    return this.mountPoints.map((mountPoint) => path.join(mountPoint, 'data'));
  }

  add(): void {
    const image = path.join(this.dir, `${this.devices.length}.img`);
    const mountPoint = path.join(this.dir, String(this.devices.length));
    fs.mkdirSync(mountPoint);
    fs.writeFileSync(image, '');
    fs.truncateSync(image, IMAGE_BYTES);
    // Lazy initialization would write for minutes and distort the counts.
    const noLazyInit = 'lazy_itable_init=0,lazy_journal_init=0';
    runCommand('mkfs.ext4', '-q', '-E', noLazyInit, image);
    runCommand('mount', '-o', 'loop,noatime', image, mountPoint);
    this.mountPoints.push(mountPoint);
    const device = runCommand('findmnt', '-n', '-o', 'SOURCE', mountPoint).trim();
    this.devices.push(path.basename(device));
    fs.mkdirSync(path.join(mountPoint, 'data'));
  }

  /** Syncs, then returns the totals of all devices. */
  traffic(): DiskTraffic {
    for (const mountPoint of this.mountPoints) tryCommand('sync', '-f', mountPoint);
    const all = this.devices.map((device) =>
      parseDiskStat(fs.readFileSync(`/sys/block/${device}/stat`, 'utf8')),
    );
    return {
      bytes: all.reduce((sum, { bytes }) => sum + bytes, 0),
      flushes: all.reduce((sum, { flushes }) => sum + flushes, 0),
    };
  }

  remove(): void {
    process.off('exit', this.atExit);
    removeDisks(this.dir);
  }
}

/** Reads /sys/block/DEVICE/stat; its layout is in the kernel's documentation, block/stat. */
export function parseDiskStat(stat: string): DiskTraffic {
  const fields = stat.trim().split(/\s+/).map(Number);
  return { bytes: (fields[6] ?? 0) * SECTOR_BYTES, flushes: fields[15] ?? 0 };
}
