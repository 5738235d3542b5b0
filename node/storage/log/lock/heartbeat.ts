/**
 * Lock heartbeat, for file systems where the kernel lock is unreliable. The owner of a directory
 * periodically rewrites the lock file. This needs no synchronized clocks: another process watches
 * the file and presumes the owner dead if the file does not change for a few intervals.
 *
 * A worker thread does the writing, because loading a large tree blocks the main thread for many
 * seconds.
 */
import fs from 'node:fs';
import { Worker } from 'node:worker_threads';
import { packagePath } from '../../../common/system/package-path.ts';

/** Long, to limit the wear on an SD card. */
export const LOCK_HEARTBEAT_MS = 5000;
/** The owner is presumed dead after this many idle intervals, which tolerates one late beat. */
const TIMEOUT_BEATS = 2.4;
const POLLS_PER_BEAT = 25;
/** Enough digits for any process lifetime. */
const INITIAL_COUNT = '0'.repeat(10);

export interface HeartbeatOptions {
  readonly file: string;
  /** The prefix of the file's contents while this process owns it. */
  readonly owner: string;
  /** The heartbeat interval. */
  readonly beatMs: number;
}

/** How long another process must watch a file that changes every `beatMs`. */
export function heartbeatTimeoutMs(beatMs: number): number {
  return beatMs * TIMEOUT_BEATS;
}

/** The file's initial contents. Each beat increments the count. */
export function initialHeartbeatText(owner: string): string {
  return `${owner} ${INITIAL_COUNT}\n`;
}

/** Calls `onLost` if this process stalled and lost the lock. Returns a stop function. */
export function startLockHeartbeat(options: HeartbeatOptions, onLost: () => void): () => void {
  const program = packagePath('dist/node/log/lock/heartbeat-worker.js');
  const worker = new Worker(program, { workerData: options, execArgv: [] });
  worker.once('message', onLost);
  // Call `unref` after `once`, because adding a listener makes the worker keep the process alive.
  worker.unref();
  return () => {
    worker.off('message', onLost);
    void worker.terminate();
  };
}

/** Polls synchronously. Returns true if the file changes before its owner is presumed dead. */
export function waitForFileChange(file: string, beatMs: number): boolean {
  const initialText = fs.readFileSync(file, 'utf8');
  const deadlineMs = performance.now() + heartbeatTimeoutMs(beatMs);
  while (performance.now() < deadlineMs) {
    sleep(beatMs / POLLS_PER_BEAT);
    // Reopen the file each time, because only then does NFS revalidate its cache.
    if (fs.readFileSync(file, 'utf8') !== initialText) return true;
  }
  return false;
}

/** Blocks the whole process, so a serving server must never call this. */
export function sleep(ms: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT)), 0, 0, ms);
}
