/**
 * The name of a run, used for its directory and in the environment of its processes. It encodes the
 * pid, start time and pid namespace of the lab process. The name alone therefore shows whether the
 * run has finished, even if the pid has been reused.
 */
import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import {
  currentProcessOwner,
  findProcess,
  isInRootPidNamespace,
} from '../../../../storage/log/lock/lock-owner.ts';

const RUN_NAME_PATTERN = /^picket-lab-([1-9]\d*)-(\d*)-(\d+)-[0-9a-f]{12}$/;

export function newRunName(): string {
  const { pid, startTime } = currentProcessOwner();
  return `picket-lab-${pid}-${startTime}-${pidNamespace()}-${randomBytes(6).toString('hex')}`;
}

export function isRunName(name: string): boolean {
  return RUN_NAME_PATTERN.test(name);
}

/** Returns false when in doubt: a container cannot see a lab that runs outside it. */
export function isRunFinished(name: string): boolean {
  const [, pid, startTime = '', namespace] = RUN_NAME_PATTERN.exec(name) ?? [];
  if (pid === undefined) return false;
  if (Number(namespace) !== pidNamespace() && !isInRootPidNamespace()) return false;
  return findProcess({ ...currentProcessOwner(), pid: Number(pid), startTime }) === 'gone';
}

function pidNamespace(): number {
  return fs.statSync('/proc/self/ns/pid', { throwIfNoEntry: false })?.ino ?? 0;
}
