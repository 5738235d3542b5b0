/**
 * A host with its own network, processes and /etc, on which the role mosquitto and the manual's
 * steps run unchanged. Mosquitto and keepalived are real. A script stands in for systemd.
 * `interopTest` ends it, with all its processes.
 */
import fs from 'node:fs';
import { linkCollection, PYTHON } from '../../../helpers/commands/ansible.ts';
import { blocksOf } from '../../../helpers/repository/pages.ts';
import { ROOT, readFile } from '../../../helpers/repository/source-files.ts';
import { Program, run } from '../../../helpers/system/processes.ts';
import { tempDir } from '../../../helpers/system/temp-dir.ts';

export const FLOATING = '192.168.1.50';
export const WAIT_MS = 60_000;

const SYSTEMCTL = `#!/bin/bash
for it; do case $it in
  --* | LoadState*) ;;
  *) [ "$verb" ] && units+=("\${it%.service}") || verb=$it ;;
esac; done
runs() { [ -e /run/$unit.up ] && kill -0 "$(</run/$unit.up)" 2>/dev/null; }
stop() { runs && kill "$(</run/$unit.up)"; while runs; do sleep 0.02; done; }
reload() { runs && kill -HUP "$(</run/$unit.up)"; }
start() {
  if runs || [ -e /run/$unit.masked ]; then return; fi
  case $unit in
    mosquitto) command='mosquitto -c /etc/mosquitto/mosquitto.conf' ;;
    keepalived) command='keepalived --dont-fork --log-console' ;;
  esac
  setsid /usr/sbin/$command >>/run/$unit.log 2>&1 9>&- &
  echo $! >/run/$unit.up
  [ $unit = keepalived ] && return
  while runs; do [ -s /run/mosquitto/mosquitto.pid ] && return; sleep 0.02; done
  cat /run/$unit.log; exit 1
}
for unit in "\${units[@]}"; do
  exec 9>/run/$unit.lock; flock 9
  case $verb in
    show) echo UnitFileState=enabled; echo ActiveState=$(runs || echo in)active ;;
    mask) touch /run/$unit.masked ;;
    start | stop) $verb ;;
    restart) stop; start ;;
    try-restart) runs && { stop; start; } ;;
    reload-or-restart) reload || start ;;
    try-reload-or-restart) reload ;;
  esac
done
exit 0
`;

const BOOT = `
for dir in /run /etc/{keepalived,mosquitto,systemd/system} /var/{lib,log}/mosquitto \\
  /usr/local/sbin; do
  mount -t tmpfs -o mode=755 none $dir
done
mkdir /etc/mosquitto/conf.d /run/mosquitto
chown mosquitto /run/mosquitto /var/{lib,log}/mosquitto
printf '%s\\n' 'pid_file /run/mosquitto/mosquitto.pid' 'persistence true' \\
  'persistence_location /var/lib/mosquitto/' \\
  'include_dir /etc/mosquitto/conf.d' >/etc/mosquitto/mosquitto.conf
cd /usr/local/sbin
printf %s "$1" >systemctl; echo 'exec "$@"' >sudo; echo : | tee apt-get >sync; chmod 755 *
[ ! -e /bin/systemctl ] || mount --bind systemctl /bin/systemctl
ip link set lo up
echo booted
sleep infinity & wait`;

/** Calls the role's code with the module's defaults. */
const ROLE = `
import json, sys
from ansible_collections.picket.cluster.plugins.modules.picket_mosquitto import OPTIONS, broker
from ansible_collections.picket.cluster.plugins.module_utils.setup.changes import Changes
changes = Changes(False)
defaults = {name: it.get('default') for name, it in OPTIONS.items()}
broker.set_up(changes, **{**defaults, 'password': 'PASSWORD', **json.loads(sys.argv[1])})
print(json.dumps(changes.listed))`;

export class Host {
  private readonly pid: string;
  private readonly rank: number;

  private constructor(pid: string, rank: number) {
    this.pid = pid;
    this.rank = rank;
  }

  static async start(rank = 0): Promise<Host> {
    const namespaces = ['--net', '--mount', '--pid', '--fork', '--mount-proc', '--kill-child'];
    const init = new Program('unshare', [...namespaces, 'bash', '-ec', BOOT, '-', SYSTEMCTL]);
    await init.waitFor(/booted/, WAIT_MS);
    const children = `/proc/${init.pid}/task/${init.pid}/children`;
    return new Host(fs.readFileSync(children, 'utf8').trim(), rank);
  }

  /** Two hosts that share a cable. */
  static async startPair(): Promise<[Host, Host]> {
    const hosts = await Promise.all([Host.start(0), Host.start(1)]);
    const cable = ['link', 'add', 'eth0', 'type', 'veth', 'peer', 'eth0', 'netns', hosts[1].pid];
    await run('nsenter', ['--target', hosts[0].pid, '--net', 'ip', ...cable]);
    for (const it of hosts) {
      await it.sh(`ip address add 192.168.1.${it.rank + 1}/24 dev eth0; ip link set eth0 up`);
    }
    return hosts;
  }

  sh(script: string, ...args: string[]): Promise<string> {
    const enter = ['--target', this.pid, '--net', '--mount', '--pid'];
    const env = { PATH: '/usr/local/sbin:/usr/sbin:/usr/bin:/sbin:/bin' };
    return run('nsenter', [...enter, 'bash', '-ec', script, '-', ...args], { env });
  }

  async write(file: string, text: string): Promise<void> {
    await this.sh('mkdir -p "$(dirname "$1")"; printf %s "$2" >"$1"', file, text);
  }

  async holds(address: string): Promise<boolean> {
    return (await this.sh(`ip -oneline address show to ${address}`)) !== '';
  }

  /** Resolves to the changes. `collections` holds another version of the collection. */
  async runRole(options: object, collections?: string): Promise<string[]> {
    const dir = collections ?? tempDir();
    if (collections === undefined) linkCollection(dir);
    const json = JSON.stringify({ rank: this.rank, ...options });
    return JSON.parse(await this.sh(`PYTHONPATH=$1 ${PYTHON} -Bc "$2" "$3"`, dir, ROLE, json));
  }

  async followManual(): Promise<string> {
    let output = '';
    for (const { language, note, text } of blocksOf(readFile('docs/use/mqtt-failover.md'))) {
      if (language !== 'sh' || note !== '') continue;
      const script = text
        .replaceAll('/usr/share/doc/picket', '"$1"')
        .replace(/.*set-up-mosquitto/, "printf 'PASSWORD\\nOTHER_PASSWORD\\n' | $&");
      output += await this.sh(script, ROOT);
    }
    return output;
  }
}
