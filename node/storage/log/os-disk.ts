/** The real disk: node:fs with file descriptors, offsets and explicit flushes. */

import fs from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { deflateRaw } from 'node:zlib';
import { attempt } from '../../common/formats/optional-files.ts';
import { errorCode } from '../../core/system-error.ts';
import type {
  Disk,
  DiskFile,
  Done,
  EntryStat,
  FileDone,
  OpenMode,
  Permissions,
  ReadDone,
} from './disk.ts';
import { trackDirectoryLock } from './disk-stalls.ts';
import { detectFileSystem } from './file-system.ts';
import {
  createPrivateFile,
  findOwnerToInherit,
  makePrivateDirectory,
  PRIVATE_DIRECTORY_MODE,
  PRIVATE_FILE_MODE,
  privateMode,
} from './private-files.ts';

const { O_DIRECT, O_DSYNC, O_RDONLY, O_RDWR } = fs.constants;
const FLAGS: Readonly<Record<OpenMode, string | number>> = {
  create: 'wx+',
  update: 'r+',
  durable: O_RDWR | O_DSYNC,
  read: 'r',
};
/** Windows cannot flush a directory, so the NTFS journal must make file names durable. */
const CAN_FLUSH_DIRECTORIES = process.platform !== 'win32';
const COPY_ON_WRITE_TYPES = ['btrfs', 'zfs', 'bcachefs'];
const WASM_PAGE_BYTES = 65_536;
/** The smallest chunk that node:zlib accepts. */
const DEFLATE_CHUNK_BYTES_MIN = 64;
/** Node provides this, but the ECMAScript type definitions do not. */
declare const WebAssembly: {
  readonly Memory: new (pages: { readonly initial: number }) => { readonly buffer: ArrayBuffer };
};

export class OsDisk implements Disk {
  private readonly hasDsync: boolean;
  /** Reused between direct reads, because aligned memory is freed only by a full collection. */
  private idleMemory: ArrayBufferLike | null = null;

  constructor(hasDsync = O_DSYNC !== undefined) {
    this.hasDsync = hasDsync;
  }

  listSync(directory: string): string[] {
    if (!fs.existsSync(directory)) return [];
    return fileNamesOf(fs.readdirSync(directory, { withFileTypes: true }));
  }

  readFileSync(file: string): Uint8Array {
    return fs.readFileSync(file);
  }

  makeDirectorySync(directory: string): void {
    const absolutePath = path.resolve(directory);
    const firstCreated = makePrivateDirectory(absolutePath);
    if (firstCreated === undefined) return;
    // Flush the parent of every directory that was created.
    const top = path.dirname(firstCreated);
    for (
      let current = path.dirname(absolutePath);
      current.length >= top.length;
      current = path.dirname(current)
    ) {
      this.syncDirectorySync(current);
      if (current === path.dirname(current)) break;
    }
  }

  openSync(file: string, mode: OpenMode, permissions?: Permissions): DiskFile {
    const fd =
      mode === 'create' ? createPrivateFile(file, permissions) : fs.openSync(file, FLAGS[mode]);
    return this.wrapFile(file, fd, mode);
  }

  renameSync(from: string, to: string): void {
    fs.renameSync(from, to);
  }

  removeSync(file: string): void {
    fs.unlinkSync(file);
  }

  syncDirectorySync(directory: string): void {
    if (!CAN_FLUSH_DIRECTORIES) return;
    const fd = fs.openSync(directory, 'r');
    try {
      fs.fsyncSync(fd);
    } finally {
      fs.closeSync(fd);
    }
  }

  freeBytesSync(directory: string): number {
    try {
      const { blocks, bfree, bavail, bsize } = fs.statfsSync(directory);
      // `bavail` excludes the blocks reserved for root. Some file systems report no block counts.
      if (blocks > 0) return (process.getuid?.() === 0 ? bfree : bavail) * bsize;
    } catch {
      // Assume that there is space. The next write to the directory reports the error.
    }
    return Number.POSITIVE_INFINITY;
  }

  totalBytesSync(directory: string): number {
    const stats = attempt(() => fs.statfsSync(directory));
    return stats?.blocks ? stats.blocks * stats.bsize : Number.POSITIVE_INFINITY;
  }

