/** A blank block device that simulates a partition on a USB stick. */
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { run } from '../../helpers/system/processes.ts';

/** The device path on the boards. */
export const PARTITION = '/dev/sda1';

/**
 * For `board.sh`. Virtual boards do not run udev, so the device gets no by-uuid link and systemd's
 * fsck unit never sees it. This unit creates the link and runs the check.
 */
export const USB_LINKS_SCRIPT = `cat >/etc/systemd/system/systemd-fsck@.service <<'END'
[Unit]
DefaultDependencies=no
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=mkdir -p /dev/disk/by-uuid
ExecStart=sh -c 'ln -sf ${PARTITION} /dev/disk/by-uuid/$$(blkid -p -o value -s UUID ${PARTITION})'
ExecStart=e2fsck -p %f
SuccessExitStatus=1
END`;

/** Resolves to an entry for the `binds` of a rig. */
export async function createUsbPartition(): Promise<string> {
  const image = path.join(os.tmpdir(), `picket-stick-${process.pid}`);
  fs.writeFileSync(image, '', { flag: 'wx' });
  fs.truncateSync(image, 512 * 1024 * 1024);
  const device = (await run('losetup', ['--find', '--show', image])).trim();
  fs.rmSync(image);
  // Detach the device while holding it open. The kernel then releases it when this process exits,
  // for whatever reason.
  fs.openSync(device, 'r');
  await run('losetup', ['--detach', device]);
  return `${device}:${PARTITION}`;
}
