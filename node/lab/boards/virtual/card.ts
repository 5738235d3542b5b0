/**
 * Commands for the SD card of a virtual board, which is an ext4 file system in an image file. Like
 * a failing card, it becomes read-only through a file system error in the kernel. At a power cut,
 * unflushed data never reaches the image.
 */
import { type Command, shellCommand } from '../commands.ts';
import type { BoardFiles } from '../local/board-files.ts';

type Card = Pick<BoardFiles, 'image' | 'card'>;

const SIZE = '256M';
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
  const lines = ['mkdir -p "$2"', `truncate -s ${SIZE} "$1"`, 'mkfs.ext4 -q -m 0 "$1"', MOUNT];
  return shellCommand(lines, image, card);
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
