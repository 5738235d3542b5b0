/**
 * Persists the event log's faults, elections and stops across restarts, in a file in dataDir.
 *
 * The file is only for diagnosis, so writing it has the lowest priority. It is written at most once
 * a minute, less often while events keep coming, and only when the caller allows it. Events that
 * are still unwritten at exit are saved in the systemd unit's runtime directory (in RAM) for the
 * next start. An error in reading or writing the history must never stop the server.
 */
import fs from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import type { Cancel, Clock } from '../../core/clock.ts';
import type { Log } from '../../core/log-sink.ts';
import { errorMessage } from '../../core/system-error.ts';
import { type CallbackDisk, TEMPORARY_SUFFIX } from '../../storage/log/journal/segment-pool.ts';
import { type DataDirs, HISTORY_FILE_NAME } from '../../storage/log/layout.ts';
import { lockOwner } from '../../storage/log/lock/lock-file.ts';
import { replaceFile } from '../../storage/log/replace-file.ts';
import {
  type DecodedHistory,
  decodeHistory,
  encodeHistory,
  HISTORY_BYTES_MAX,
} from '../admin/events/event-format.ts';
import type { EventLog } from '../admin/events/event-log.ts';
import type { PeerEvent } from '../admin/events/peer-event.ts';
import { RamFile, RunDirectoryFaultStore } from '../runtime/board/fault-store.ts';
import { inferStop, type PreviousRun, readPreviousRun } from './previous-run.ts';

const CARRY_OVER_PREFIX = 'history';
const WRITE_INTERVAL_MS = 60_000;
/** The interval after ten writes without a long pause, as beside a member that keeps failing. */
const BUSY_INTERVAL_MS = 300_000;
const BUSY_WRITES = 10;
const CHECK_INTERVAL_MS = 5000;

export interface FaultHistoryOptions {
  readonly sid: number;
  readonly dataDir: string;
  readonly events: EventLog;
  readonly disk: CallbackDisk;
  readonly clock: Pick<Clock, 'after' | 'monotonicMs' | 'wallMs'>;
  readonly log: Log;
  /** Holds the unwritten events across a restart. */
  readonly carryOver: Pick<RamFile, 'read' | 'write' | 'remove'> | null;
  /** Whether the server has halted. A write in progress is then abandoned. */
  readonly isHalted: () => boolean;
}

export class FaultHistory {
  private readonly options: FaultHistoryOptions;
  private readonly file: string;
  /** The contents of the file. */
  private writtenText = '';
  private nextWriteMs = 0;
  private writesInARow = 0;
  private writing: Promise<void> | null = null;
  private hasWarned = false;
  private cancelCheck: Cancel | null = null;
  private isStarted = false;

  /**
   * Adds the earlier events and a start event to the event log. The caller must hold the lock on
   * the data directory.
   */
  constructor(options: FaultHistoryOptions, previous: PreviousRun | null) {
    this.options = options;
    const { sid, dataDir, events, carryOver } = options;
    this.file = path.join(dataDir, HISTORY_FILE_NAME);
    events.recordStart(
      sid,
      restoreEarlierEvents(sid, this.load(), carryOver?.read() ?? '', previous),
    );
  }

  private get text(): string {
    return this.encode(this.options.events.faultHistory());
  }

  /** Call when the server is up. A write begins only while `mayWrite` returns true. */
  start(mayWrite: () => boolean): void {
    this.isStarted = true;
    const check = (): void => {
      if (mayWrite()) void this.writeIfDue();
      this.start(mayWrite);
    };
    this.cancelCheck = this.options.clock.after(CHECK_INTERVAL_MS, check, 'coarse');
  }

  /** Records that the server stopped. Nothing is written after this, except by `writeIfDue`. */
  stop(reason: string): void {
    this.cancelCheck?.();
    if (this.isStarted) this.options.events.recordStop(this.options.sid, reason);
  }

  /** Never rejects. */
  writeIfDue(): Promise<void> {
    const { clock, isHalted } = this.options;
    if (this.writing !== null) return this.writing;
    if (isHalted() || clock.monotonicMs() < this.nextWriteMs) return Promise.resolve();
    const { text } = this;
    if (text === this.writtenText) return Promise.resolve();
    const nowMs = clock.monotonicMs();
    this.writesInARow = nowMs - this.nextWriteMs > BUSY_INTERVAL_MS ? 1 : this.writesInARow + 1;
    const isBusy = this.writesInARow >= BUSY_WRITES;
    this.nextWriteMs = nowMs + (isBusy ? BUSY_INTERVAL_MS : WRITE_INTERVAL_MS);
    this.writing = this.write(text).finally(() => {
      this.writing = null;
    });
    return this.writing;
  }

