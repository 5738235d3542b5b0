/** Finds the file system that a path is on, or would be created on, and what backs it. */
import fs from 'node:fs';
import path from 'node:path';
import { attempt, listOrEmpty, readOrEmpty } from '../../common/formats/optional-files.ts';
import { isDirectoryChanging, isDiskStalled } from './disk-stalls.ts';

interface Mount {
  /** As `major:minor`. */
  readonly device: string;
  readonly type: string;
  readonly source: string;
  readonly options: readonly string[];
}

/** Opens a file without needing any permission on it. Node.js has no name for this Linux flag. */
const O_PATH = 0o10000000;
const MEMORY_TYPES = ['tmpfs', 'ramfs', 'devtmpfs', 'rootfs'];
/** The path of a backing file may lead back to its own mount, in another mount namespace. */
const LAYERS_MAX = 4;
const BLOCK_DEVICES = '/sys/class/block';
const BTRFS = '/sys/fs/btrfs';
/** A failed operation may have removed its temporary files again. */
const INODES_NEEDED = 8;

/** The type as shown by `mount`, such as `exfat`; `unknown` without /proc. */
export function detectFileSystem(file: string): string {
  try {
    return findMount(findExistingAncestor(path.resolve(file))).type;
  } catch {
    return 'unknown';
  }
}

/** Whether the file system has free space, but cannot create more files. Both cause ENOSPC. */
export function lacksInodes(file: string): boolean {
  const stats = attempt(() => fs.statfsSync(findExistingAncestor(path.resolve(file))));
  // Some file systems report no counts, and XFS derives its free inodes from the free blocks.
  return stats !== undefined && stats.files > 0 && stats.ffree < INODES_NEEDED && stats.bavail > 0;
}

/**
 * Names the storage of `file`, such as `tmpfs`, if even flushed writes to it do not survive a power
 * loss. Null if they do, or if that is unknown.
 */
export function detectVolatileStorage(file: string, layers = LAYERS_MAX): string | null {
  if (layers === 0) return null;
  try {
    const existing = findExistingAncestor(path.resolve(file));
    const mount = findMount(existing);
    const { type, options } = mount;
    if (MEMORY_TYPES.includes(type)) return type;
    if (type === 'overlay') return inspectOverlay(existing, options, layers - 1);
    const entry = findDeviceEntry(mount);
    return entry === undefined ? null : inspectDevice(entry, layers - 1);
  } catch {
    return null;
  }
}

/**
 * The number of the block device that holds `file`, or else its `st_dev`. They differ on file
 * systems with anonymous device numbers, such as an overlay, or Btrfs with one for each subvolume.
 */
export function findDeviceNumber(file: string): number {
  const existing = findExistingAncestor(path.resolve(file));
  try {
    const mount = findMount(existing);
    const entry = findDeviceEntry(findUpperMount(existing, mount) ?? mount);
    if (entry !== undefined) {
      const [major = 0, minor = 0] = fs.readFileSync(`${entry}/dev`, 'utf8').split(':').map(Number);
      return (major << 8) + (minor & 0xff) + (minor >>> 8) * 2 ** 20;
    }
  } catch {
    // There is no /proc.
  }
  return fs.statSync(existing, { throwIfNoEntry: false })?.dev ?? 0;
}

/** `file` or its nearest ancestor that this user can see. */
export function findExistingAncestor(file: string): string {
  const parent = path.dirname(file);
  return fs.existsSync(file) || parent === file ? file : findExistingAncestor(parent);
}

/** Asks the kernel, because the path alone cannot show that one mount covers another. */
function findMount(file: string): Mount {
  const lines = fs.readFileSync('/proc/self/mountinfo', 'utf8').split('\n');
  const fd = fs.openSync(file, O_PATH);
  try {
    const id = /^mnt_id:\s*(\d+)/m.exec(fs.readFileSync(`/proc/self/fdinfo/${fd}`, 'utf8'))?.[1];
    const fields = lines.find((line) => line.startsWith(`${id} `))?.split(' ') ?? [];
    const [type = 'unknown', source = '', options = ''] = fields.slice(fields.indexOf('-') + 1);
    return {
      device: fields[2] ?? '0:0',
      type,
      source,
      options: options.split(',').map(unescapeOctal),
    };
  } finally {
    fs.closeSync(fd);
  }
}

