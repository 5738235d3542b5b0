/**
 * The control groups of a lab, below that of the process that runs it. A board that boots systemd
 * needs its own: two systemds in one group take each other's services for their own.
 */
import fs from 'node:fs';
import path from 'node:path';
import { attempt } from '../../helpers/system/system-commands.ts';

/** A group can be removed only once its killed processes are gone. */
const REMOVE = `echo 1 >"$0/cgroup.kill"
while grep -q 'populated 1' "$0/cgroup.events"; do sleep 0.05; done
find "$0" -type d -delete`;

/** Where version 2 of the control groups is mounted. */
export const CGROUP_ROOT = fs.existsSync('/sys/fs/cgroup/unified')
  ? '/sys/fs/cgroup/unified'
  : '/sys/fs/cgroup';

export function cgroupOfLab(pid: number): string {
  const own = /^0::(.*)$/m.exec(fs.readFileSync('/proc/self/cgroup', 'utf8'))?.[1] ?? '/';
  return path.join(CGROUP_ROOT, own, `picket-${pid}`);
}

/** The command that kills all processes of a group and removes it, with the groups below it. */
export function removeCgroupCommand(dir: string): [program: string, ...args: string[]] {
  return ['sh', '-c', REMOVE, dir];
}

export function removeCgroups(pid: number): void {
  const dir = cgroupOfLab(pid);
  if (fs.existsSync(dir)) attempt(...removeCgroupCommand(dir));
}

/** Removes those of labs that were killed. */
export function sweepCgroups(): void {
  for (const name of fs.readdirSync(path.dirname(cgroupOfLab(process.pid)))) {
    const pid = /^picket-(\d+)$/.exec(name)?.[1];
    if (pid !== undefined && !fs.existsSync(`/proc/${pid}`)) removeCgroups(Number(pid));
  }
}
