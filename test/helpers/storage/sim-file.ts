/** An open file of the simulated disk. */
import type { DiskFile, Done } from '../../../node/storage/log/disk.ts';
import type { Inode } from './sim-inode.ts';

/** Thrown by the operation at which the machine crashed, and by all later ones. */
export class SimCrash extends Error {}

/** The part of the simulated disk that its files use. */
interface FileDisk {
  readonly currentIncarnation: number;
  submit<T>(
    action: () => T,
    done: (error: Error | null, value?: T) => void,
    begin?: () => void,
    writtenBytes?: number,
  ): void;
  operate<T>(operation: string, action: () => T, onError?: () => void): T;
  growthLimit(inode: Inode): number;
  flush(inode: Inode, path: string): void;
  checkOpen(incarnation: number): void;
}

export class SimFile implements DiskFile {
  readonly path: string;
  private readonly disk: FileDisk;
  private readonly inode: Inode;
  private readonly incarnation: number;
  private readonly isDurable: boolean;
  private isClosed = false;

  constructor(disk: FileDisk, path: string, inode: Inode, isDurable: boolean) {
    this.disk = disk;
    this.isDurable = isDurable;
    this.path = path;
    this.inode = inode;
    this.incarnation = disk.currentIncarnation;
  }

  write(buffers: readonly Uint8Array[], offset: number, done: Done): void {
    const begin = (): void => {
      const bytes = Buffer.concat(buffers);
      // A write that extends the file may not have taken effect yet.
      if (offset + bytes.length <= this.inode.size) this.inode.write(bytes, offset);
    };
    const writtenBytes = buffers.reduce((sum, { length }) => sum + length, 0);
    this.disk.submit(() => this.writeSync(buffers, offset), done, begin, writtenBytes);
  }

  datasync(done: Done): void {
    this.disk.submit(() => this.syncSync(), done);
  }

  read(target: Uint8Array, offset: number, done: (e: Error | null, bytes: number) => void): void {
    this.disk.submit(
      () => this.readSync(target, offset),
      (error, bytes) => done(error, bytes ?? 0),
    );
  }

  close(done: Done): void {
    this.disk.submit(() => this.closeSync(), done);
  }

  writeSync(buffers: readonly Uint8Array[], offset: number): void {
    this.check();
    this.disk.operate('write', () => {
      const bytes = Buffer.concat(buffers);
      const growth = Math.max(0, offset + bytes.length - this.inode.size);
      const excessBytes = Math.max(0, growth - this.disk.growthLimit(this.inode));
      // Like `writev`, write as much as fits.
      if (excessBytes < bytes.length)
        this.inode.write(bytes.subarray(0, -excessBytes || undefined), offset);
      if (excessBytes > 0) throw simError('ENOSPC', this.path);
    });
    // A separate operation, because power may be lost between the two.
    if (this.isDurable) this.syncSync();
  }

  syncSync(): void {
    this.check();
    const markClean = (): void => this.inode.markClean();
    this.disk.operate('datasync', () => this.disk.flush(this.inode, this.path), markClean);
  }

  readSync(target: Uint8Array, offset: number): number {
    this.check();
    return this.inode.read(target, offset);
  }

  closeSync(): void {
    this.check();
    this.isClosed = true;
  }

  private check(): void {
    if (this.isClosed) throw simError('EBADF', this.path);
    this.disk.checkOpen(this.incarnation);
  }
}

/** Creates an error like those from system calls. */
export function simError(code: string, operation: string): Error {
  return Object.assign(new Error(`${code}: ${operation}`), { code });
}
