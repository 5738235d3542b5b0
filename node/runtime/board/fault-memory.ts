/**
 * Why this peer has stopped, for its next start: a service manager starts it again at once, while
 * the board is still hot or its power about to go. The record stands in a file system in memory
 * (`/run`), never on the card: a write while the power fails can destroy flash, and a card that
 * fails cannot be trusted with its own record. It is gone when the board starts again.
 */
import { createHash } from 'node:crypto';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import process from 'node:process';
import { SIGNALS, type SignalName } from '../../../firmware-host/signals/signal.ts';

/** `power`: SIGPWR has said that the power is going. `card`: a write or a flush has failed. */
export type FaultCause = SignalName | 'power' | 'card';

export interface Fault {
  readonly cause: FaultCause;
  readonly reason: string;
  /** The cause was a critical reading, which stays current for a while after the stop. */
  readonly isCritical?: boolean;
  /** When the peer stopped, in seconds since the board was started. */
  readonly atSeconds: number;
  /** How often in a row the peer came back and had to stop again; 1 the first time. */
  readonly times: number;
  /** When the peer took part again; null: it has not. */
  readonly returnedAtSeconds: number | null;
}

/** Where the last fault is kept between two runs of a peer. */
export interface FaultMemory {
  read(): Fault | null;
  write(fault: Fault): void;
  clear(): void;
  /** Since the board was started. */
  upSeconds(): number;
}

const TMPFS_MAGIC = 0x01021994;
const RAMFS_MAGIC = 0x858458f6;

const RECORD = /^fault-[0-9a-f]+\.json$/;

/** The last faults of all peers of this board, as far as this user may know them. */
export function faultsOfBoard(): Fault[] {
  return candidates().flatMap((directory) => {
    try {
      return recordFilesIn(directory).flatMap((file) => readRecord(file) ?? []);
    } catch {
      return [];
    }
  });
}

/**
 * Forgets them, so that their peers take part at once. Returns what was forgotten; throws where
 * this user may not do that.
 */
export function clearFaultsOfBoard(): Fault[] {
  const files = candidates().flatMap(recordFilesIn);
  const faults = files.flatMap((file) => readRecord(file) ?? []);
  for (const file of files) fs.rmSync(file, { force: true });
  return faults;
}

/** `dataDir` names the peer: several may run on one board. */
export class RunDirectory implements FaultMemory {
  private readonly name: string;

  constructor(dataDir: string) {
    const hash = createHash('sha256').update(path.resolve(dataDir)).digest('hex');
    this.name = `fault-${hash.slice(0, 16)}.json`;
  }

  read(): Fault | null {
    for (const directory of candidates()) {
      const fault = readRecord(path.join(directory, this.name));
      if (fault !== null) return fault;
    }
    return null;
  }

  /** Does nothing where there is no such file system that this process may write to. */
  write(fault: Fault): void {
    for (const directory of candidates()) {
      try {
        fs.mkdirSync(directory, { recursive: true, mode: 0o755 });
        if (!isInMemory(directory)) continue;
        const file = path.join(directory, this.name);
        fs.writeFileSync(`${file}.tmp`, JSON.stringify(fault));
        fs.renameSync(`${file}.tmp`, file);
        return;
      } catch {
        // The next one may do.
      }
    }
  }

  clear(): void {
    for (const directory of candidates())
      fs.rmSync(path.join(directory, this.name), { force: true });
  }

  upSeconds(): number {
    return os.uptime();
  }
}

/** systemd names the directory that it has made for the unit; then no other is looked at. */
function candidates(): string[] {
  const { RUNTIME_DIRECTORY } = process.env;
  const own = RUNTIME_DIRECTORY?.split(':')[0];
  const uid = process.getuid?.() ?? 0;
  const shared = ['/run/picket', `/run/user/${uid}/picket`];
  return own === undefined || own === '' ? shared : [own];
}

function recordFilesIn(directory: string): string[] {
  const names = fs.existsSync(directory) ? fs.readdirSync(directory) : [];
  return names.filter((name) => RECORD.test(name)).map((name) => path.join(directory, name));
}

/** Null where nothing is recorded that counts. */
function readRecord(file: string): Fault | null {
  try {
    const fault = parse(fs.readFileSync(file, 'utf8'));
    // A container may keep its /run when the board starts again.
    return fault !== null && fault.atSeconds <= os.uptime() ? fault : null;
  } catch {
    return null;
  }
}

function isInMemory(directory: string): boolean {
  const { type } = fs.statfsSync(directory);
  return type === TMPFS_MAGIC || type === RAMFS_MAGIC;
}

/** Null for a file that somebody else has written. */
function parse(text: string): Fault | null {
  const item: unknown = JSON.parse(text);
  if (typeof item !== 'object' || item === null) return null;
  const fields = new Map<string, unknown>(Object.entries(item));
  const cause = fields.get('cause');
  const reason = fields.get('reason');
  const atSeconds = fields.get('atSeconds');
  const times = fields.get('times');
  const returned = fields.get('returnedAtSeconds');
  if (typeof cause !== 'string' || !isCause(cause) || typeof reason !== 'string') return null;
  if (typeof atSeconds !== 'number' || typeof times !== 'number') return null;
  return {
    cause,
    reason,
    ...(fields.get('isCritical') === true ? { isCritical: true } : {}),
    atSeconds,
    times,
    returnedAtSeconds: typeof returned === 'number' ? returned : null,
  };
}

function isCause(text: string): text is FaultCause {
  return text === 'power' || text === 'card' || SIGNALS.some((signal) => signal === text);
}
