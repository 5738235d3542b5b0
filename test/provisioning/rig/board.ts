/**
 * One virtual board: systemd in a container, with a network namespace and an ext4 image as its SD
 * card. Commands run over ssh, so they have no more access to the host than the board has.
 * Like a stock Raspberry Pi, it runs Avahi, maps its own name to 127.0.1.1, asks for the sudo
 * password, and is on the network with both eth0 and wlan0. Like many, it also has a docker0.
 */
import fs from 'node:fs';
import path from 'node:path';
import { cutCardPower } from '../../../node/tools/lab/boards/virtual/card.ts';
import {
  addressOf,
  namespaceFile,
  setCable,
  wrapInBoardNamespace,
} from '../../../node/tools/lab/boards/virtual/network.ts';
import { REPO_DIR } from '../../helpers/servers/picket.ts';
import { Program, run, until } from '../../helpers/system/processes.ts';
import { runCommand } from '../../helpers/system/system-commands.ts';
import type { CardImage } from './card-image.ts';
import { CGROUP_ROOT, cgroupOfLab, removeCgroupCommand } from './cgroups.ts';
import { BoardShell, type SshAccess } from './ssh.ts';

const BOOT = path.join(REPO_DIR, 'test/provisioning/rig/boot-board.sh');
const TIMEOUT_MS = 180_000;

export interface BoardOptions {
  readonly labPid: number;
  readonly dir: string;
  readonly image: CardImage;
  readonly ssh: SshAccess;
  readonly binds: readonly string[];
}

export class Board extends BoardShell {
  readonly wifiAddress: string;
  /** The image of the root file system. */
  readonly card: string;
  /** The image of /boot/firmware, if the card has that partition. */
  readonly bootPartition: string;
  private readonly options: BoardOptions;
  private readonly mountPoint: string;
  private readonly cgroup: string;
  /** Undefined while the board is off, after a power cut or a shutdown. */
  private container: Program | undefined;

  constructor(number: number, options: BoardOptions) {
    super(number, options.ssh, TIMEOUT_MS);
    this.wifiAddress = addressOf(100 + number);
    this.options = options;
    this.card = path.join(options.dir, `${this.name}.img`);
    this.bootPartition = path.join(options.dir, `${this.name}-boot.img`);
    this.mountPoint = path.join(options.dir, `${this.name}.mount`);
    this.cgroup = path.join(cgroupOfLab(options.labPid), this.name);
    this.addWifi();
    this.addDockerBridge();
  }

  /** Connects or disconnects both interfaces. The board keeps running. */
  setConnected(isConnected: boolean): void {
    runCommand(...setCable(this.number, isConnected));
    runCommand('ip', 'link', 'set', `w${this.number}`, isConnected ? 'up' : 'down');
  }

  /** Cuts the board off from the other boards. The clients still reach all of them. */
  setPartitioned(isPartitioned: boolean): void {
    const [table, links] = [`table bridge ${this.name}`, `{ v${this.number}, w${this.number} }`];
    const rules = `type filter hook forward priority 0; iif ${links} drop; oif ${links} drop;`;
    runCommand('nft', isPartitioned ? `${table} { chain cuts { ${rules} }; }` : `delete ${table}`);
  }

  /** The board stops sending packets, and its unflushed data is lost. */
  async cutPower(): Promise<void> {
    const { container } = this;
    // Take the links down first, or the kernel would close the killed processes' connections.
    this.setConnected(false);
    if (container !== undefined) {
      await Promise.all(['/', '/boot/firmware'].map((it) => this.cutDiskPower(it)));
      await container.stop();
    }
    if (fs.existsSync(this.cgroup)) {
      const [program, ...args] = removeCgroupCommand(this.cgroup);
      await run(program, args);
    }
    this.removeAddedAddresses();
    for (const file of [this.card, this.bootPartition]) {
      await until(`the kernel to release ${file}`, TIMEOUT_MS, async () => {
        return (await run('losetup', ['--associated', file])) === '';
      });
    }
  }

  /** Boots the board unless it is already running, and does not log in. */
  plugIn(): Program {
    return this.container ?? this.boot();
  }

