/**
 * Identifies the process that owns a lock file. A pid alone is ambiguous after a reboot or across
 * containers, so the identity consists of pid, start time and boot id.
 */

import fs from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { readOrEmpty } from '../../../common/formats/optional-files.ts';
import { errorCode } from '../../../core/system-error.ts';

export interface Owner {
  /** In the pid namespace of that process. */
  readonly pid: number;
  /** In clock ticks since boot; empty where there is no /proc. */
  readonly startTime: string;
  readonly bootId: string;
}

/** The process's pid in this namespace, or why there is none. A container sees only its own. */
export type ProcessLookup = number | 'gone' | 'of another boot';

/** The kernel's name for the root pid namespace. */
const ROOT_PID_NAMESPACE = 'pid:[4026531836]';
/** Field indexes in /proc/PID/stat, counted after the program name. */
const STATE_FIELD = 0;
const START_TIME_FIELD = 19;

export function currentProcessOwner(): Owner {
  return { pid: process.pid, startTime: readStartTime('self'), bootId: bootId() };
}

export function formatLockOwner({ pid, startTime, bootId }: Owner): string {
  return `${pid} ${startTime || '-'} ${bootId || '-'}`;
}

/** Null if the text does not identify a process. */
export function parseLockOwner(text: string): Owner | null {
  const match = /^(\d+) (\S+) (\S+)\s/.exec(text);
  if (match === null) return null;
  const [, pid, startTime = '', bootId = ''] = match;
  const orEmpty = (field: string): string => (field === '-' ? '' : field);
  return { pid: Number(pid), startTime: orEmpty(startTime), bootId: orEmpty(bootId) };
}

export function findProcess(owner: Owner): ProcessLookup {
  if (owner.bootId !== bootId()) return 'of another boot';
  if (!hasProc()) return processExists(owner.pid) ? owner.pid : 'gone';
  if (owner.startTime === '') return 'gone';
  if (readStartTime(owner.pid) === owner.startTime) return owner.pid;
  // A container's processes have other pids outside it.
  const hostPid = fs.readdirSync('/proc').find((name) => {
    return (
      /^\d+$/.test(name) &&
      readStartTime(name) === owner.startTime &&
      readNamespacePid(name) === owner.pid
    );
  });
  return hostPid === undefined ? 'gone' : Number(hostPid);
}

/** False in a container, which cannot see all processes of the board. */
export function isInRootPidNamespace(): boolean {
  return !hasProc() || fs.readlinkSync('/proc/self/ns/pid') === ROOT_PID_NAMESPACE;
}

/**
 * True if the process has `file` open, or if its descriptors cannot be read. Always false without
 * /proc, as on Windows, because the pid may now belong to another program.
 */
export function hasFileOpen(pid: number, file: string): boolean {
  const directory = `/proc/${pid}/fd`;
  const { dev, ino } = fs.statSync(file);
  try {
    return fs.readdirSync(directory).some((fd) => {
      const stats = fs.statSync(path.join(directory, fd), { throwIfNoEntry: false });
      return stats?.dev === dev && stats.ino === ino;
    });
  } catch {
    return hasProc();
  }
}

function hasProc(): boolean {
  return fs.existsSync('/proc/self/stat');
}

export function processExists(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch (error) {
    return errorCode(error) === 'EPERM';
  }
}

function bootId(): string {
  return readOrEmpty('/proc/sys/kernel/random/boot_id').trim();
}

/** Empty if the process is not running. */
function readStartTime(pid: number | string): string {
  const stat = readOrEmpty(`/proc/${pid}/stat`);
  // The program name, in parentheses, may contain any character; the later fields cannot.
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  const state = fields[STATE_FIELD] ?? '';
  return ['', 'Z', 'X'].includes(state) ? '' : (fields[START_TIME_FIELD] ?? '');
}

/** The process's pid in its innermost namespace. */
function readNamespacePid(pid: string): number {
  const [, numbers = ''] = /^NSpid:\s*(.*)$/m.exec(readOrEmpty(`/proc/${pid}/status`)) ?? [];
  return Number(numbers.split(/\s+/).at(-1));
}