  /** Saves the unwritten events in RAM, without touching the disk. Call when the process exits. */
  carryOver(): void {
    const { events, carryOver } = this.options;
    // Do not record a failed start: a service manager retries every few seconds, and those events
    // would displace all others.
    const text = this.isStarted ? this.text : this.encode(events.earlier);
    if (text !== this.writtenText) carryOver?.write(text);
  }

  private encode(events: readonly PeerEvent[]): string {
    return encodeHistory(this.options.sid, events);
  }

  private load(): readonly PeerEvent[] {
    const { dataDir, clock, log } = this.options;
    try {
      const history = readHistoryFile(dataDir);
      if (history === null) return [];
      // The write rate limit also applies across restarts. The file's age is negative if the clock
      // was set back after the last write.
      const ageMs = clock.wallMs() - fs.statSync(this.file).mtimeMs;
      this.nextWriteMs = clock.monotonicMs() + WRITE_INTERVAL_MS - Math.max(0, ageMs);
      if (history.isDamaged) log.warn(`${this.file} is damaged; keeping its readable events`);
      else this.writtenText = this.encode(history.events);
      return history.events;
    } catch (error) {
      log.warn(`ignoring the fault history: ${errorMessage(error)}`);
      return [];
    }
  }

  private async write(text: string): Promise<void> {
    const { disk, log, carryOver, isHalted } = this.options;
    const error = await new Promise<Error | null>((resolve) => {
      const isAbandoned = (): boolean => {
        if (isHalted()) resolve(null);
        return isHalted();
      };
      disk.remove(`${this.file}${TEMPORARY_SUFFIX}`, () => {
        if (!isAbandoned()) replaceFile(disk, this.file, [Buffer.from(text)], isAbandoned, resolve);
      });
    });
    if (isHalted()) return;
    if (error === null) {
      this.writtenText = text;
      carryOver?.remove();
    } else if (!this.hasWarned) log.warn(`cannot write the fault history: ${error.message}`);
    this.hasWarned = error !== null;
  }
}

/**
 * Null unless systemd provides a runtime directory. In any other directory, nothing would remove
 * the files of short-lived servers.
 */
export function openCarryOver(dataDir: string): RamFile | null {
  const { RUNTIME_DIRECTORY } = process.env;
  return RUNTIME_DIRECTORY ? new RamFile(CARRY_OVER_PREFIX, dataDir) : null;
}

/** For tools: returns the history that the next start would load. Throws if it cannot be read. */
export function readLocalHistory(dirs: DataDirs): Pick<DecodedHistory, 'sid' | 'events'> | null {
  const { dataDir } = dirs;
  const stored = readHistoryFile(dataDir);
  // A server that still holds the lock has not stopped, even if it is hung.
  if (lockOwner(dataDir) !== undefined) return stored;
  const carried = new RamFile(CARRY_OVER_PREFIX, dataDir).read() ?? '';
  const sid = stored?.sid ?? decodeHistory(carried).sid;
  if (sid === null) return stored;
  const previous = readPreviousRun(dirs, new RunDirectoryFaultStore(dataDir).read());
  return { sid, events: restoreEarlierEvents(sid, stored?.events ?? [], carried, previous) };
}

/** Null if there is none. Throws if it cannot be read. */
function readHistoryFile(dataDir: string): DecodedHistory | null {
  const file = path.join(dataDir, HISTORY_FILE_NAME);
  const stat = fs.statSync(file, { throwIfNoEntry: false });
  if (stat === undefined) return null;
  if (!stat.isFile() || stat.size > HISTORY_BYTES_MAX)
    throw new Error(`${file} is not a file of at most ${HISTORY_BYTES_MAX} bytes`);
  return decodeHistory(fs.readFileSync(file, 'utf8'));
}

/**
 * Returns the events saved in RAM, or else those from the file, followed by the inferred events for
 * how the previous process ended.
 */
function restoreEarlierEvents(
  sid: number,
  stored: readonly PeerEvent[],
  carriedText: string,
  previous: PreviousRun | null,
): PeerEvent[] {
  // Without a previous run, the data directory has been emptied, so the events in RAM are stale.
  const carried = previous === null ? [] : decodeHistory(carriedText).events;
  const earlier = carried.length > 0 ? carried : stored;
  return [...earlier, ...inferStop(sid, previous, earlier)];
}
