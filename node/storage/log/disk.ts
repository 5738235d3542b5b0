/**
 * The disk interface of the journal. The real and the simulated disk pass the same contract tests,
 * so the simulator's power-loss results apply to the production code.
 *
 * Startup may block and uses the `…Sync` methods. A running server uses the callback methods. They
 * do not return promises, so that the simulator can control every interleaving. Errors carry the
 * system error code (`ENOSPC`, `EIO`). Nothing is retried.
 */
export type Done = (error: Error | null) => void;
export type FileDone = (error: Error | null, file: DiskFile | null) => void;
export type ReadDone = (error: Error | null, bytes: Uint8Array | null) => void;

/**
 * `create` fails if the file exists; the other modes need an existing file. `durable` is like
 * `update`, but each write completes only once it is on disk, which saves a flush call.
 */
export type OpenMode = 'create' | 'update' | 'durable' | 'read';

/** For a new file that is not server data: its mode before the umask, or an exact mode and owner. */
export type Permissions = number | Readonly<Record<'mode' | 'uid' | 'gid', number>>;

export interface DiskFile {
  readonly path: string;
  /** Writes the buffers consecutively from `offset`. A partial write is an error. */
  write(buffers: readonly Uint8Array[], offset: number, done: Done): void;
  /** Once this completes, the written data and the file length survive power loss. */
  datasync(done: Done): void;
  /** Fills `target` from `offset`; fewer bytes only at the end of the file. */
  read(
    target: Uint8Array,
    offset: number,
    done: (error: Error | null, bytes: number) => void,
  ): void;
  close(done: Done): void;
  writeSync(buffers: readonly Uint8Array[], offset: number): void;
  syncSync(): void;
  readSync(target: Uint8Array, offset: number): number;
  closeSync(): void;
}

export interface EntryStat {
  readonly isDirectory: boolean;
  readonly bytes: number;
  readonly modifiedMs: number;
}

export interface Disk {
  /** The sorted names of the regular files in a directory; empty if it does not exist. */
  listSync(directory: string): string[];
  readFileSync(path: string): Uint8Array;
  /** Durably creates the directory and its parents. */
  makeDirectorySync(directory: string): void;
  openSync(path: string, mode: OpenMode, permissions?: Permissions): DiskFile;
  /** Replaces `to` if it exists. Like `remove`, it is durable only after a directory sync. */
  renameSync(from: string, to: string): void;
  removeSync(path: string): void;
  syncDirectorySync(directory: string): void;
  /** Free space for this user, ignoring quotas. Infinity if the file system does not report it. */
  freeBytesSync(directory: string): number;
  /** The size of the file system. Infinity if it does not report it. */
  totalBytesSync(directory: string): number;
  /** Does not follow a symlink. Null after any error. */
  statSync(path: string): EntryStat | null;
  /** Whether the file system rewrites its metadata trees even for a block that is overwritten. */
  isCopyOnWriteSync?(directory: string): boolean;

  list(directory: string, done: (error: Error | null, names: string[]) => void): void;
  open(path: string, mode: OpenMode, done: FileDone): void;
  /** The parent must exist. It is not flushed. */
  makeDirectory(directory: string, done: Done): void;
  /** Sets a file's modification time in the background, and ignores errors. */
  setModified?(path: string, timeMs: number): void;
  rename(from: string, to: string, done: Done): void;
  remove(path: string, done: Done): void;
  syncDirectory(directory: string, done: Done): void;
  /**
   * Reads from the device, bypassing the page cache, because a worn-out SD card may accept writes
   * without storing them. Offset and length are multiples of 4096. Falls back to the cache if the
   * file system cannot bypass it. The bytes are valid only until `done` returns.
   */
  readDirect(path: string, offset: number, length: number, done: ReadDone): void;
  readDirectSync(path: string, offset: number, length: number): Uint8Array;
  /** Raw deflate at the fastest level. `bytes` must not change until it completes. */
  deflate(bytes: Uint8Array, done: ReadDone): void;
}
