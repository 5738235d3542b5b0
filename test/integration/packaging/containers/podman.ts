/**
 * Podman with its own storage, in its own network, mount and process namespaces. Containers can
 * therefore publish the default ports, reach no other machine, and never outlive the test.
 */
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { CACHE_DIR } from '../../../helpers/apache/downloads.ts';
import { Program, run } from '../../../helpers/system/processes.ts';

/** Kept between runs, so that unchanged layers are not built again. */
const STORAGE_DIR = path.join(CACHE_DIR, 'containers');
export const LONG_MS = 20 * 60_000;

/** crun refuses hybrid cgroups, and podman's default limits may exceed the hard ones. */
const CONTAINERS_CONF = `[containers]
log_driver = "k8s-file"
default_ulimits = ["nofile=4096:4096", "nproc=4096:4096"]
[engine]
runtime = "runc"
cgroup_manager = "cgroupfs"
events_logger = "file"
lock_type = "file"
[network]
network_backend = "netavark"
network_config_dir = "/run/networks"
`;
const STORAGE_CONF = `[storage]
driver = "overlay"
graphroot = "${STORAGE_DIR}"
runroot = "/run/containers/storage"
`;
const HOLD = 'mount -t tmpfs tmpfs /run && ip link set lo up && echo ready && read';

export class Podman {
  /** A temporary directory. */
  readonly dir = fs.mkdtempSync(path.join(os.tmpdir(), 'picket-containers-'));
  private readonly holder = new Program('unshare', [
    ...['--net', '--mount', '--pid', '--mount-proc', '--kill-child'],
    ...['bash', '-c', HOLD],
  ]);
  private readonly env = {
    CONTAINERS_CONF: this.write('containers.conf', CONTAINERS_CONF),
    CONTAINERS_STORAGE_CONF: this.write('storage.conf', STORAGE_CONF),
  };

  static async open(): Promise<Podman> {
    const podman = new Podman();
    await podman.holder.waitFor(/ready/);
    await podman.clear();
    return podman;
  }

  /** Writes a file below `dir`, and returns its path. */
  write(name: string, text: string): string {
    const file = path.join(this.dir, name);
    fs.mkdirSync(path.dirname(file), { recursive: true });
    fs.writeFileSync(file, text);
    return file;
  }

  /** Starts any program in the namespaces. */
  start(command: readonly string[], cwd = this.dir): Program {
    const net = `--net=/proc/${this.holder.pid}/ns/net`;
    return new Program('nsenter', [net, ...this.enter(cwd), ...command], { env: this.env });
  }

  async run(...args: string[]): Promise<string> {
    return (await this.start(['podman', ...args]).awaitSuccess(LONG_MS)).trim();
  }

  /** Builds on the machine's network, through which apt reaches its mirror. */
  async build(context: string, ...args: string[]): Promise<void> {
    const build = ['podman', 'build', '--pull=never', '--network=host', ...args, '.'];
    await run('nsenter', [...this.enter(context), ...build], { env: this.env, timeoutMs: LONG_MS });
  }

  async hasImage(name: string): Promise<boolean> {
    return (await this.start(['podman', 'image', 'exists', name]).exited).code === 0;
  }

  /** Removes all containers and volumes. */
  async clear(): Promise<void> {
    await this.run('rm', '--all', '--force', '--depend', '--time=0');
    await this.run('pod', 'rm', '--all', '--force');
    await this.run('volume', 'rm', '--all', '--force');
  }

  async close(): Promise<void> {
    await this.clear();
    await this.run('image', 'prune', '--force');
    await this.holder.stop();
    fs.rmSync(this.dir, { recursive: true, force: true });
  }

  private enter(cwd: string): string[] {
    const ns = `/proc/${this.holder.pid}/ns`;
    return [`--mount=${ns}/mnt`, `--pid=${ns}/pid_for_children`, 'env', '-C', cwd];
  }
}
