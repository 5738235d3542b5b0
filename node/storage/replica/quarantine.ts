/**
 * Records in dataDir/diverged that this server's tree has diverged from the ensemble's. At the next
 * startup, the journal and snapshots are copied there for inspection, and the server must receive a
 * leader's tree before it may serve or lead. The journal stays in use, so the server keeps its
 * accepted epochs and acknowledgments.
 *
 * The state is the name of a marker file: `found`, `copied` or `resynchronised`. Only the copy from
 * the last divergence is kept.
 */

import path from 'node:path';
import type { Disk } from '../log/disk.ts';
import {
  type DataDirs,
  DIVERGED_NAME,
  JOURNAL_NAME,
  journalDirectoryOf,
  SNAPSHOTS_NAME,
  snapshotDirectoryOf,
} from '../log/layout.ts';

export interface QuarantineOptions extends DataDirs {
  readonly disk: Disk;
}

const CHUNK_BYTES = 1024 * 1024;

export class Quarantine {
  readonly directory: string;
  private readonly options: QuarantineOptions;

  constructor(options: QuarantineOptions) {
    this.options = options;
    this.directory = path.join(options.dataDir, DIVERGED_NAME);
  }

  /** Durably marks the data as diverged. */
  mark(reason: string): void {
    const { disk } = this.options;
    disk.makeDirectorySync(this.directory);
    this.removeFiles(this.directory);
    const file = disk.openSync(path.join(this.directory, 'found'), 'create');
    file.writeSync([Buffer.from(`${reason}\n`, 'utf8')], 0);
    file.syncSync();
    file.closeSync();
    disk.syncDirectorySync(this.directory);
  }

  /** Whether the tree on disk still has to be replaced by a leader's. */
  get isMarked(): boolean {
    const markers = this.options.disk.listSync(this.directory);
    return markers.includes('found') || markers.includes('copied');
  }

  /**
   * Copies the marked data, and returns true if this server must resynchronize. Call this before
   * opening the journal, which may truncate it. Throws if there is no space for the copy.
   */
  open(): boolean {
    const markers = this.options.disk.listSync(this.directory);
    if (markers.includes('found')) {
      this.copy(journalDirectoryOf(this.options), path.join(this.directory, JOURNAL_NAME));
      this.copy(snapshotDirectoryOf(this.options), path.join(this.directory, SNAPSHOTS_NAME));
      this.rename('found', 'copied');
      return true;
    }
    return markers.includes('copied');
  }

  /** Records that the tree has been replaced by that of an established leader. */
  markResynchronized(): void {
    this.rename('copied', 'resynchronised');
  }

  private rename(from: string, to: string): void {
    const { disk } = this.options;
    disk.renameSync(path.join(this.directory, from), path.join(this.directory, to));
    disk.syncDirectorySync(this.directory);
  }

  private copy(from: string, to: string): void {
    const { disk } = this.options;
    disk.makeDirectorySync(to);
    this.removeFiles(to);
    for (const name of disk.listSync(from)) {
      const source = disk.openSync(path.join(from, name), 'read');
      const target = disk.openSync(path.join(to, name), 'create');
      const chunk = new Uint8Array(CHUNK_BYTES);
      for (let offset = 0; ; ) {
        const bytes = source.readSync(chunk, offset);
        if (bytes === 0) break;
        target.writeSync([chunk.subarray(0, bytes)], offset);
        offset += bytes;
      }
      target.syncSync();
      target.closeSync();
      source.closeSync();
    }
    disk.syncDirectorySync(to);
  }

  private removeFiles(directory: string): void {
    const { disk } = this.options;
    for (const name of disk.listSync(directory)) disk.removeSync(path.join(directory, name));
  }
}
