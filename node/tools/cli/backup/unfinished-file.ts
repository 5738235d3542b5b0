/** A backup in progress: a private, hidden file that is renamed once it has been verified. */
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import process from 'node:process';
import { ExitCode } from '../../../server/runtime/exit-codes.ts';
import type { BackupSummary } from '../../../storage/apache/backup-file.ts';
import { processExists } from '../../../storage/log/lock/lock-owner.ts';
import { OsDisk } from '../../../storage/log/os-disk.ts';
import { TargetExistsError } from '../../../storage/offline/staging.ts';
import { CommandError } from '../../management/command/command-error.ts';
import { nextName } from './backup-names.ts';
import type { BackupSink } from './backup-source.ts';
import type { Destination } from './destination.ts';

const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;
/**
 * How often to flush and to recheck the free space. One large flush at the end could stall the
 * server's journal, and other programs may fill the disk meanwhile.
 */
const CHECK_INTERVAL_BYTES = 4 * 1024 * 1024;

/** Always call `close`. */
export class UnfinishedFile implements BackupSink {
  readonly path: string;
  private readonly destination: Destination;
  private readonly fd: number;
  private expectedBytes = 0;
  private writtenBytes = 0;
  private checkAtBytes = 0;

  constructor(destination: Destination) {
    const { directory } = destination;
    // Include the host name, because several boards may share the directory.
    const prefix = `.picket-unfinished-${os.hostname().replace(/[^\w.-]/g, '')}-`;
    removeLeftovers(directory, prefix);
    this.destination = destination;
    this.path = path.join(directory, `${prefix}${process.pid}`);
    this.fd = fs.openSync(this.path, 'wx', 0o600);
    for (const signal of SIGNALS) process.once(signal, this.onSignal);
    if (process.platform === 'win32' || (fs.fstatSync(this.fd).mode & 0o077) === 0) return;
    this.close();
    throw new CommandError(
      `the file system of ${directory} would let other users read the backup`,
      ExitCode.invalidInvocation,
      'Mount it with umask=077 (FAT, exFAT) or file_mode=0600 (SMB)',
    );
  }

  expect(bytes: number): void {
    this.expectedBytes = bytes;
  }

  write(data: Uint8Array): void {
    const endBytes = this.writtenBytes + data.length;
    if (endBytes > this.checkAtBytes) {
      this.checkAtBytes = endBytes + CHECK_INTERVAL_BYTES;
      if (this.writtenBytes > 0) this.flush();
      const totalBytes = this.expectedBytes || this.checkAtBytes;
      this.destination.requireSpace(totalBytes - this.writtenBytes, totalBytes);
    }
    fs.writeFileSync(this.fd, data);
    this.writtenBytes = endBytes;
  }

  flush(): void {
    fs.fsyncSync(this.fd);
  }

  /** Durably gives the file its final name, and returns its path. Call `flush` first. */
  publish(summary: Pick<BackupSummary, 'ensembleId' | 'zxid'>, now: Date): string {
    const { directory, fileName } = this.destination;
    const names = fileName === null ? fs.readdirSync(directory) : [];
    let target = path.join(directory, fileName ?? nextName(names, summary, now));
    while (fs.existsSync(target)) {
      if (fileName !== null) throw new TargetExistsError(target);
      // Another board that shares the directory has taken the name since the listing.
      target = path.join(directory, nextName([path.basename(target)], summary, now));
    }
    fs.renameSync(this.path, target);
    new OsDisk().syncDirectorySync(directory);
    return target;
  }

  /** Deletes the file unless it was published. */
  close(): void {
    for (const signal of SIGNALS) process.off(signal, this.onSignal);
    try {
      fs.closeSync(this.fd);
    } finally {
      fs.rmSync(this.path, { force: true });
    }
  }

  private readonly onSignal = (signal: NodeJS.Signals): void => {
    this.close();
    // The handlers are removed, so the signal now has its default effect.
    process.kill(process.pid, signal);
  };
}

/** Deletes this machine's unfinished backups that a power cut or SIGKILL left behind. */
function removeLeftovers(directory: string, prefix: string): void {
  for (const name of fs.readdirSync(directory)) {
    const pid = name.startsWith(prefix) ? name.slice(prefix.length) : '';
    if (/^[1-9]\d*$/.test(pid) && !isOtherLiveProcess(Number(pid)))
      fs.rmSync(path.join(directory, name), { force: true });
  }
}

function isOtherLiveProcess(pid: number): boolean {
  return pid !== process.pid && processExists(pid);
}
