/**
 * Virtual boards for the manual's commands. Each has its own network namespace, address, host name,
 * /etc and /var, so commands run exactly as printed. The boards are isolated from the machine and
 * its network. Linux only; the caller's pid namespace cleans up every process.
 */
import { spawn } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { killOnExit, Program, until } from '../../helpers/system/processes.ts';
import { runCommand } from '../../helpers/system/system-commands.ts';

/** Three initial boards, and two that are added later. */
const BOARDS = 5;
const SETTLE_MS = 30_000;

/** Stubs for tools that the test machine lacks or that a test must not run. */
const TOOLS: Readonly<Record<string, string>> = {
  sudo: 'exec "$@"',
  // It would wait for the writes of all other tests.
  sync: 'exit 0',
  // Emulates the service in docs/ensemble.md. `start` returns when the server serves or exits.
  systemctl: `
[ "$1" = show ] && exit 1
pid=$(cat /var/lib/picket.pid 2>/dev/null)
if [ "$1" != start ] && [ -n "$pid" ]; then
  # The process is never reaped, so wait until it becomes a zombie.
  kill "$pid" && while readlink /proc/$pid/exe >/dev/null; do sleep 0.05; done
fi
[ "$1" = stop ] && exit
setsid picket server /etc/picket/zoo.cfg </dev/null >/dev/null 2>>/var/log/picket.log &
echo $! >/var/lib/picket.pid
until echo srvr | nc localhost 2181 2>/dev/null | grep -q Mode; do
  readlink /proc/$!/exe >/dev/null || { cat /var/log/picket.log; exit 1; }
  sleep 0.05
done`,
  // Only `npm start` does anything, because everything is already built and installed.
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

  /** `dir` is an empty directory that the caller owns; `picket` is the path of the command. */
  static async make(dir: string, picket: string): Promise<Boards> {
    const boards = new Boards(dir, picket);
    runCommand('ip', 'link', 'add', 'bridge', 'type', 'bridge', 'forward_delay', '0');
    runCommand('ip', 'link', 'set', 'bridge', 'up');
    runCommand('mount', '-t', 'tmpfs', 'tmpfs', boards.backupDisk);
    for (const sid of boards.sids) await boards.add(sid);
    return boards;
  }

  private constructor(dir: string, picket: string) {
    this.dir = dir;
    const bin = path.join(dir, 'bin');
    for (const folder of [bin, this.home, this.backups, this.backupDisk]) fs.mkdirSync(folder);
    for (const [name, text] of Object.entries(TOOLS)) {
      fs.writeFileSync(path.join(bin, name), `#!/bin/bash\n${text}\n`, { mode: 0o755 });
    }
    fs.symlinkSync(picket, path.join(bin, 'picket'));
    const { PATH = '' } = process.env;
    this.path = `${bin}:${path.dirname(process.execPath)}:${PATH}`;
  }

  /** The working directory, shared by all boards. */
  get home(): string {
    return path.join(this.dir, 'home');
  }

  /** Mounted as /var/backups on every board, so they share its files. */
  private get backups(): string {
    return path.join(this.dir, 'backups');
  }

  /** A separate file system, mounted as /mnt on every board. */
  private get backupDisk(): string {
    return path.join(this.dir, 'mnt');
  }

  get sids(): readonly number[] {
    return Array.from({ length: BOARDS }, (_, i) => i + 1);
  }

  /** The real path of a board's `file`, which must be under /etc or /var. */
  fileOn(sid: number, file: string): string {
    return path.join(this.dir, `board${sid}`, file);
  }

  /** Runs a bash script on a board, stopping at the first failed command. */
  run(sid: number, script: string): Program {
    const inside = [`--target=${this.pids[sid - 1]}`, '--net', '--mount', '--uts'];
    // Entering a mount namespace resets the working directory.
    const shell = ['bash', '-e', '-o', 'pipefail', '-c', `cd\n${script}`];
    const env = { PATH: this.path, HOME: this.home, PICKET_LOG_LEVEL: 'info' };
    return new Program('nsenter', [...inside, ...shell], { env });
  }

  private async add(sid: number): Promise<void> {
    const holder = spawn('unshare', ['--net', '--mount', '--uts', 'sleep', 'infinity']);
    killOnExit(holder);
    const pid = holder.pid ?? 0;
    this.pids.push(pid);
    const ours = fs.readlinkSync('/proc/self/ns/uts');
    await until('the namespaces of a board', SETTLE_MS, () => {
      return fs.readlinkSync(`/proc/${pid}/ns/uts`) !== ours;
    });
    this.createFiles(sid);
    const [port, address] = [`v${sid}`, `10.77.1.${sid}/24`];
    runCommand(
      'ip',
      'link',
      'add',
      port,
      'type',
      'veth',
      'peer',
      'name',
      'eth0',
      'netns',
      `${pid}`,
    );
    runCommand('ip', 'link', 'set', port, 'master', 'bridge', 'up');
    const mounts = ['etc', 'var'].map((it) => `mount --rbind ${this.fileOn(sid, it)} /${it}`);
    const setUp = [
      `hostname board${sid}`,
      'ip link set lo up',
      `ip address add ${address} dev eth0`,
      'ip link set eth0 up',
      `mount --bind /etc/ssl ${this.fileOn(sid, 'etc/ssl')}`,
      ...mounts,
      `mount --bind ${this.backups} /var/backups`,
      `mount --bind ${this.backupDisk} /mnt`,
    ];
    await this.run(sid, setUp.join('\n')).awaitSuccess(SETTLE_MS);
  }

  private createFiles(sid: number): void {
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
    // Programs need these to resolve users and commands.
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
