/**
 * Finds and kills the processes of a run by a marker in their environment. Every process inherits
 * the marker at its start, so the lab needs no pid list, which could be stale.
 */
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import process from 'node:process';
import { setTimeout as delay } from 'node:timers/promises';
import { readOrEmpty, statOf } from '../../../../common/formats/optional-files.ts';

/** The environment variable that holds the name of the run. */
export const RUN_MARKER_ENV = 'PICKET_LAB_RUN';

const POLL_MS = 20;
const EXIT_MS_MAX = 10_000;

export interface RunProcess {
  readonly pid: number;
  readonly run: string;
}

/** Lists the current user's lab processes. Empty on Windows, where they exit with their parent. */
export function listRunProcesses(): RunProcess[] {
  if (process.platform === 'win32') return [];
  return process.platform === 'linux'
    ? fs.readdirSync('/proc').flatMap(readProcEntry)
    : listWithPs();
}

/** Kills the processes of a run, and resolves to the pids that did not exit in time. */
export async function killProcesses(run: string): Promise<number[]> {
  const deadlineMs = performance.now() + EXIT_MS_MAX;
  // A process's environment is unreadable during exec, so wait for two empty scans in a row.
  for (let emptyScans = 0; ; await delay(POLL_MS)) {
    const pids = listRunProcesses().flatMap((entry) => (entry.run === run ? entry.pid : []));
    emptyScans = pids.length === 0 ? emptyScans + 1 : 0;
    if (emptyScans === 2 || performance.now() > deadlineMs) return pids;
    for (const pid of pids) {
      try {
        process.kill(pid, 'SIGKILL');
      } catch {
        // The process has already exited.
      }
    }
  }
}

function readProcEntry(name: string): RunProcess[] {
  if (!/^\d+$/.test(name) || statOf(`/proc/${name}`)?.uid !== process.getuid?.()) return [];
  return parseMarker(name, readOrEmpty(`/proc/${name}/environ`, 'latin1').split('\0'));
}

function listWithPs(): RunProcess[] {
  const environmentFlag = process.platform === 'darwin' ? '-E' : '-e';
  const args = [environmentFlag, '-xww', '-o', 'pid=', '-o', 'command='];
  const { stdout } = spawnSync('ps', args, { encoding: 'latin1', maxBuffer: 2 ** 26 });
  return (stdout ?? '').split('\n').flatMap((line) => {
    const [pid = '', ...words] = line.trim().split(' ');
    return /^[1-9]\d*$/.test(pid) ? parseMarker(pid, words) : [];
  });
}

function parseMarker(pid: string, variables: readonly string[]): RunProcess[] {
  const marker = variables.find((variable) => variable.startsWith(`${RUN_MARKER_ENV}=`));
  return marker === undefined
    ? []
    : [{ pid: Number(pid), run: marker.slice(RUN_MARKER_ENV.length + 1) }];
}
