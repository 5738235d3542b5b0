/** Makes the commands of one board believe that systemd runs its server. */
import fs from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { pathToFileURL } from 'node:url';
import { NO_FAULT_STORE_ENV } from '../boards/no-fault-store.ts';
import { tempDir } from '../system/temp-dir.ts';
import { MAIN } from './run-picket.ts';

const PRELOAD = `import fs from 'node:fs';
const { existsSync } = fs;
fs.existsSync = (file) => file === '/run/systemd/system' || existsSync(file);
`;

/**
 * Only picket.service has a process. As with systemd, a job goes on if its caller is killed, and a
 * start fails if the server exits before it is up. Nothing is restarted automatically.
 */
export class FakeSystemd {
  private readonly dir = tempDir();
  /** For the board's commands. */
  readonly env: Readonly<Record<string, string>>;

  constructor(configFile: string) {
    const { dir } = this;
    const server = `${process.execPath} ${MAIN} server ${configFile}`;
    const script = `cd ${dir}
runs() { [ -s pid ] && readlink /proc/$(cat pid)/exe >/dev/null; }
stop() {
  while [ -e hold ]; do sleep 0.05; done
  runs && kill $(cat pid)
  while runs; do sleep 0.05; done
}
start() {
  runs && return
  cat log >>old-log; : >log
  NODE_OPTIONS= RUNTIME_DIRECTORY=${NO_FAULT_STORE_ENV.RUNTIME_DIRECTORY} \\
    setsid ${server} </dev/null >>log 2>&1 &
  echo $! >pid
  until grep -q 'picket is up' log; do sleep 0.05; runs || return 1; done
}
case $1 in
show) echo 'ExecStart={ argv[]=${server} ; }'
  runs && echo ActiveState=active || echo ActiveState=inactive; exit ;;
cat | is-enabled) echo enabled; exit ;;
is-active) runs && echo active; exit ;;
esac
echo "$*" >>calls
case "$* " in *' picket.service '* | *' picket '*) ;; *) exit 0 ;; esac
case $* in
start* | 'enable --now'*) start ;;
stop* | 'disable --now'*) stop ;;
restart*) stop; start ;;
try-restart*) ! runs || { stop; start; } ;;
esac`;
    const job = '[ -n "$IS_JOB" ] || IS_JOB=1 exec setsid --fork --wait "$0" "$@"';
    fs.writeFileSync(this.path('systemctl'), `#!/bin/sh\n${job}\n${script}\n`, { mode: 0o755 });
    // The real one would wait for the writes of all other tests.
    fs.writeFileSync(this.path('sync'), '#!/bin/sh\n', { mode: 0o755 });
    fs.writeFileSync(this.path('preload.mjs'), PRELOAD);
    for (const name of ['calls', 'log', 'old-log', 'pid']) fs.writeFileSync(this.path(name), '');
    const { PATH: searchPath = '' } = process.env;
    this.env = {
      PATH: `${dir}:${searchPath}`,
      NODE_OPTIONS: `--import=${pathToFileURL(this.path('preload.mjs'))}`,
    };
  }

  /** The arguments of each call that changes something, such as `restart picket.service`. */
  get calls(): string[] {
    return this.read('calls').split('\n').slice(0, -1);
  }

  /** The output of all servers so far. */
  get log(): string {
    return this.read('old-log') + this.read('log');
  }

  /** Undefined while no server runs. */
  get pid(): number | undefined {
    const pid = Number(this.read('pid'));
    return fs.existsSync(`/proc/${pid}/exe`) ? pid : undefined;
  }

  /** Keeps stops from taking effect until the returned function is called. */
  holdStops(): () => void {
    fs.writeFileSync(this.path('hold'), '');
    return () => fs.rmSync(this.path('hold'), { force: true });
  }

  /** Every test must end with this, because `killAll` does not know the server. */
  kill(): void {
    const { pid } = this;
    if (pid !== undefined) process.kill(pid, 'SIGKILL');
  }

  private path(name: string): string {
    return path.join(this.dir, name);
  }

  private read(name: string): string {
    return fs.readFileSync(this.path(name), 'utf8');
  }
}
