/**
 * The medium of one board: an ext4 file system of its own in an image file. It fills up for real,
 * it turns read-only as that of a failing card does (the kernel finds an error in it), and it can
 * be stopped as by a power cut: whatever no flush has covered never reaches the image.
 */
import fs from 'node:fs';
import path from 'node:path';
import { attempt, command } from './commands.ts';

const IMAGE_BYTES = 128 * 1024 * 1024;
const BLOCK_BYTES = 4096;
/** FS_IOC_SHUTDOWN, without a last flush of the file system's journal. */
const SHUTDOWN =
  'my $how = pack("L", 2); open(my $root, "<", $ARGV[0]) or die $!; ' +
  'ioctl($root, 0x8004587d, $how) or die $!;';

export class BoardDisk {
  readonly mountPoint: string;
  private readonly image: string;
  private isFull = false;
  private isBroken = false;

  constructor(boardDir: string) {
    this.mountPoint = path.join(boardDir, 'disk');
    this.image = path.join(boardDir, 'disk.img');
  }

  get dataDir(): string {
    return path.join(this.mountPoint, 'data');
  }

  make(sid: number): void {
    fs.mkdirSync(this.mountPoint, { recursive: true });
    fs.writeFileSync(this.image, '');
    fs.truncateSync(this.image, IMAGE_BYTES);
    command('mkfs.ext4', '-q', '-m', '0', this.image);
    this.mount();
    fs.mkdirSync(this.dataDir);
    fs.writeFileSync(path.join(this.dataDir, 'myid'), `${sid}\n`);
    command('sync', '-f', this.dataDir);
  }

  /** Not a byte more. */
  fill(): void {
    this.isFull = true;
    const { bavail, bsize } = fs.statfsSync(this.mountPoint);
    attempt('fallocate', '-l', `${Math.max(1, bavail - 64) * bsize}`, this.filler);
    const fd = fs.openSync(this.filler, 'a');
    try {
      for (;;) fs.writeSync(fd, Buffer.alloc(BLOCK_BYTES));
    } catch (error) {
      if (!(error instanceof Error && 'code' in error && error.code === 'ENOSPC')) throw error;
    } finally {
      fs.closeSync(fd);
    }
  }

  turnReadOnly(): void {
    const device = path.basename(command('findmnt', '-n', '-o', 'SOURCE', this.mountPoint).trim());
    this.isBroken = true;
    fs.writeFileSync(`/sys/fs/ext4/${device}/trigger_fs_error`, '1');
  }

  /** True when the file system must be checked first, with nobody using it. */
  get needsRepair(): boolean {
    return this.isBroken;
  }

  /** True while it takes nothing more. */
  get isUseless(): boolean {
    return this.isFull || this.isBroken;
  }

  free(): void {
    fs.rmSync(this.filler, { force: true });
    this.isFull = false;
  }

  /** Nothing is written any more, by anybody. */
  cutPower(): void {
    command(...powerCutCommand(this.mountPoint));
  }

  /** Nobody uses it. */
  remount(): void {
    command('umount', this.mountPoint);
    this.mount();
  }

  repair(): void {
    command('umount', this.mountPoint);
    // 1: errors were corrected.
    attempt('e2fsck', '-p', this.image);
    this.mount();
    this.isBroken = false;
    this.free();
  }

  private get filler(): string {
    return path.join(this.mountPoint, 'filler');
  }

  private mount(): void {
    command('mount', '-o', 'loop,errors=remount-ro', this.image, this.mountPoint);
  }
}

/** The command that stops an ext4 file system and drops what has not been flushed. */
export function powerCutCommand(mountPoint: string): [program: string, ...args: string[]] {
  return ['perl', '-e', SHUTDOWN, mountPoint];
}

/** Unmounts whatever is mounted below a directory, and removes it. */
export function removeDisks(dir: string): void {
  for (const line of fs.readFileSync('/proc/self/mounts', 'utf8').split('\n')) {
    const mountPoint = line.split(' ')[1] ?? '';
    if (mountPoint.startsWith(`${dir}/`)) attempt('umount', '-l', mountPoint);
  }
  fs.rmSync(dir, { recursive: true, force: true });
}
