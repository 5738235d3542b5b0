/**
 * Reads the kernel's statistics for a disk: the bytes written and, for an
 * eMMC, the wear level. Plain SD cards do not report wear.
 */
import fs from 'node:fs';
import path from 'node:path';

const SECTOR_BYTES = 512;
/** The index of the "sectors written" field in /sys/block/<device>/stat. */
const SECTORS_WRITTEN = 6;

export interface FlashDevice {
  /** The kernel's name, such as `mmcblk0`. */
  readonly name: string;
  /** An SD card or an eMMC. */
  readonly isCard: boolean;
  readonly sizeBytes: number;
  /** Written by all processes since boot. */
  readonly writtenBytes: number;
  /** Written since the file system was created; null unless it is ext4. */
  readonly lifetimeBytes: number | null;
  /** Upper bound of the used lifetime, as reported by an eMMC; null if not reported. */
  readonly usedPercent: number | null;
}

/**
 * Returns null unless this is a block device with write statistics. sysfs is read from
 * `<root>/sys`. `device` is a device number.
 */
export function readFlashDevice(device: number, root = '/'): FlashDevice | null {
  const block = findBlockDevice(root, device);
  if (block === null) return null;
  const { name, disk, partition } = block;
  try {
    const stat = fs.readFileSync(path.join(disk, 'stat'), 'utf8').trim().split(/\s+/);
    const ext4 = path.join(root, 'sys/fs/ext4', partition, 'lifetime_write_kbytes');
    const lifetimeKbytes = readText(ext4);
    return {
      name,
      isCard: name.startsWith('mmcblk'),
      sizeBytes: Number(fs.readFileSync(path.join(disk, 'size'), 'utf8')) * SECTOR_BYTES,
      writtenBytes: Number(stat[SECTORS_WRITTEN]) * SECTOR_BYTES,
      lifetimeBytes: lifetimeKbytes === null ? null : Number(lifetimeKbytes) * 1024,
      usedPercent: parseUsedPercent(readText(path.join(disk, 'device/life_time'))),
    };
  } catch {
    // The device has been removed since it was found.
    return null;
  }
}

export interface BlockDevice {
  /** The kernel's name, such as `mmcblk0`. */
  readonly name: string;
  /** The sysfs directory of the whole device. */
  readonly disk: string;
  /** The partition that holds the file system, such as `mmcblk0p2`. */
  readonly partition: string;
}

/** Null for in-memory, network and container file systems, which have nothing to wear out. */
export function findBlockDevice(root: string, device: number): BlockDevice | null {
  const major = (device >>> 8) & 0xfff;
  const minor = (device & 0xff) | ((device >>> 12) & 0xfff00);
  try {
    const partition = fs.realpathSync(path.join(root, `sys/dev/block/${major}:${minor}`));
    const isPartition = fs.existsSync(path.join(partition, 'partition'));
    const disk = isPartition ? path.dirname(partition) : partition;
    return { name: path.basename(disk), disk, partition: path.basename(partition) };
  } catch {
    return null;
  }
}

/** `life_time` has one number per flash cell type: n means up to n × 10 % worn, and 0 unknown. */
export function parseUsedPercent(lifeTime: string | null): number | null {
  const used = Math.max(0, ...(lifeTime?.trim().split(/\s+/) ?? []).map(Number));
  return used > 0 ? used * 10 : null;
}

function readText(file: string): string | null {
  try {
    return fs.readFileSync(file, 'utf8');
  } catch {
    return null;
  }
}
