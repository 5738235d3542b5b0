/**
 * Commands for the SD card of a virtual board, which is an ext4 file system in an image file. Like
 * a failing card, it becomes read-only through a file system error in the kernel. At a power cut,
 * unflushed data never reaches the image.
 */
import { type Command, shellCommand } from '../commands.ts';
import type { BoardFiles } from '../local/board-files.ts';

type Card = Pick<BoardFiles, 'image' | 'card'>;

const SIZE = '256M';
/** Leaves space for several copies of a large tree. The image is sparse. */
const TIMED_SIZE = '1G';
/** Unmounting also frees the loop device. */
const MOUNT = 'mount -o loop,errors=remount-ro "$1" "$2"';
const UNMOUNT = 'umount "$2"';
/** Fails if no card is mounted, so that `SHUTDOWN` cannot stop the machine's own file system. */
const REQUIRE_MOUNT =
  '(stat $ARGV[0])[0] != (stat dirname $ARGV[0])[0] or die "no card is mounted on $ARGV[0]\\n";';
/** FS_IOC_SHUTDOWN, without a final flush of the file system journal. */
const SHUTDOWN =
  'my $how = pack("L", 2); open(my $root, "<", $ARGV[0]) or die $!; ' +
  'ioctl($root, 0x8004587d, $how) or die $!;';

export function makeCard({ image, card }: Card): Command {
  return shellCommand([...formatLines(SIZE), MOUNT], image, card);
}

/** Creates the image of a timed card, without mounting it. */
export function formatTimedCard({ image, card }: Card): Command {
  return shellCommand(formatLines(TIMED_SIZE), image, card);
}

/** Mounts the file that programs/slow-image.ts serves. Both need /dev/fuse as descriptor 3. */
export function mountTimedImage(file: string): Command {
  const options = 'fd=3,rootmode=100000,user_id=0,group_id=0';
  return shellCommand([': >"$1"', `mount -i -n -c -t fuse -o ${options} slow-image "$1"`], file);
}

export function mountCard({ image, card }: Card): Command {
  return shellCommand([MOUNT], image, card);
}

export function flushCard({ card }: Card): Command {
  return ['sync', '-f', card];
}

/** Stops all writes until the card is remounted. */
export function cutCardPower(mountPoint: string): Command {
  return ['perl', '-MFile::Basename', '-e', REQUIRE_MOUNT + SHUTDOWN, mountPoint];
}

export function remountCard({ image, card }: Card): Command {
  return shellCommand([UNMOUNT, MOUNT], image, card);
}

export function makeCardReadOnly({ card }: Card): Command {
  const lines = [
    'device=$(findmnt -n -o SOURCE --mountpoint "$1")',
    'echo 1 >"/sys/fs/ext4/$(basename "$device")/trigger_fs_error"',
  ];
  return shellCommand(lines, card);
}

export function repairCard({ image, card }: Card): Command {
  // Exit code 1 means that errors were corrected.
  return shellCommand([UNMOUNT, 'e2fsck -y "$1" >&2 || [ $? = 1 ]', MOUNT], image, card);
}

function formatLines(size: string): string[] {
  return ['mkdir -p "$2"', `truncate -s ${size} "$1"`, 'mkfs.ext4 -q -m 0 "$1"'];
}
