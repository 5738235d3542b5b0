/** Reads Linux's process table; see proc(5). */
import fs from 'node:fs';
import process from 'node:process';
import { readOrEmpty } from '../../../common/formats/optional-files.ts';

export interface ProcessEntry {
  readonly pid: number;
  /** The pid and the start time. Unlike a pid, it is never reused. */
  readonly id: string;
  readonly name: string;
  readonly parent: number;
  readonly group: number;
  readonly session: number;
  readonly startTicks: number;
  readonly isZombie: boolean;
}

const LISTINGS_MAX = 20;

/** Undefined if there is no /proc, or if it belongs to another pid namespace. */
export function readOwnProcess(): ProcessEntry | undefined {
  const own = readProcess('self');
  return own?.pid === process.pid ? own : undefined;
}

/** Repeats the listing until it has nothing new, since a process may fork and exit meanwhile. */
export function* listProcesses(): Generator<ProcessEntry> {
  const seen = new Set<string>();
  for (let listings = 0; listings < LISTINGS_MAX; listings += 1) {
    const pids = fs.readdirSync('/proc').filter((it) => /^\d+$/.test(it) && !seen.has(it));
    if (pids.length === 0) return;
    for (const pid of pids) {
      seen.add(pid);
      const entry = readProcess(Number(pid));
      if (entry !== undefined) yield entry;
    }
  }
}

export function readProcess(which: number | 'self'): ProcessEntry | undefined {
  // The name may contain anything.
  const [, pid, name = '', rest] = /^(\d+) \((.*)\) (.*)/s.exec(readProcFile(which, 'stat')) ?? [];
  if (rest === undefined) return undefined;
  const { 0: state, 1: parent, 2: group, 3: session, 17: threads, 19: start } = rest.split(' ');
  return {
    pid: Number(pid),
    id: `${pid}:${start}`,
    name,
    parent: Number(parent),
    group: Number(group),
    session: Number(session),
    startTicks: Number(start),
    isZombie: state === 'Z' && Number(threads) <= 1,
  };
}

/** Empty if the process has exited, or if the file is not readable. */
export function readProcFile(pid: number | 'self', name: string): string {
  return readOrEmpty(`/proc/${pid}/${name}`, 'latin1');
}
