/**
 * Infers how the previous run of a server ended, from what it left behind. A server cannot record a
 * power cut or a kill, and records a halt only in memory that a reboot clears. It removes its crash
 * marker only in a clean shutdown, and the kernel's boot id in that file distinguishes a reboot
 * from a crash.
 */
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import {
  CRASH_MARKER_NAME,
  type DataDirs,
  journalDirectoryOf,
  KERNEL_LOCK_NAME,
} from '../../storage/log/layout.ts';
import { currentProcessOwner, parseLockOwner } from '../../storage/log/lock/lock-owner.ts';
import type { PeerEvent } from '../admin/events/peer-event.ts';
import type { Fault } from '../runtime/board/fault-store.ts';

export type PreviousRun =
  | { readonly end: 'shutdown'; readonly endMs: number }
  | {
      /** `reboot`: the board has booted since. */
      readonly end: 'crash' | 'reboot';
      readonly startMs: number;
      /** When the server was last known to be running: its last journal write, or its halt. */
      readonly aliveMs: number;
      /** The latest possible time of its exit. */
      readonly endMs: number;
      readonly haltReason?: string;
    };

/** Call before locking the directories. Null if no process has used them, or if that is unknown. */
export function readPreviousRun(dirs: DataDirs, fault: Fault | null): PreviousRun | null {
  const { dataDir, dataLogDir } = dirs;
  const modifiedMs = (...parts: string[]): number =>
    Math.floor(fs.statSync(path.join(...parts)).mtimeMs);
  try {
    const marker = path.join(dataDir, CRASH_MARKER_NAME);
    if (fs.statSync(marker, { throwIfNoEntry: false })?.isFile() !== true)
      return { end: 'shutdown', endMs: modifiedMs(dataDir, KERNEL_LOCK_NAME) };
    const startMs = modifiedMs(marker);
    const journal = journalDirectoryOf({ dataLogDir });
    const segments = fs.existsSync(journal) ? fs.readdirSync(journal) : [];
    const aliveMs = Math.max(startMs, ...segments.map((name) => modifiedMs(journal, name)));
    const bootMs = Math.round(Date.now() - 1000 * os.uptime());
    // The file is never flushed, so a power cut can leave it empty. That counts as a reboot.
    const owner = parseLockOwner(fs.readFileSync(marker, 'utf8'));
    if (owner?.bootId !== currentProcessOwner().bootId)
      return { end: 'reboot', startMs, aliveMs, endMs: bootMs };
    const haltMs = Math.round(bootMs + 1000 * (fault?.atSeconds ?? 0));
    return fault !== null && haltMs >= startMs
      ? { end: 'crash', startMs, aliveMs: haltMs, endMs: haltMs, haltReason: fault.reason }
      : { end: 'crash', startMs, aliveMs, endMs: Date.now() };
  } catch {
    return null;
  }
}

/** Returns the previous run's start and stop events, omitting those already in `earlier`. */
export function inferStop(
  sid: number,
  run: PreviousRun | null,
  earlier: readonly PeerEvent[],
): PeerEvent[] {
  if (run === null) return [];
  // A server also records `stopped` while it waits to rejoin, so `stopped` marks an exit only if it
  // is the server's last event.
  const last = earlier.findLast((it) => it.sid === sid);
  const hasEnded = last === undefined || last.type === 'stopped';
  const lastMs = earlier.at(-1)?.timeMs ?? 0;
  // Keep the events in order: a board without a real-time clock may boot with an earlier date.
  const timeMs = Math.max(run.endMs, lastMs);
  const stop = { timeMs, kind: 'fault', count: 1, type: 'stopped', sid } as const;
  if (run.end === 'shutdown') return hasEnded ? [] : [{ ...stop, text: 'This server stopped' }];
  const isUnrecorded = hasEnded && (last?.timeMs ?? -1) < run.startMs;
  if (run.end === 'crash' && hasEnded && !isUnrecorded) return [];
  const cause =
    run.end === 'reboot'
      ? 'its board lost power or was reset'
      : (run.haltReason ?? 'it was killed or crashed');
  const afterMs = Math.min(timeMs, Math.max(run.aliveMs, lastMs));
  const end = { ...stop, text: `This server stopped: ${cause}`, afterMs };
  if (!isUnrecorded) return [end];
  const start = { kind: 'recovery', type: 'started', text: 'This server started' } as const;
  return [{ ...stop, ...start, timeMs: Math.min(run.startMs, afterMs) }, end];
}
