/** An arm64 board with 1 GB that QEMU emulates, with Debian's kernel, on the network of a lab. */
import fs from 'node:fs';
import path from 'node:path';
import { setCable } from '../../../node/tools/lab/boards/virtual/network.ts';
import { Program, run } from '../../helpers/system/processes.ts';
import { runCommand } from '../../helpers/system/system-commands.ts';
import { buildArmImage } from '../rig/card-image.ts';
import { BoardShell, makeSshAccess, type SshAccess } from '../rig/ssh.ts';

/** The cores of a Raspberry Pi 4 and 5. Only the latter supports 16 KB pages. */
export const CPU_BY_PAGE_KIB: Readonly<Record<string, string>> = {
  4: 'cortex-a72',
  16: 'cortex-a76',
};
/** Emulation is slow, and many times slower on a busy machine. */
export const EMULATED_TIMEOUT_MS = 15 * 60_000;

export class ArmBoard extends BoardShell {
  private readonly qemuArgs: readonly string[];
  private qemu: Program | undefined;

  private constructor(number: number, ssh: SshAccess, card: string, boot: string, cpu: string) {
    super(number, ssh, EMULATED_TIMEOUT_MS);
    const key = fs.readFileSync(ssh.publicKeyFile, 'base64');
    const kernelArgs = [
      `console=ttyAMA0 quiet panic=-1 ADDRESS=${this.address}/24`,
      `systemd.hostname=${this.name} systemd.show_status=true`,
      `systemd.default_timeout_start_sec=${EMULATED_TIMEOUT_MS}ms`,
      `systemd.set_credential_binary=ssh.authorized_keys.root:${key}`,
    ];
    this.qemuArgs = [
      ...['-machine', 'virt', '-cpu', cpu, '-smp', '2', '-m', '1024', '-accel', 'tcg'],
      ...['-nodefaults', '-no-reboot', '-display', 'none', '-serial', 'stdio'],
      ...['-kernel', `${boot}/kernel`, '-initrd', `${boot}/initramfs`],
      ...['-append', kernelArgs.join(' ')],
      ...['-drive', `file=${card},if=virtio,format=raw`],
      ...['-netdev', `tap,id=cable,ifname=v${number},script=no,downscript=no`],
      ...['-device', 'virtio-net-pci,netdev=cable,romfile='],
    ];
  }

  /** Resolves to a board with a freshly flashed card, switched off. Its files go below `rigDir`. */
  static async create(number: number, rigDir: string, pageKib: string): Promise<ArmBoard> {
    const dir = fs.mkdtempSync(path.join(rigDir, 'arm-'));
    const image = await buildArmImage();
    const card = path.join(dir, 'card.img');
    await run('cp', ['--sparse=always', path.join(image, 'card.img'), card]);
    await run('ip', ['tuntap', 'add', `v${number}`, 'mode', 'tap']);
    await run('ip', ['link', 'set', `v${number}`, 'master', 'boards']);
    const ssh = await makeSshAccess(dir, [number], { user: 'root', timeoutSeconds: 120 });
    return new ArmBoard(
      number,
      ssh,
      card,
      path.join(image, pageKib),
      `${CPU_BY_PAGE_KIB[pageKib]}`,
    );
  }

  /** Resolves when ssh responds. */
  async powerOn(): Promise<void> {
    runCommand(...setCable(this.number, true));
    this.qemu = new Program('qemu-system-aarch64', this.qemuArgs);
    await this.qemu.waitFor(/Started .*ssh\.service/, EMULATED_TIMEOUT_MS);
  }

  /** Loses the board's page cache. Unlike an SD card, the disk keeps every write that reached it. */
  async cutPower(): Promise<void> {
    await this.qemu?.stop();
  }
}
