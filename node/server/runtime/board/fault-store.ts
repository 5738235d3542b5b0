/**
 * Records why the server halted, for its next start: a service manager restarts it immediately,
 * while the board may still be hot or about to lose power. The record is kept in a RAM file system
 * (`/run`), never on disk, because a write during a power failure can destroy flash and a failing
 * disk could lose the record. A reboot clears it.
 */
import { createHash } from 'node:crypto';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import process from 'node:process';
import * as v from 'valibot';
import { tryParseJson } from '../../../common/formats/json.ts';
import { attempt, readOrEmpty } from '../../../common/formats/optional-files.ts';
import { decode, object, optional, orNull } from '../../../common/formats/schema.ts';
import { SIGNALS } from '../../../common/signals/signal.ts';

export type FaultCause = Fault['cause'];
export type Fault = v.InferOutput<typeof FAULT>;

const FAULT = object({
  /** `power` is a SIGPWR, and `card` is a failed write or flush. */
  cause: v.picklist([...SIGNALS, 'power', 'card']),
  reason: v.string(),
  /**
   * A critical reading (`BoardState.critical`) caused the halt. That reading can block a rejoin for
   * up to READING_EXPIRES_MS.
   */
  isCritical: optional(v.boolean()),
  /** When the server halted, in seconds since boot. */
  atSeconds: v.number(),
  /** The number of consecutive halts, starting at 1. The name is part of the file format. */
  times: v.number(),
  /** When the server rejoined, in seconds since boot; null if it has not. */
  returnedAtSeconds: orNull(v.number()),
});

/** Stores the last fault between two incarnations of a server. */
export interface FaultStore {
  read(): Fault | null;
  write(fault: Fault): void;
  clear(): void;
  /** Seconds since boot. */
  uptimeSeconds(): number;
}

const TMPFS_MAGIC = 0x01021994;
const RAMFS_MAGIC = 0x858458f6;

/** For a few small files. */
const FREE_BLOCKS_MIN = 4;

const RECORD_NAME_PATTERN = /^fault-[0-9a-f]+\.json$/;

/** Returns the last fault of each server on this board, if this user can read it. */
export function readBoardFaults(): Fault[] {
  return runtimeDirectories().flatMap((directory) => {
    try {
      return listRecordFiles(directory).flatMap((file) => readRecord(file) ?? []);
    } catch {
      return [];
    }
  });
}

/** Deletes and returns the faults, so that their servers rejoin. Throws without permission. */
export function clearBoardFaults(): Fault[] {
  const files = runtimeDirectories().flatMap(listRecordFiles);
  const faults = files.flatMap((file) => readRecord(file) ?? []);
  for (const file of files) fs.rmSync(file, { force: true });
  return faults;
}

/** A small file that outlasts a server's process, but not a reboot. */
export class RamFile {
  private readonly name: string;

  /** `dataDir` identifies the server, because several may run on one board. */
  constructor(prefix: string, dataDir: string) {
    const hash = createHash('sha256').update(path.resolve(dataDir)).digest('hex');
    this.name = `${prefix}-${hash.slice(0, 16)}.json`;
  }

  /** The possible locations of the file. */
  get paths(): string[] {
    return runtimeDirectories().map((directory) => path.join(directory, this.name));
  }

  /** Where another program of this user can write the file. Creates nothing. */
  get writablePath(): string | undefined {
    return this.paths.find((file) => {
      const own = path.dirname(file);
      const directory = fs.existsSync(own) ? own : path.dirname(own);
      return attempt(() => {
        fs.accessSync(directory, fs.constants.W_OK | fs.constants.X_OK);
        return isInMemory(directory) && fs.statfsSync(directory).bavail >= FREE_BLOCKS_MIN;
      });
    });
  }

  read(): string | null {
    for (const file of this.paths) {
      try {
        return fs.readFileSync(file, 'utf8');
      } catch {
        // Try the next directory.
      }
    }
    return null;
  }

  /** Does nothing if there is no writable RAM file system. */
  write(text: string): void {
    for (const file of this.paths) {
      try {
        fs.mkdirSync(path.dirname(file), { recursive: true, mode: 0o755 });
        if (!isInMemory(path.dirname(file))) continue;
        fs.writeFileSync(`${file}.tmp`, text);
        fs.renameSync(`${file}.tmp`, file);
        return;
      } catch {
        // Try the next directory.
      }
    }
  }

  /** Creates an empty file, which needs no space. Unlike `write`, it accepts a container's volume. */
  touch(): void {
    for (const file of this.paths) {
      try {
        fs.mkdirSync(path.dirname(file), { recursive: true, mode: 0o755 });
        return fs.writeFileSync(file, '');
      } catch {
        // Try the next directory.
      }
    }
  }

  remove(): void {
    for (const file of this.paths) {
      try {
        fs.rmSync(file, { force: true });
      } catch {
        // Without permission there, this user cannot have created the file either.
      }
    }
  }
}

export class RunDirectoryFaultStore implements FaultStore {
  private readonly file: RamFile;

  constructor(dataDir: string) {
    this.file = new RamFile('fault', dataDir);
  }

  read(): Fault | null {
    return this.file.paths.map(readRecord).find((fault) => fault !== null) ?? null;
  }

  write(fault: Fault): void {
    this.file.write(JSON.stringify(fault));
  }

  clear(): void {
    this.file.remove();
  }

  uptimeSeconds(): number {
    return os.uptime();
  }
}

/** If systemd provides a runtime directory for the unit, only that one is used. */
function runtimeDirectories(): string[] {
  const { RUNTIME_DIRECTORY } = process.env;
  const unitDirectory = RUNTIME_DIRECTORY?.split(':')[0];
  const uid = process.getuid?.() ?? 0;
  const shared = ['/run/picket', `/run/user/${uid}/picket`];
  return unitDirectory === undefined || unitDirectory === '' ? shared : [unitDirectory];
}

function listRecordFiles(directory: string): string[] {
  const names = fs.existsSync(directory) ? fs.readdirSync(directory) : [];
  return names
    .filter((name) => RECORD_NAME_PATTERN.test(name))
    .map((name) => path.join(directory, name));
}

/** Returns null if there is no valid record. */
function readRecord(file: string): Fault | null {
  const fault = decode(FAULT, tryParseJson(readOrEmpty(file)));
  // A container may keep its /run across a reboot: a time in the future is from an earlier boot.
  return fault !== null && fault.atSeconds <= os.uptime() ? fault : null;
}

function isInMemory(directory: string): boolean {
  const { type } = fs.statfsSync(directory);
  return type === TMPFS_MAGIC || type === RAMFS_MAGIC;
}
