/** CPU time and memory use of processes, from Linux's /proc. */
import fs from 'node:fs';

/** USER_HZ: 100 on every architecture that Linux runs on with Node. */
const TICKS_PER_SECOND = 100;
const MB = 1_000_000;

/** CPU seconds, user and system, of all threads so far. */
export function cpuSeconds(pids: readonly number[]): number {
  return pids.reduce(
    (sum, pid) => sum + parseCpuSeconds(fs.readFileSync(`/proc/${pid}/stat`, 'utf8')),
    0,
  );
}

/** Parses the CPU seconds from the text of a `stat` file. */
export function parseCpuSeconds(stat: string): number {
  // The command name is in parentheses and may contain anything; utime is the 12th field after it.
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return (Number(fields[11]) + Number(fields[12])) / TICKS_PER_SECOND;
}

/** The largest resident set among the processes, in MB (1,000,000 bytes). */
export function residentMb(pids: readonly number[]): number {
  return Math.max(
    ...pids.map((pid) => parseResidentMb(fs.readFileSync(`/proc/${pid}/status`, 'utf8'))),
  );
}

export function parseResidentMb(status: string): number {
  const kib = /^VmRSS:\s*(\d+) kB$/m.exec(status)?.[1];
  if (kib === undefined) throw new Error('no VmRSS: the process has exited');
  return (Number(kib) * 1024) / MB;
}
