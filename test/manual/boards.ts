/**
 * Boards for the commands of the manual: each has a network namespace with an address and a name of
 * its own, and its own /etc and /var, so that commands run there as they are printed. Nothing
 * outside is touched, and no namespace has a way out. The tools that this needs are Linux's; it
 * runs in a process namespace that ends with all that was started in it.
 */
import { spawn } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { endWithUs, Program, until } from '../helpers/system/processes.ts';
import { command } from '../helpers/system/system-commands.ts';

/** Three, and two that join them. */
const BOARDS = 5;
const SETTLE_MS = 30_000;

/** What a board has and a test machine may not, or does not have for a test. */
const TOOLS: Readonly<Record<string, string>> = {
  sudo: 'exec "$@"',
  // The service of docs/ensemble.md. A start is over when the peer serves, or has ended.
  systemctl: `
pid=$(cat /var/lib/picket.pid 2>/dev/null)
if [ "$1" != start ] && [ -n "$pid" ]; then
  # Nobody waits for it, so it stays in the table of processes, without its program.
  kill "$pid" && while readlink /proc/$pid/exe >/dev/null; do sleep 0.05; done
fi
[ "$1" = stop ] && exit
setsid picket server /etc/picket/zoo.cfg </dev/null >/dev/null 2>>/var/log/picket.log &
echo $! >/var/lib/picket.pid
until echo srvr | nc localhost 2181 2>/dev/null | grep -q Mode; do
  readlink /proc/$!/exe >/dev/null || { cat /var/log/picket.log; exit 1; }
  sleep 0.05
done`,
  // What they would build or fetch is there.
  npm: '[ "$1" = start ] && exec picket up; exit 0',
  npx: 'exec "$@"',
  nc: `exec node -e '
const socket = require("node:net").connect(process.argv[2], process.argv[1]);
socket.on("error", () => process.exit(1));
process.stdin.pipe(socket, { end: false });
socket.pipe(process.stdout);' "$@"`,
};

export class Boards {
  private readonly dir: string;
  private readonly path: string;
  private readonly pids: number[] = [];

  /** `dir` is empty and the caller's; `picket` is the command that the package installs. */
  static async make(dir: string, picket: string): Promise<Boards> {
    const boards = new Boards(dir, picket);
    command('ip', 'link', 'add', 'bridge', 'type', 'bridge', 'forward_delay', '0');
    command('ip', 'link', 'set', 'bridge', 'up');
    for (const sid of boards.sids) await boards.add(sid);
    return boards;
  }

  private constructor(dir: string, picket: string) {
    this.dir = dir;
    const bin = path.join(dir, 'bin');
    for (const folder of [bin, this.home, this.backups]) fs.mkdirSync(folder);
    for (const [name, text] of Object.entries(TOOLS)) {
      fs.writeFileSync(path.join(bin, name), `#!/bin/bash\n${text}\n`, { mode: 0o755 });
    }
    fs.symlinkSync(picket, path.join(bin, 'picket'));
    const { PATH = '' } = process.env;
    this.path = `${bin}:${path.dirname(process.execPath)}:${PATH}`;
  }

  /** Where commands run; the same for all boards. */
  get home(): string {
    return path.join(this.dir, 'home');
  }

  /** /var/backups of every board: what is copied there on one is there on all. */
  private get backups(): string {
    return path.join(this.dir, 'backups');
  }

  get sids(): readonly number[] {
    return Array.from({ length: BOARDS }, (_, i) => i + 1);
  }

  /** The name under which a board sees `file`, which begins with /etc or /var. */
  fileOn(sid: number, file: string): string {
    return path.join(this.dir, `board${sid}`, file);
  }

  /** Commands for bash, on a board; they end at the first that fails. */
  run(sid: number, script: string): Program {
    const inside = [`--target=${this.pids[sid - 1]}`, '--net', '--mount', '--uts'];
    // To enter a mount namespace leads to its root.
    const shell = ['bash', '-e', '-o', 'pipefail', '-c', `cd\n${script}`];
    const env = { PATH: this.path, HOME: this.home, PICKET_LOG_LEVEL: 'info' };
    return new Program('nsenter', [...inside, ...shell], { env });
  }

  private async add(sid: number): Promise<void> {
    const holder = spawn('unshare', ['--net', '--mount', '--uts', 'sleep', 'infinity']);
    endWithUs(holder);
    const pid = holder.pid ?? 0;
    this.pids.push(pid);
    const ours = fs.readlinkSync('/proc/self/ns/uts');
    await until('the namespaces of a board', SETTLE_MS, () => {
      return fs.readlinkSync(`/proc/${pid}/ns/uts`) !== ours;
    });
    this.fill(sid);
    const [port, address] = [`v${sid}`, `10.77.1.${sid}/24`];
    command('ip', 'link', 'add', port, 'type', 'veth', 'peer', 'name', 'eth0', 'netns', `${pid}`);
    command('ip', 'link', 'set', port, 'master', 'bridge', 'up');
    const mounts = ['etc', 'var'].map((it) => `mount --rbind ${this.fileOn(sid, it)} /${it}`);
    const setUp = [
      `hostname board${sid}`,
      'ip link set lo up',
      `ip address add ${address} dev eth0`,
      'ip link set eth0 up',
      `mount --bind /etc/ssl ${this.fileOn(sid, 'etc/ssl')}`,
      ...mounts,
      `mount --bind ${this.backups} /var/backups`,
    ];
    await this.run(sid, setUp.join('\n')).succeeded(SETTLE_MS);
  }

  private fill(sid: number): void {
    for (const folder of [
      'etc/picket',
      'etc/ssl',
      'var/lib',
      'var/log',
      'var/tmp',
      'var/backups',
    ]) {
      fs.mkdirSync(this.fileOn(sid, folder), { recursive: true });
    }
    // Programs look there for users and for each other.
    for (const name of ['passwd', 'group', 'nsswitch.conf', 'alternatives']) {
      const from = path.join('/etc', name);
      const to = this.fileOn(sid, `etc/${name}`);
      if (fs.existsSync(from)) fs.cpSync(from, to, { recursive: true, verbatimSymlinks: true });
    }
    const names = this.sids.map((it) => `10.77.1.${it} board${it}.local`);
    const hosts = ['127.0.0.1 localhost', ...names].join('\n');
    fs.writeFileSync(this.fileOn(sid, 'etc/hosts'), `${hosts}\n`);
  }
}
