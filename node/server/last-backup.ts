/** The time of this server's last verified backup. It is kept in `last-backup` in dataDir. */
import fs from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import type { Log } from '../core/log-sink.ts';
import { errorMessage } from '../core/system-error.ts';
import { LAST_BACKUP_FILE_NAME } from '../log/layout.ts';
import { OsDisk } from '../log/os-disk.ts';
import { readStateLines, StateFile } from '../replica/state-file.ts';

export class LastBackup {
  private readonly path: string;
  private readonly file: StateFile;
  /** The path of a file that exists while the backup timer is enabled. picket.service sets it. */
  private readonly timerLink: string | undefined;
  private storedSeconds = 0;
  private waiting: (() => void)[] = [];

  constructor(dataDir: string, log: Log, { PICKET_BACKUP_TIMER } = process.env) {
    const disk = new OsDisk();
    this.path = path.join(dataDir, LAST_BACKUP_FILE_NAME);
    this.timerLink = PICKET_BACKUP_TIMER;
    const finish = (): void => {
      for (const resolve of this.waiting.splice(0)) resolve();
    };
    const warn = (error: unknown): void => {
      log.warn(`cannot save the time of the last backup in ${this.path}: ${errorMessage(error)}`);
    };
    const onStored = (seconds: number): void => {
      this.storedSeconds = seconds;
      finish();
    };
    this.file = new StateFile(disk, this.path, onStored, (error) => {
      warn(error);
      finish();
    });
    try {
      this.storedSeconds = readLastBackup(dataDir);
    } catch (error) {
      warn(error);
    }
  }

  /** Unix time; 0 if backups are expected but there is none; undefined if they are not set up. */
  get seconds(): number | undefined {
    // Check that the file still exists: an operator can delete it to silence the alerts for a board
    // that is no longer backed up.
    if (this.storedSeconds > 0 && fs.existsSync(this.path)) return this.storedSeconds;
    return this.timerLink !== undefined && fs.existsSync(this.timerLink) ? 0 : undefined;
  }

  /** Resolves when the time is on disk, or the failure is logged. */
  record(nowMs: number): Promise<void> {
    const seconds = Math.floor(nowMs / 1000);
    return new Promise((resolve) => {
      this.waiting.push(resolve);
      this.file.store(`# Unix time of the last verified backup\n${seconds}\n`, seconds);
    });
  }

  close(): void {
    this.file.close();
  }
}

/** Unix time; 0 if none is stored. Throws if the file cannot be read. */
export function readLastBackup(dataDir: string): number {
  const [line = ''] = readStateLines(new OsDisk(), dataDir, LAST_BACKUP_FILE_NAME) ?? [];
  return /^\d{1,12}$/.test(line) ? Number(line) : 0;
}
