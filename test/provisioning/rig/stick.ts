/** A blank block device for the boards, in place of a partition on a USB stick. */
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { run } from '../../helpers/system/processes.ts';

/** Its name on the boards. */
export const STICK = '/dev/sda1';

/**
 * For `board.sh`. udev does not run on a virtual board, so nothing links a device under its UUID,
 * and systemd's check of a file system never sees its device. This unit does both jobs.
 */
export const STICK_LINKS_SCRIPT = `cat >/etc/systemd/system/systemd-fsck@.service <<'END'
[Unit]
DefaultDependencies=no
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=mkdir -p /dev/disk/by-uuid
ExecStart=sh -c 'ln -sf ${STICK} /dev/disk/by-uuid/$$(blkid -p -o value -s UUID ${STICK})'
ExecStart=e2fsck -p %f
SuccessExitStatus=1
END`;

/** Resolves to an entry for the `binds` of a rig. */
export async function makeStick(): Promise<string> {
  const image = path.join(os.tmpdir(), `picket-stick-${process.pid}`);
  fs.writeFileSync(image, '', { flag: 'wx' });
  fs.truncateSync(image, 512 * 1024 * 1024);
  const device = (await run('losetup', ['--find', '--show', image])).trim();
  fs.rmSync(image);
  // Detaching a device that is open takes effect when this process ends, however that happens.
  fs.openSync(device, 'r');
  await run('losetup', ['--detach', device]);
  return `${device}:${STICK}`;
}
