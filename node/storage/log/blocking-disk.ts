/**
 * Adapts a disk's synchronous calls to the callback interface; each callback runs before its call
 * returns. This lets recovery create segment files with the same code as a running server,
 * including the cleanup after a failed step.
 */
import { errorCode } from '../../core/system-error.ts';
import type { Disk, DiskFile, Done, FileDone, OpenMode, ReadDone } from './disk.ts';
import type { CallbackDisk } from './journal/segment-pool.ts';

export class BlockingDisk implements CallbackDisk {
  private readonly disk: Disk;

  constructor(disk: Disk) {
    this.disk = disk;
  }

  freeBytes(directory: string): number {
    return this.disk.freeBytesSync(directory);
  }

  open(path: string, mode: OpenMode, done: FileDone): void {
    complete(() => new BlockingFile(this.disk.openSync(path, mode)), null, done);
  }

  rename(from: string, to: string, done: Done): void {
    complete(() => this.disk.renameSync(from, to), undefined, done);
  }

  remove(path: string, done: Done): void {
    complete(() => this.disk.removeSync(path), undefined, done);
  }

  syncDirectory(directory: string, done: Done): void {
    complete(() => this.disk.syncDirectorySync(directory), undefined, done);
  }

  readDirect(path: string, offset: number, length: number, done: ReadDone): void {
    complete(() => this.disk.readDirectSync(path, offset, length), null, done);
  }
}

class BlockingFile implements DiskFile {
  readonly path: string;
  private readonly file: DiskFile;

  constructor(file: DiskFile) {
    this.path = file.path;
    this.file = file;
  }

  write(buffers: readonly Uint8Array[], offset: number, done: Done): void {
    complete(() => this.file.writeSync(buffers, offset), undefined, done);
  }

  datasync(done: Done): void {
    complete(() => this.file.syncSync(), undefined, done);
  }

  read(target: Uint8Array, offset: number, done: (e: Error | null, bytes: number) => void): void {
    complete(() => this.file.readSync(target, offset), 0, done);
  }

  close(done: Done): void {
    complete(() => this.file.closeSync(), undefined, done);
  }

  writeSync(buffers: readonly Uint8Array[], offset: number): void {
    this.file.writeSync(buffers, offset);
  }

  syncSync(): void {
    this.file.syncSync();
  }

  readSync(target: Uint8Array, offset: number): number {
    return this.file.readSync(target, offset);
  }

  closeSync(): void {
    this.file.closeSync();
  }
}

/** Passes only system errors to `done`. Errors thrown by `done` itself are not caught. */
function complete<T>(action: () => T, fallback: T, done: (error: Error | null, value: T) => void) {
  let value = fallback;
  let failure: Error | null = null;
  try {
    value = action();
  } catch (error) {
    if (!(error instanceof Error) || errorCode(error) === '') throw error;
    failure = error;
  }
  done(failure, value);
}
