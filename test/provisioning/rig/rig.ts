/**
 * A rig is the set of virtual boards on which a trial (a test file in `../trials`) tests the
 * Ansible collection or the Debian package. `../main.ts` runs each trial in a lab, an isolated
 * network, from the clients' namespace. A trial has one rig at a time, and trials in different
 * processes have different labs.
 */
import fs from 'node:fs';
import path from 'node:path';
import { Board } from './board.ts';
import { buildCardImage, buildProvisionedCard } from './card-image.ts';
import { ansibleEnvironment, type Play, type PlayOptions, startPlay } from './play.ts';
import { makeSshAccess, type SshAccess } from './ssh.ts';

export const BOARDS_MAX = 7;

export interface RigOptions {
  readonly boards: number;
  /** Installs Debian's ZooKeeper, with its service disabled. */
  readonly zookeeper?: boolean;
  /**
   * For trials whose subject is not the installation: the first cards already have chrony and the
   * package, but no configuration. `reflash` still gives a blank card.
   */
  readonly provisioned?: boolean;
  /** Leaves the boards off and without cards, for a trial that calls `flash` itself. */
  readonly unplugged?: boolean;
  /** Read-only bind mounts for every board: `PATH` or `LOCAL_PATH:BOARD_PATH`. */
  readonly binds?: readonly string[];
}

let running: Rig | undefined;

export class Rig {
  /** The rig's directory, which trials may also use. It is removed with the rig. */
  readonly dir: string;
  readonly boards: readonly Board[];
  readonly ssh: SshAccess;
  private readonly plays: Play[] = [];

  private constructor(dir: string, boards: readonly Board[], ssh: SshAccess) {
    this.dir = dir;
    this.boards = boards;
    this.ssh = ssh;
  }

  /** Resolves when ssh responds on every board. */
  static async start(rigOptions: RigOptions): Promise<Rig> {
    const { boards, zookeeper = false, provisioned = false, binds = [] } = rigOptions;
    if (!Number.isInteger(boards) || boards < 1 || boards > BOARDS_MAX) {
      throw new Error(`boards is ${boards}: choose a number from 1 to ${BOARDS_MAX}`);
    }
    const [, , pid, labDir] = process.argv;
    if (labDir === undefined) {
      throw new Error('a rig must run inside a lab: use npm run suite -- provisioning NAME');
    }
    if (running !== undefined) throw new Error('this trial already has a rig: stop that one first');
    const dir = fs.mkdtempSync(path.join(labDir, 'rig-'));
    const numbers = Array.from({ length: boards }, (_, index) => index + 1);
    const ssh = await makeSshAccess(dir, numbers);
    const image = await buildCardImage(zookeeper);
    const firstCard = provisioned ? await buildProvisionedCard(image) : image.file;
    const options = { labPid: Number(pid), dir, image, ssh, binds };
    const rig = new Rig(
      dir,
      numbers.map((number) => new Board(number, options)),
      ssh,
    );
    running = rig;
    if (rigOptions.unplugged) return rig;
    const boots = await Promise.allSettled(rig.boards.map((board) => board.reflash(firstCard)));
    const failed = boots.find((boot) => boot.status === 'rejected');
    if (failed === undefined) return rig;
    await rig.stop();
    throw failed.reason;
  }

  /** Boards are numbered from 1. */
  board(number: number): Board {
    const board = this.boards[number - 1];
    if (board !== undefined) return board;
    throw new Error(`there is no board ${number}: this rig has 1 to ${this.boards.length}`);
  }

  /**
   * Makes `server` the only DNS server of all boards, until they are reflashed. It knows no names,
   * and falls silent with its board.
   */
  async serveDns(server: Board): Promise<void> {
    await server.sh(`mkdir -p /etc/dnsmasq.d
      printf '%s\\n' no-resolv no-hosts 'address=/#/' >/etc/dnsmasq.d/rig.conf
      apt-get install -y --no-install-recommends dnsmasq`);
    const script = `echo nameserver ${server.address} >/etc/resolv.conf; sync -f /`;
    await Promise.all(this.boards.map((board) => board.sh(script)));
  }

  /** `playbook` is a path, or a name such as `picket.cluster.site`. */
  play(playbook: string, options: PlayOptions): Play {
    const play = startPlay(playbook, options, ansibleEnvironment(this.dir, this.ssh));
    this.plays.push(play);
    return play;
  }

  async stop(): Promise<void> {
    if (running !== this) return;
    for (const play of this.plays) play.kill();
    await Promise.all(this.boards.map((board) => board.cutPower()));
    await fs.promises.rm(this.dir, { recursive: true, force: true, maxRetries: 3 });
    running = undefined;
  }
}
