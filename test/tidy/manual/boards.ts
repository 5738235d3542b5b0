/**
 * Virtual boards for the manual's commands. Each has its own network namespace, address, host name,
 * /etc and /var, so commands run exactly as printed. The boards are isolated from the machine and
 * its network. Commands run as an ordinary user, and servers as `picket`.
 * The caller provides the lab network, and a pid namespace that cleans up every process.
 */
import { spawn } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { addressOf, wrapInBoardNamespace } from '../../../node/tools/lab/boards/virtual/network.ts';
import { killOnExit, Program, until } from '../../helpers/system/processes.ts';
import { runCommand } from '../../helpers/system/system-commands.ts';

/** Three initial boards, and two that are added later. */
export const BOARDS = 5;
const SETTLE_MS = 30_000;

/** A user namespace that an ordinary user has made maps only root, so everything runs as root. */
const HAS_USERS = !/^\s*0\s+\d+\s+1\s*$/.test(fs.readFileSync('/proc/self/uid_map', 'utf8'));
const [USER_ID, SERVER_ID] = HAS_USERS ? [61_000, 61_001] : [0, 0];
/** These capabilities let the `sudo` below become root. They give no access to any file. */
const MAY_SUDO = '+setuid,+setgid';

function asUser(id: number, capabilities = '-all'): string {
  const user = `--reuid=${id} --regid=${id} --clear-groups`;
  const kept = `--inh-caps=${capabilities} --ambient-caps=${capabilities}`;
  return HAS_USERS ? `setpriv ${user} ${kept}` : 'env';
}

/** Stubs for tools that the test machine lacks or that a test must not run. */
const TOOLS: Readonly<Record<string, string>> = {
  sudo: `exec ${asUser(0)} "$@"`,
  // It would wait for the writes of all other tests.
  sync: 'exit 0',
  // Emulates the systemd service. `start` returns when the server serves or exits.
  systemctl: `
[ "$1" = show ] && exit 1
[ $UID = 0 ] || { echo 'systemctl: Access denied' >&2; exit 1; }
pid=$(cat /var/lib/picket.pid 2>/dev/null)
if [ "$1" != start ] && [ -n "$pid" ]; then
  # The process is never reaped, so wait until it becomes a zombie.
  kill "$pid" && while readlink /proc/$pid/exe >/dev/null; do sleep 0.05; done
fi
[ "$1" = stop ] && exit
# As StateDirectory does.
install -d -m 0750 /var/lib/picket && chown -R ${SERVER_ID}:${SERVER_ID} /var/lib/picket
setsid ${asUser(SERVER_ID)} \\
  picket server /etc/picket/zoo.cfg </dev/null >/dev/null 2>>/var/log/picket.log &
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

  /** `dir` is an empty directory that the caller owns; `repository` has the built program. */
  static async make(dir: string, repository: string): Promise<Boards> {
    const boards = new Boards(dir, repository);
    runCommand('mount', '-t', 'tmpfs', 'tmpfs', boards.backupDisk);
    for (const sid of boards.sids) await boards.add(sid);
    return boards;
  }

  private constructor(dir: string, repository: string) {
    this.dir = dir;
    const bin = path.join(dir, 'bin');
    for (const folder of [bin, this.home, this.backups, this.backupDisk]) fs.mkdirSync(folder);
    for (const [name, text] of Object.entries(TOOLS)) {
      fs.writeFileSync(path.join(bin, name), `#!/bin/bash\n${text}\n`, { mode: 0o755 });
    }
    fs.chmodSync(dir, 0o755);
    fs.chownSync(this.home, USER_ID, USER_ID);
    // The originals may be in a home directory that other users cannot enter.
    const [program, node] = [path.join(dir, 'program'), path.join(bin, 'node')];
    fs.mkdirSync(program);
    fs.writeFileSync(node, '');
    runCommand('mount', '--bind', '-o', 'ro', repository, program);
    runCommand('mount', '--bind', '-o', 'ro', process.execPath, node);
    fs.symlinkSync(path.join(program, 'deploy/bin/picket.js'), path.join(bin, 'picket'));
    const { PATH = '' } = process.env;
    this.path = `${bin}:${PATH}`;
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

  /** Runs a bash script on a board as an ordinary user, stopping at the first failed command. */
  run(sid: number, script: string): Program {
    return this.runAsRoot(sid, script, asUser(USER_ID, MAY_SUDO).split(' '));
  }

  runAsRoot(sid: number, script: string, prefix: readonly string[] = []): Program {
    const inside = [`--target=${this.pids[sid - 1]}`, '--net', '--mount', '--uts'];
    // Entering a mount namespace resets the working directory.
    const shell = ['bash', '-e', '-o', 'pipefail', '-c', `cd\n${script}`];
    const env = { PATH: this.path, HOME: this.home, PICKET_LOG_LEVEL: 'info' };
    return new Program('nsenter', [...inside, ...prefix, ...shell], { env });
  }

  private async add(sid: number): Promise<void> {
    const hold = ['unshare', '--mount', '--uts', 'sleep', 'infinity'] as const;
    const [program, ...args] = wrapInBoardNamespace(sid, hold);
    const holder = spawn(program, args);
    killOnExit(holder);
    const pid = holder.pid ?? 0;
    this.pids.push(pid);
    const ours = fs.readlinkSync('/proc/self/ns/uts');
    await until('the namespaces of a board', SETTLE_MS, () => {
      return fs.readlinkSync(`/proc/${pid}/ns/uts`) !== ours;
    });
    this.createFiles(sid);
    const mounts = ['etc', 'var'].map((it) => `mount --rbind ${this.fileOn(sid, it)} /${it}`);
    const setUp = [
      `hostname board${sid}`,
      `mount --bind /etc/ssl ${this.fileOn(sid, 'etc/ssl')}`,
      ...mounts,
      `mount --bind ${this.backups} /var/backups`,
      `mount --bind ${this.backupDisk} /mnt`,
    ];
    await this.runAsRoot(sid, setUp.join('\n')).awaitSuccess(SETTLE_MS);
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
    for (const [name, id] of Object.entries({ pi: USER_ID, picket: SERVER_ID })) {
      for (const [file, line] of Object.entries({ passwd: `${id}:${id}::/:`, group: `${id}:` })) {
        const target = this.fileOn(sid, `etc/${file}`);
        const others = fs
          .readFileSync(target, 'utf8')
          .replace(new RegExp(`^${name}:.*\\n`, 'm'), '');
        fs.writeFileSync(target, `${others}${name}:x:${line}\n`);
      }
    }
    const names = this.sids.map((it) => `${addressOf(it)} board${it}.local`);
    const hosts = ['127.0.0.1 localhost', ...names].join('\n');
    fs.writeFileSync(this.fileOn(sid, 'etc/hosts'), `${hosts}\n`);
  }
}
