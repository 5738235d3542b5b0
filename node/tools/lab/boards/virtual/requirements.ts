/** Checks the system requirements for virtual boards. */
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import process from 'node:process';
import { runsDirectory } from '../cleanup/trust.ts';
import { isInstalled, shellCommand } from '../commands.ts';
import { setCuts, wrapInNewNetwork } from './network.ts';

/** The Debian package that provides each program. */
const PACKAGES = {
  ip: 'iproute2',
  nft: 'nftables',
  tc: 'iproute2',
  unshare: 'util-linux',
  nsenter: 'util-linux',
  findmnt: 'util-linux',
  mount: 'mount',
  losetup: 'mount',
  'mkfs.ext4': 'e2fsprogs',
  e2fsck: 'e2fsprogs',
  perl: 'perl-base',
};
/** The device of each kernel module that only some faults need. */
export const DEVICES = { fuse: '/dev/fuse', tun: '/dev/net/tun' };
const FALLBACK_REMEDY = 'use --boards processes';

/** Why virtual boards cannot run here, with a remedy. Undefined if they can. */
export function virtualUnavailableReason(): string | undefined {
  if (process.platform !== 'linux') return `virtual boards need Linux: ${FALLBACK_REMEDY}`;
  if (process.getuid?.() !== 0) return `virtual boards need root: try sudo, or ${FALLBACK_REMEDY}`;
  if (`${runsDirectory()}/`.startsWith('/run/')) {
    return 'virtual boards mount a private /run, which would hide their files: set TMPDIR=/tmp';
  }
  const missing = Object.entries(PACKAGES).filter(([program]) => !isInstalled(program));
  if (missing.length > 0) {
    const programs = missing.map(([program]) => program).join(', ');
    const packages = [...new Set(missing.map(([, name]) => name))].join(' ');
    return `virtual boards need ${programs}: apt-get install ${packages}`;
  }
  const probe = shellCommand(['losetup --find', '"$@"'], ...setCuts([]));
  const [program, ...args] = wrapInNewNetwork(0, probe);
  const { status, stderr } = spawnSync(program, args, { encoding: 'utf8' });
  if (status === 0) return undefined;
  return `this machine does not support virtual boards (${stderr.trim()}): ${FALLBACK_REMEDY}`;
}

export function deviceUnavailableReason(module: keyof typeof DEVICES): string | undefined {
  if (fs.existsSync(DEVICES[module])) return undefined;
  return `this scenario needs ${DEVICES[module]}: run modprobe ${module}, or ${FALLBACK_REMEDY}`;
}
