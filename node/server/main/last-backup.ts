/** The time of this server's last verified backup. It is kept in `last-backup` in dataDir. */
import fs from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import type { Log } from '../../core/log-sink.ts';
import { errorMessage } from '../../core/system-error.ts';
import { LAST_BACKUP_FILE_NAME } from '../../storage/log/layout.ts';
import { OsDisk } from '../../storage/log/os-disk.ts';
import { fieldOf, readStateLines, StateFile } from '../../storage/replica/state-file.ts';

/** Unix times; 0 if there is no such backup. */
export interface BackupTimes {
  readonly seconds: number;
  /** Of the last one off the board's own disks. Undefined if 0.4.0 or earlier wrote the file. */
  readonly externalSeconds: number | undefined;
}

export class LastBackup {
  private readonly path: string;
  private readonly file: StateFile;
  /** The path of a file that exists while the backup timer is enabled. picket.service sets it. */
  private readonly timerLink: string | undefined;
  private storedSeconds = 0;
  private lastExternalSeconds: number | undefined;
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
      const { seconds, externalSeconds } = readLastBackup(dataDir);
      this.storedSeconds = seconds;
      this.lastExternalSeconds = externalSeconds;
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

  /** Like `seconds`, for external backups. */
  get externalSeconds(): number | undefined {
    return this.seconds && this.lastExternalSeconds;
  }

  /** Resolves when the time is on disk, or the failure is logged. */
  record(nowMs: number, isExternal: boolean): Promise<void> {
    const seconds = Math.floor(nowMs / 1000);
    this.lastExternalSeconds = isExternal ? seconds : (this.externalSeconds ?? 0);
    const lines = `${seconds}\nexternal=${this.lastExternalSeconds}\n`;
    return new Promise((resolve) => {
      this.waiting.push(resolve);
      this.file.store(`# Unix time of the last verified backup\n${lines}`, seconds);
    });
  }

  close(): void {
    this.file.close();
  }
}

/** Throws if the file cannot be read. */
export function readLastBackup(dataDir: string): BackupTimes {
  const lines = readStateLines(new OsDisk(), dataDir, LAST_BACKUP_FILE_NAME) ?? [];
  const [first = '', external] = [lines[0], fieldOf(lines, 'external')];
  const parse = (text: string): number => (/^\d{1,12}$/.test(text) ? Number(text) : 0);
  return { seconds: parse(first), externalSeconds: external ? parse(external) : undefined };
}
