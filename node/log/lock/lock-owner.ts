/**
 * Who has a directory: how a process is written down in a lock file, and whether it can be seen
 * from here. A pid alone does not identify a process: after a reboot, or in another container,
 * another process has the same pid. Pid, start time and boot together do.
 */

import fs from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { errorCode } from '../../core/system-error.ts';

export interface Owner {
  /** In the pid namespace of that process. */
  readonly pid: number;
  /** In clock ticks since boot; empty where there is no /proc. */
  readonly startTime: string;
  readonly bootId: string;
}

/**
 * The pid by which a process is known here, or why there is none. `hidden` processes may run: in
 * another container, which this one cannot look into.
 */
export type Sighting = number | 'gone' | 'hidden' | 'of another boot';

/** The kernel's name for the pid namespace that holds all processes of a board. */
const WHOLE_BOARD = 'pid:[4026531836]';
/** Fields of /proc/PID/stat, counted behind the name of the program. */
const STATE_FIELD = 0;
const START_TIME_FIELD = 19;

export function thisProcess(): Owner {
  return { pid: process.pid, startTime: startTimeOf('self'), bootId: bootId() };
}

/** The text of a lock file; `ownerIn` reads it. */
export function textOf({ pid, startTime, bootId }: Owner): string {
  return `${pid} ${startTime || '-'} ${bootId || '-'}`;
}

/** Null where the text names nobody. */
export function ownerIn(text: string): Owner | null {
  const match = /^(\d+) (\S+) (\S+)\s/.exec(text);
  if (match === null) return null;
  const [, pid, startTime = '', bootId = ''] = match;
  const orEmpty = (field: string): string => (field === '-' ? '' : field);
  return { pid: Number(pid), startTime: orEmpty(startTime), bootId: orEmpty(bootId) };
}

export function findProcess(owner: Owner): Sighting {
  if (owner.bootId !== bootId()) return 'of another boot';
  if (!hasProc()) return isThere(owner.pid) ? owner.pid : 'gone';
  if (owner.startTime === '') return 'gone';
  if (startTimeOf(owner.pid) === owner.startTime) return owner.pid;
  // A container's processes have other pids outside it.
  const known = fs.readdirSync('/proc').find((name) => {
    return (
      /^\d+$/.test(name) && startTimeOf(name) === owner.startTime && innerPid(name) === owner.pid
    );
  });
  if (known !== undefined) return Number(known);
  // A process that is older than the first one of this container runs outside it.
  const isOlder = Number(owner.startTime) < Number(startTimeOf(1));
  return isOlder && !seesWholeBoard() ? 'hidden' : 'gone';
}

/** False in a container: processes that it cannot see may run beside it. */
export function seesWholeBoard(): boolean {
  return !hasProc() || fs.readlinkSync('/proc/self/ns/pid') === WHOLE_BOARD;
}

/**
 * Also true of a process whose files may not be looked at. False without /proc, as on Windows,
 * where the pid may be another program's by now.
 */
export function hasOpen(pid: number, file: string): boolean {
  const directory = `/proc/${pid}/fd`;
  const { dev, ino } = fs.statSync(file);
  try {
    return fs.readdirSync(directory).some((fd) => {
      const open = fs.statSync(path.join(directory, fd), { throwIfNoEntry: false });
      return open?.dev === dev && open.ino === ino;
    });
  } catch {
    return hasProc();
  }
}

function hasProc(): boolean {
  return fs.existsSync('/proc/self/stat');
}

function isThere(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch (error) {
    return errorCode(error) === 'EPERM';
  }
}

function bootId(): string {
  return readProc('sys/kernel/random/boot_id').trim();
}

/** Empty for a process that does not run. */
function startTimeOf(pid: number | string): string {
  const stat = readProc(`${pid}/stat`);
  // The name of the program, in brackets, may hold anything; the fields behind it do not.
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  const state = fields[STATE_FIELD] ?? '';
  return ['', 'Z', 'X'].includes(state) ? '' : (fields[START_TIME_FIELD] ?? '');
}

/** The number that a process has in the innermost of its namespaces. */
function innerPid(pid: string): number {
  const [, numbers = ''] = /^NSpid:\s*(.*)$/m.exec(readProc(`${pid}/status`)) ?? [];
  return Number(numbers.split(/\s+/).at(-1));
}

function readProc(name: string): string {
  try {
    return fs.readFileSync(`/proc/${name}`, 'utf8');
  } catch {
    return '';
  }
}
