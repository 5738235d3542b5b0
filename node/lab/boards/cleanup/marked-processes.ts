/**
 * Finds and kills the processes of a run by a marker in their environment. Every process inherits
 * the marker at its start, so the lab needs no pid list, which could be stale.
 */
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import process from 'node:process';
import { setTimeout as delay } from 'node:timers/promises';

/** The environment variable that holds the name of the run. */
export const MARK = 'PICKET_LAB_RUN';

const POLL_MS = 20;
const EXIT_MS_MAX = 10_000;

export interface Marked {
  readonly pid: number;
  readonly run: string;
}

/** Lists the current user's lab processes. On Windows, children exit with their parent. */
export function markedProcesses(): Marked[] {
  if (process.platform === 'win32') return [];
  return process.platform === 'linux' ? fs.readdirSync('/proc').flatMap(fromProc) : fromPs();
}

/** Kills the processes of a run, and resolves to the pids that did not exit in time. */
export async function killProcesses(run: string): Promise<number[]> {
  const untilMs = performance.now() + EXIT_MS_MAX;
  // A process's environment is unreadable during exec, so wait for two empty scans in a row.
  for (let emptyScans = 0; ; await delay(POLL_MS)) {
    const pids = markedProcesses().flatMap((each) => (each.run === run ? each.pid : []));
    emptyScans = pids.length === 0 ? emptyScans + 1 : 0;
    if (emptyScans === 2 || performance.now() > untilMs) return pids;
    for (const pid of pids) {
      try {
        process.kill(pid, 'SIGKILL');
      } catch {
        // The process has already exited.
      }
    }
  }
}

function fromProc(name: string): Marked[] {
  try {
    if (!/^\d+$/.test(name) || fs.statSync(`/proc/${name}`).uid !== process.getuid?.()) return [];
    return markIn(name, fs.readFileSync(`/proc/${name}/environ`, 'latin1').split('\0'));
  } catch {
    return [];
  }
}

function fromPs(): Marked[] {
  const withEnvironment = process.platform === 'darwin' ? '-E' : '-e';
  const args = [withEnvironment, '-xww', '-o', 'pid=', '-o', 'command='];
  const { stdout } = spawnSync('ps', args, { encoding: 'latin1', maxBuffer: 2 ** 26 });
  return (stdout ?? '').split('\n').flatMap((line) => {
    const [pid = '', ...words] = line.trim().split(' ');
    return /^[1-9]\d*$/.test(pid) ? markIn(pid, words) : [];
  });
}

function markIn(pid: string, variables: readonly string[]): Marked[] {
  const mark = variables.find((variable) => variable.startsWith(`${MARK}=`));
  return mark === undefined ? [] : [{ pid: Number(pid), run: mark.slice(MARK.length + 1) }];
}