  statSync(file: string): EntryStat | null {
    const stats = attempt(() => fs.lstatSync(file, { throwIfNoEntry: false }));
    if (stats === undefined) return null;
    return { isDirectory: stats.isDirectory(), bytes: stats.size, modifiedMs: stats.mtimeMs };
  }

  isCopyOnWriteSync(directory: string): boolean {
    return COPY_ON_WRITE_TYPES.includes(detectFileSystem(directory));
  }

  list(directory: string, done: (error: Error | null, names: string[]) => void): void {
    fs.readdir(directory, { withFileTypes: true }, (error, entries = []) => {
      done(errorCode(error) === 'ENOENT' ? null : error, fileNamesOf(entries));
    });
  }

  open(file: string, mode: OpenMode, done: FileDone): void {
    const permissions = mode === 'create' ? privateMode(file) : PRIVATE_FILE_MODE;
    const unlock = trackDirectoryLock(file, () => {});
    fs.open(file, FLAGS[mode], permissions, (error, fd) => {
      unlock(error);
      if (error !== null) return done(error, null);
      const finish = (): void => done(null, this.wrapFile(file, fd, mode));
      const owner = mode === 'create' ? findOwnerToInherit(path.dirname(file)) : null;
      if (owner === null) finish();
      else fs.fchown(fd, ...owner, finish);
    });
  }

  makeDirectory(directory: string, done: Done): void {
    const owner = findOwnerToInherit(path.dirname(directory));
    const finish: Done = (error) => {
      if (error !== null || owner === null) done(error);
      else fs.lchown(directory, ...owner, () => done(null));
    };
    const mode = privateMode(directory, PRIVATE_DIRECTORY_MODE);
    fs.mkdir(directory, mode, trackDirectoryLock(directory, finish));
  }

  setModified(file: string, timeMs: number): void {
    fs.utimes(file, new Date(timeMs), new Date(timeMs), () => {});
  }

  rename(from: string, to: string, done: Done): void {
    fs.rename(from, to, trackDirectoryLock(from, trackDirectoryLock(to, done)));
  }

  remove(file: string, done: Done): void {
    fs.unlink(file, trackDirectoryLock(file, done));
  }

  syncDirectory(directory: string, done: Done): void {
    if (!CAN_FLUSH_DIRECTORIES) return void setImmediate(done, null);
    fs.open(directory, 'r', (openError, fd) => {
      if (openError !== null) return done(openError);
      fs.fsync(fd, (syncError) => {
        fs.close(fd, (closeError) => done(syncError ?? closeError ?? null));
      });
    });
  }

  readDirect(file: string, offset: number, length: number, done: ReadDone): void {
    const read = (flags: number): void => {
      fs.open(file, flags, (openError, fd) => {
        if (flags !== O_RDONLY && errorCode(openError) === 'EINVAL') return read(O_RDONLY);
        if (openError !== null) return done(openError, null);
        const bytes = allocateAligned(length, this.idleMemory);
        this.idleMemory = null;
        // Read once: some file systems reject a second read at the unaligned end of a file.
        fs.read(fd, bytes, 0, length, offset, (error, filled) => {
          fs.close(fd, () => {
            done(error, error === null ? bytes.subarray(0, filled) : null);
            this.idleMemory = bytes.buffer;
          });
        });
      });
    };
    read(O_RDONLY | O_DIRECT);
  }

  readDirectSync(file: string, offset: number, length: number): Uint8Array {
    const fd = openDirect(file);
    try {
      const bytes = allocateAligned(length);
      return bytes.subarray(0, new OsFile(file, fd).readSync(bytes, offset));
    } finally {
      fs.closeSync(fd);
    }
  }

  deflate(bytes: Uint8Array, done: ReadDone): void {
    // Use one chunk for the whole output: each extra chunk costs a thread pool round trip.
    const chunkSize = Math.max(DEFLATE_CHUNK_BYTES_MIN, bytes.length);
    deflateRaw(bytes, { level: 1, chunkSize }, done);
  }

  private wrapFile(file: string, fd: number, mode: OpenMode): DiskFile {
    const needsFlushes = mode === 'durable' && !this.hasDsync;
    return needsFlushes ? new FlushOnWriteFile(file, fd) : new OsFile(file, fd);
  }
}

