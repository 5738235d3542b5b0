/** Limits the CPU time and memory of a server with a control group, on cgroup v1 or v2. */
import fs from 'node:fs';
import path from 'node:path';
import { errorMessage } from '../../node/core/system-error.ts';
import { tryCommand } from '../helpers/system/system-commands.ts';

/** The smallest quota that Linux accepts. It keeps the pauses as short as possible. */
const QUOTA_US = 1000;
/** Processes that are exiting cannot be moved, so this retries for up to two seconds. */
const REMOVE = `for try in $(seq 40); do
  for pid in $(cat "$0/cgroup.procs"); do echo "$pid" >"$1/cgroup.procs"; done
  rmdir "$0" && break
  sleep 0.05
done`;

let created = 0;
const existing = new Set<Cgroup>();
process.on('exit', () => {
  for (const group of existing) group.remove();
});

/** Why servers cannot be limited here, or undefined. */
export function cgroupsMissing(): string | undefined {
  if (process.platform !== 'linux' || process.getuid?.() !== 0)
    return 'limiting CPU time needs root on Linux; try sudo';
  try {
    new Cgroup().remove();
    return undefined;
  } catch (error) {
    return `cannot create a cgroup: ${errorMessage(error)}`;
  }
}

/** Calls `use` while each process is limited to `cores`. */
export async function withCpuLimit<T>(
  pids: readonly number[],
  cores: number,
  use: () => Promise<T>,
): Promise<T> {
  const groups: Cgroup[] = [];
  try {
    for (const pid of pids) {
      const group = new Cgroup();
      groups.push(group);
      group.limitCpu(cores);
      group.add(pid);
    }
    return await use();
  } finally {
    for (const group of groups) group.remove();
  }
}

export class Cgroup {
  private readonly isV2: boolean;
  /** By controller; on v2 both have the same one. `origin` is the cgroup of this process. */
  private readonly directories = new Map<string, { dir: string; origin: string }>();

  constructor({ memoryBytes }: { memoryBytes?: number } = {}) {
    const mount = '/sys/fs/cgroup';
    const membership = fs.readFileSync('/proc/self/cgroup', 'utf8');
    created += 1;
    const name = `picket-bench-${process.pid}-${created}`;
    this.isV2 = fs.existsSync(path.join(mount, 'cgroup.controllers'));
    const controllers = memoryBytes === undefined ? ['cpu'] : ['cpu', 'memory'];
    if (this.isV2) {
      const enable = controllers.map((controller) => `+${controller}`).join(' ');
      fs.writeFileSync(path.join(mount, 'cgroup.subtree_control'), enable);
    }
    existing.add(this);
    // On v2, every group accounts for its CPU time.
    for (const controller of this.isV2 ? controllers : [...controllers, 'cpuacct']) {
      const origin = this.isV2
        ? path.join(mount, ownCgroup(membership, ''))
        : path.join(mount, controller, ownCgroup(membership, controller));
      // On v2, only the root may both contain processes and limit its children.
      const dir = path.join(this.isV2 ? mount : origin, name);
      if (!fs.existsSync(dir)) fs.mkdirSync(dir);
      this.directories.set(controller, { dir, origin });
    }
    if (memoryBytes !== undefined) this.limitMemory(memoryBytes);
  }

  /** Runs a command inside the group, so that it sizes its heap as it would on a board. */
  get commandPrefix(): readonly string[] {
    return this.procsFiles.flatMap((file) => ['sh', '-c', 'echo $$ >"$0" && exec "$@"', file]);
  }

  get pids(): number[] {
    const [file = ''] = this.procsFiles;
    return fs.readFileSync(file, 'utf8').match(/\d+/g)?.map(Number) ?? [];
  }

  /** The CPU time so far, including that of processes that have exited. */
  get cpuMs(): number {
    const read = (file: string): string => fs.readFileSync(this.pathOf(file), 'utf8');
    if (!this.isV2) return Number(read('cpuacct.usage')) / 1e6;
    return Number(/^usage_usec (\d+)/m.exec(read('cpu.stat'))?.[1]) / 1000;
  }

  add(pid: number): void {
    for (const file of this.procsFiles) fs.writeFileSync(file, String(pid));
  }

  /** `cores` is at most 1. */
  limitCpu(cores: number): void {
    const periodUs = Math.round(QUOTA_US / cores);
    if (this.isV2) this.write('cpu.max', `${QUOTA_US} ${periodUs}`);
    else {
      this.write('cpu.cfs_period_us', periodUs);
      this.write('cpu.cfs_quota_us', QUOTA_US);
    }
  }

  /** Processes that are still running lose their limits. */
  remove(): void {
    existing.delete(this);
    for (const { dir, origin } of this.directories.values())
      if (fs.existsSync(dir)) tryCommand('sh', '-c', REMOVE, dir, origin);
  }

  private get procsFiles(): string[] {
    const dirs = new Set([...this.directories.values()].map(({ dir }) => dir));
    return [...dirs].map((dir) => path.join(dir, 'cgroup.procs'));
  }

  private limitMemory(bytes: number): void {
    this.write(this.isV2 ? 'memory.max' : 'memory.limit_in_bytes', bytes);
    // These files exist only if the kernel accounts for swap.
    const swap = this.isV2 ? 'memory.swap.max' : 'memory.memsw.limit_in_bytes';
    if (fs.existsSync(this.pathOf(swap))) this.write(swap, this.isV2 ? 0 : bytes);
  }

  private write(file: string, value: string | number): void {
    fs.writeFileSync(this.pathOf(file), String(value));
  }

  private pathOf(file: string): string {
    const entry = this.directories.get(file.slice(0, file.indexOf('.')));
    if (entry === undefined) throw new Error(`no controller for ${file}`);
    return path.join(entry.dir, file);
  }
}

/** Looks up a controller in the text of /proc/self/cgroup, where v2 has the empty name. */
function ownCgroup(membership: string, controller: string): string {
  for (const [, controllers = '', group = ''] of membership.matchAll(/^\d+:([^:]*):(.*)$/gm))
    if (controllers.split(',').includes(controller)) return group;
  throw new Error(`the kernel has no cgroup controller '${controller}'`);
}