/** The directory in /sys. It avoids /dev, where the server's systemd unit hides all disks. */
function findDeviceEntry({ device, type, source }: Mount): string | undefined {
  if (fs.existsSync(`/sys/dev/block/${device}`)) return `/sys/dev/block/${device}`;
  if (!source.startsWith('/dev/')) return undefined;
  const named = findNamedDevice(source);
  if (named !== undefined || type !== 'btrfs') return named;
  // The source may be /dev/root. Btrfs lists its devices, but not by mount, so exclude the others.
  const sources = fs.readFileSync('/proc/self/mountinfo', 'utf8').matchAll(/ - btrfs (\S+)/g);
  const taken = Array.from(sources, ([, it = '']) => path.basename(findNamedDevice(it) ?? ''));
  const [only, other] = listOrEmpty(BTRFS)
    .map((id) => listOrEmpty(`${BTRFS}/${id}/devices`))
    .filter((names) => names.length > 0 && names.every((name) => !taken.includes(name)));
  return only === undefined || other !== undefined ? undefined : `${BLOCK_DEVICES}/${only[0]}`;
}

function findNamedDevice(source: string): string | undefined {
  // Bcachefs joins its devices with colons.
  const [first = ''] = unescapeOctal(source).split(':/');
  const name = path.basename(fs.existsSync(first) ? fs.realpathSync(first) : first);
  const entries = listOrEmpty(BLOCK_DEVICES).map((it) => `${BLOCK_DEVICES}/${it}`);
  return entries.find((entry) =>
    first.startsWith('/dev/mapper/') && readOrEmpty(`${entry}/dm/name`).trim() === name
      ? true
      : path.basename(entry) === name,
  );
}

/** The mount of an overlay's upper layer; null if that is not visible from here. */
function findUpperMount(file: string, { options }: Mount): Mount | null {
  const upper = upperDirectoryOf(options);
  if (upper === undefined || !fs.existsSync(upper)) return null;
  return fs.statfsSync(upper).blocks === fs.statfsSync(file).blocks ? findMount(upper) : null;
}

function upperDirectoryOf(options: readonly string[]): string | undefined {
  return options.find((it) => it.startsWith('upperdir='))?.slice('upperdir='.length);
}

function unescapeOctal(text: string): string {
  return text.replace(/\\([0-7]{3})/g, (_, code) => String.fromCharCode(Number.parseInt(code, 8)));
}

/** An overlay writes to its upper layer, and reports the sizes of that layer as its own. */
function inspectOverlay(file: string, options: readonly string[], layers: number): string | null {
  if (options.some((it) => /^(fsync=)?volatile$/.test(it)))
    return 'an overlay that ignores flushes';
  const upper = upperDirectoryOf(options);
  if (upper === undefined) return null;
  const { blocks, bfree, bavail, files } = fs.statfsSync(file);
  const visible = findExistingAncestor(path.resolve(upper));
  if (findMount(visible).type !== 'overlay' && fs.statfsSync(visible).blocks === blocks) {
    const storage = detectVolatileStorage(visible, layers);
    return storage && `an overlay backed by ${storage}`;
  }
  // The layer is outside this container, or was left in the initramfs. A tmpfs reserves no blocks,
  // and by default has one inode per block. It has fewer on a 32-bit kernel with high memory, so
  // also recognize the path that raspi-config uses before Debian 12.
  const isTmpfs = bfree === bavail && (files === blocks || upper === '/upper/data');
  return isTmpfs ? 'an overlay backed by tmpfs' : null;
}

/** `entry` is the directory of a block device in /sys. */
function inspectDevice(entry: string, layers: number): string | null {
  const real = fs.realpathSync(entry);
  const disk = fs.existsSync(`${real}/partition`) ? path.dirname(real) : real;
  if (/\/z?ram\d+$/.test(disk)) return `the RAM disk ${path.basename(disk)}`;
  if (fs.existsSync(`${disk}/loop`)) {
    const image = fs.readFileSync(`${disk}/loop/backing_file`, 'utf8').trimEnd();
    const storage = fs.existsSync(image) ? detectVolatileStorage(image, layers) : null;
    return storage && `a disk image on ${storage}`;
  }
  return null;
}

const measuredBytes = new Map<string, number>();

/** Repeats its last result instead of waiting for the disk. */
export function directoryBytes(directory: string): number {
  const lastBytes = measuredBytes.get(directory);
  if (lastBytes !== undefined && (isDiskStalled() || isDirectoryChanging(directory)))
    return lastBytes;
  let bytes = 0;
  for (const name of fs.readdirSync(directory)) {
    // A file may be removed after the listing.
    const stats = fs.lstatSync(path.join(directory, name), { throwIfNoEntry: false });
    if (stats?.isFile()) bytes += stats.size;
  }
  measuredBytes.set(directory, bytes);
  return bytes;
}
