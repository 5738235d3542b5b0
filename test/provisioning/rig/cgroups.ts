/**
 * The cgroups of a lab (an isolated network of virtual boards), nested under the lab process's
 * cgroup. Each board needs a separate one, because two systemd instances in one cgroup would claim
 * each other's services.
 */
import fs from 'node:fs';
import path from 'node:path';
import { tryCommand } from '../../helpers/system/system-commands.ts';

/** A cgroup can be removed only after its killed processes have exited. */
const REMOVE = `echo 1 >"$0/cgroup.kill"
while grep -q 'populated 1' "$0/cgroup.events"; do sleep 0.05; done
find "$0" -type d -delete`;

/** The cgroup v2 mount point. */
export const CGROUP_ROOT = fs.existsSync('/sys/fs/cgroup/unified')
  ? '/sys/fs/cgroup/unified'
  : '/sys/fs/cgroup';

export function cgroupOfLab(pid: number): string {
  const own = /^0::(.*)$/m.exec(fs.readFileSync('/proc/self/cgroup', 'utf8'))?.[1] ?? '/';
  return path.join(CGROUP_ROOT, own, `picket-${pid}`);
}

/** The command that kills all processes in a cgroup and removes it recursively. */
export function removeCgroupCommand(dir: string): [program: string, ...args: string[]] {
  return ['sh', '-c', REMOVE, dir];
}

export function removeCgroups(pid: number): void {
  const dir = cgroupOfLab(pid);
  if (fs.existsSync(dir)) tryCommand(...removeCgroupCommand(dir));
}

/** Removes the cgroups that killed labs left behind. */
export function sweepCgroups(): void {
  for (const name of fs.readdirSync(path.dirname(cgroupOfLab(process.pid)))) {
    const pid = /^picket-(\d+)$/.exec(name)?.[1];
    if (pid !== undefined && !fs.existsSync(`/proc/${pid}`)) removeCgroups(Number(pid));
  }
}