function fileNamesOf(entries: readonly fs.Dirent[]): string[] {
  return entries.flatMap((entry) => (entry.isFile() ? entry.name : [])).sort();
}

function openDirect(file: string): number {
  try {
    return fs.openSync(file, O_RDONLY | O_DIRECT);
  } catch (error) {
    if (errorCode(error) === 'EINVAL') return fs.openSync(file, O_RDONLY);
    throw error;
  }
}

/** Direct I/O needs page-aligned memory. WebAssembly memory is aligned; a Buffer may not be. */
function allocateAligned(bytes: number, idle: ArrayBufferLike | null = null): Uint8Array {
  if (idle !== null && idle.byteLength >= bytes) return new Uint8Array(idle, 0, bytes);
  const { buffer } = new WebAssembly.Memory({ initial: Math.ceil(bytes / WASM_PAGE_BYTES) });
  return new Uint8Array(buffer, 0, bytes);
}

const BLOCK_BYTES = 4096;
let blocksWritten = 0;

/** Bytes that this process has written to files, rounded up to whole disk blocks. */
export function writtenBytes(): number {
  return blocksWritten * BLOCK_BYTES;
}

function recordWrite(offset: number, bytes: number): void {
  blocksWritten += Math.ceil((offset + bytes) / BLOCK_BYTES) - Math.floor(offset / BLOCK_BYTES);
}

class OsFile implements DiskFile {
  readonly path: string;
  private readonly fd: number;

  constructor(file: string, fd: number) {
    this.path = file;
    this.fd = fd;
  }

  write(buffers: readonly Uint8Array[], offset: number, done: Done): void {
    const length = totalLength(buffers);
    recordWrite(offset, length);
    fs.writev(this.fd, buffers, offset, (error, written) => {
      done(error ?? checkShortWrite(this.path, written, length));
    });
  }

  datasync(done: Done): void {
    fs.fdatasync(this.fd, (error) => done(error ?? null));
  }

  read(target: Uint8Array, offset: number, done: (error: Error | null, n: number) => void): void {
    let filled = 0;
    const next = (): void => {
      fs.read(this.fd, target, filled, target.length - filled, offset + filled, (error, n) => {
        if (error !== null) return done(error, filled);
        filled += n;
        if (n === 0 || filled === target.length) return done(null, filled);
        next();
      });
    };
    next();
  }

  close(done: Done): void {
    fs.close(this.fd, (error) => done(error ?? null));
  }

  writeSync(buffers: readonly Uint8Array[], offset: number): void {
    recordWrite(offset, totalLength(buffers));
    const written = fs.writevSync(this.fd, buffers, offset);
    const error = checkShortWrite(this.path, written, totalLength(buffers));
    if (error !== null) throw error;
  }

  syncSync(): void {
    fs.fsyncSync(this.fd);
  }

  readSync(target: Uint8Array, offset: number): number {
    let filled = 0;
    while (filled < target.length) {
      const n = fs.readSync(this.fd, target, filled, target.length - filled, offset + filled);
      if (n === 0) break;
      filled += n;
    }
    return filled;
  }

  closeSync(): void {
    fs.closeSync(this.fd);
  }
}

/** Node.js has no O_DSYNC on Windows, so there a durable write is a write and a flush. */
class FlushOnWriteFile extends OsFile {
  override write(buffers: readonly Uint8Array[], offset: number, done: Done): void {
    super.write(buffers, offset, (error) => (error === null ? this.datasync(done) : done(error)));
  }

  override writeSync(buffers: readonly Uint8Array[], offset: number): void {
    super.writeSync(buffers, offset);
    this.syncSync();
  }
}

function totalLength(buffers: readonly Uint8Array[]): number {
  return buffers.reduce((sum, buffer) => sum + buffer.length, 0);
}

/** The kernel does a short write only when it runs out of space. */
function checkShortWrite(file: string, written: number, length: number): Error | null {
  if (written === length) return null;
  const error = new Error(`ENOSPC: short write (${written} of ${length} bytes), ${file}`);
  return Object.assign(error, { code: 'ENOSPC' });
}
