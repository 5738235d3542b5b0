/**
 * Loaded into a server with `--import`; records event-loop pauses in a file. The server's own
 * monitor samples only twice a second and misses pauses in between.
 */
import fs from 'node:fs';
import path from 'node:path';
import { monitorEventLoopDelay } from 'node:perf_hooks';

/** Names a directory with one file of `PauseRecord` lines per pid. */
export const PAUSES_DIR = 'PICKET_BENCH_PAUSES';
/** Sampling interval: shorter pauses are missed, but each sample wakes the CPU. */
const SAMPLE_MS = 5;
const RECORD_MS = 500;
const NS_PER_MS = 1_000_000;

/** The longest pause since the previous record, and the wall-clock time of this one. */
export interface PauseRecord {
  readonly atMs: number;
  readonly pauseMs: number;
}

/** The longest pause of a process since `sinceMs`, or 0. */
export function longestPauseMs(dir: string, pid: number, sinceMs: number): number {
  const lines = fs
    .readFileSync(path.join(dir, String(pid)), 'utf8')
    .trimEnd()
    .split('\n');
  const records = lines.map((line): PauseRecord => JSON.parse(line));
  return Math.max(0, ...records.filter(({ atMs }) => atMs > sinceMs).map(({ pauseMs }) => pauseMs));
}

/** Starts recording this process's pauses in `dir`. */
export function recordPauses(dir: string): void {
  const file = path.join(dir, String(process.pid));
  const delays = monitorEventLoopDelay({ resolution: SAMPLE_MS });
  delays.enable();
  setInterval(() => {
    const pauseMs = Math.max(0, delays.max / NS_PER_MS - SAMPLE_MS);
    delays.reset();
    fs.appendFileSync(file, `${JSON.stringify({ atMs: Date.now(), pauseMs })}\n`);
  }, RECORD_MS).unref();
}

const dir = process.env[PAUSES_DIR];
if (dir !== undefined) recordPauses(dir);