  /** Like `plugIn`, but resolves when ssh responds. */
  async powerOn(): Promise<void> {
    const container = this.plugIn();
    await until(`ssh on ${this.name}`, TIMEOUT_MS, () => {
      if (this.container !== container)
        throw new Error(`${this.name} did not boot:\n${container.output}`);
      return this.sh('true').catch(() => undefined);
    });
  }

  /** Cuts the power, and boots from a freshly flashed card. */
  async reflash(imageFile = this.options.image.file): Promise<void> {
    await this.flash(imageFile);
    await this.powerOn();
  }

  /**
   * Cuts the power, and writes the card. With `bootDir`, it gets a boot partition with those files.
   * That is ext4, because not every kernel has FAT; both keep the bytes of a deleted file.
   */
  async flash(imageFile: string, bootDir?: string): Promise<void> {
    await this.cutPower();
    await run('cp', ['--sparse=always', '--remove-destination', imageFile, this.card]);
    fs.rmSync(this.bootPartition, { force: true });
    if (bootDir !== undefined)
      await run('mkfs.ext4', ['-q', '-b', '4096', '-d', bootDir, this.bootPartition, '256M']);
  }

  /** Where this machine sees a file of the running board's card, without logging in. */
  pathOnCard(file: string): string {
    return path.join('/proc', `${this.container?.pid}`, 'root', this.mountPoint, file);
  }

  /** The link outlives the rig. Its metric is NetworkManager's, so routes prefer eth0. */
  private addWifi(): void {
    const [link, namespace] = [`w${this.number}`, namespaceFile(this.number)];
    const script = `ip link show ${link} >/dev/null 2>&1 && exit
      ip link add ${link} master boards type veth peer name wlan0 netns ${namespace}
      nsenter --net=${namespace} ip address add ${this.wifiAddress}/24 dev wlan0 metric 600
      nsenter --net=${namespace} ip link set wlan0 up`;
    runCommand('sh', '-ec', script);
  }

  /** As Docker leaves it without containers: up, but without a carrier, which takes a lost port. */
  private addDockerBridge(): void {
    const script = `ip link show docker0 >/dev/null 2>&1 && exit
      ip link add docker0 up type bridge
      ip address add 172.17.0.1/16 broadcast + dev docker0
      ip link add port master docker0 up type veth peer name container
      ip link delete port`;
    runCommand(...wrapInBoardNamespace(this.number, ['sh', '-ec', script]));
  }

  /** The network namespace outlives a power cut, but a floating address must not. */
  private removeAddedAddresses(): void {
    const ip = (...args: string[]): string =>
      runCommand(
        ...wrapInBoardNamespace(this.number, ['ip', '-4', 'address', ...args, 'dev', 'eth0']),
      );
    for (const [prefix, address] of ip('show').matchAll(/([\d.]+)\/\d+/g)) {
      if (address !== this.address) ip('delete', prefix);
    }
  }

  private async cutDiskPower(mountPoint: string): Promise<void> {
    const mountPath = this.pathOnCard(mountPoint);
    // The partition may not exist, or not be mounted yet.
    if (!fs.existsSync(path.join(mountPath, 'lost+found'))) return;
    const [program, ...args] = cutCardPower(mountPath);
    await run(program, args);
  }

  private boot(): Program {
    const { image, ssh, binds } = this.options;
    const options = [
      `--network-namespace-path=${namespaceFile(this.number)}`,
      ...[`${image.repositoryDir}:/srv/apt`, ...binds].map((bind) => `--bind-ro=${bind}`),
    ];
    const env = {
      NAME: this.name,
      CARD: this.card,
      BOOT_PARTITION: this.bootPartition,
      TREE: this.mountPoint,
      CGROUP: this.cgroup,
      CGROUP_ROOT,
      PUBLIC_KEY: ssh.publicKeyFile,
    };
    this.setConnected(true);
    const container = new Program('unshare', ['--mount', 'sh', BOOT, ...options], { env });
    this.container = container;
    void container.exited.then(() => {
      this.container = undefined;
    });
    return container;
  }
}
