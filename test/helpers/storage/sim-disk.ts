/**
 * An in-memory disk that models the page cache separately from durable storage. Power loss drops
 * any subset of the unsynced sectors and directory entries; killing the process drops nothing.
 * Faults can be injected by operation number.
 *
 * Asynchronous operations are queued until the test runs them, so the test controls every
 * interleaving.
 */
import { deflateRawSync } from 'node:zlib';
import type { Prng } from '../../../node/core/prng.ts';
import type {
  Disk,
  DiskFile,
  Done,
  EntryStat,
  OpenMode,
  ReadDone,
} from '../../../node/storage/log/disk.ts';
import { SimCrash, SimFile, simError } from './sim-file.ts';
import { Inode, SECTOR_BYTES, SimDirectory } from './sim-inode.ts';

export { SimCrash };

export type Fault =
  /** The operation reaches the page cache, and nothing runs after it. */
  | { readonly type: 'crash' }
  /**
   * The operation fails with this code. A failed flush leaves pages that look clean, as ext4 does.
   */
  | { readonly type: 'error'; readonly code: string };

export interface SimDiskOptions {
  readonly capacityBytes?: number;
  /** Called when an asynchronous operation is queued. */
  readonly onSubmit?: (writtenBytes: number) => void;
}

interface QueuedOperation {
  readonly run: () => void;
  readonly begin: () => void;
}

export class SimDisk implements Disk {
  /** Number of mutating operations so far. */
  operations = 0;
  /** Number of successful file flushes. */
  flushes = 0;
  /** Number of asynchronous operations that have failed. */
  failures = 0;
  /** No file may grow beyond its last sector. */
  isFull = false;
  /** If set, the next file flush fails and leaves the pages in this state. */
  flushFault: 'pages kept' | 'pages dropped' | null = null;
  /** The device accepts writes but does not store them, like a worn-out SD card. */
  dropsWrites = false;
  /** Called after each rename. */
  onRenamed: ((from: string, to: string) => void) | null = null;
  /** Called before each mutating operation. */
  onOperation: ((operation: string) => void) | null = null;
  /** The next read from the device returns wrong bytes. */
  misreadsNext = false;
  private readonly corrupted = new Set<Inode>();
  private readonly directories = new Map<string, SimDirectory>([['/', new SimDirectory()]]);
  private readonly capacityBytes: number;
  private readonly onSubmit: (writtenBytes: number) => void;
  private readonly faults = new Map<number, Fault>();
  private queue: QueuedOperation[] = [];
  private isDead = false;
  /** Counts restarts, which invalidate open files. */
  private incarnation = 0;

  constructor(options: SimDiskOptions = {}) {
    this.capacityBytes = options.capacityBytes ?? Number.POSITIVE_INFINITY;
    this.onSubmit = options.onSubmit ?? (() => {});
  }

  /** Makes operation number `operation` (the first is 1) fail. */
  failAt(operation: number, fault: Fault): void {
    this.faults.set(operation, fault);
  }

  /** Makes the next operation fail. */
  failNext(fault: Fault): void {
    this.failAt(this.operations + 1, fault);
  }

  /** Removes all injected faults, but not the corruption. */
  clearFaults(): void {
    this.faults.clear();
    this.isFull = false;
    this.flushFault = null;
  }

  /** Corrupts the stored bytes at `offset`: see Inode. */
  corrupt(path: string, offset: number, corruptBytes: Uint8Array, isCached: boolean): void {
    const inode = this.inode(path);
    inode.corrupt(offset, corruptBytes, isCached);
    this.corrupted.add(inode);
  }

  /** Undoes all corruption. */
  undoCorruption(): void {
    for (const inode of this.corrupted) inode.undoCorruption();
    this.corrupted.clear();
  }

  get hasCrashed(): boolean {
    return this.isDead;
  }

  get pending(): number {
    return this.queue.length;
  }

  /** Runs the oldest queued operation. Returns false if there is none. */
  runNext(): boolean {
    const next = this.queue.shift();
    if (next === undefined) return false;
    try {
      next.run();
    } catch (error) {
      if (!(error instanceof SimCrash)) throw error;
    }
    return true;
  }

  run(): void {
    while (this.runNext()) {
      // Each completion may submit more.
    }
  }

  /** Simulates a killed process. The page cache survives. */
  kill(): void {
    this.queue = [];
    this.faults.clear();
    this.isDead = false;
    this.incarnation += 1;
  }

  /** Simulates power loss. `prng` selects the unflushed data that survives. */
  powerCut(prng: Prng): void {
    // The operation in progress is partly applied.
    this.queue[0]?.begin();
    this.kill();
    const visited = new Set<Inode>();
    for (const directory of this.directories.values()) {
      directory.powerCut(prng);
      for (const inode of directory.files.values()) {
        if (!visited.has(inode)) inode.powerCut(prng);
        visited.add(inode);
      }
    }
  }

  /** The file's current contents. */
  peek(path: string): Uint8Array {
    return this.inode(path).content();
  }

  /** Overwrites a file's cached and stored contents without counting an operation. */
  poke(path: string, content: Uint8Array): void {
    this.inode(path).replace(content);
  }

  /** Replaces the contents with those of `image`, like swapping the card. */
  restore(image: SimDisk): void {
    this.directories.clear();
    for (const [name, directory] of image.clone().directories) {
      this.directories.set(name, directory);
    }
  }

  /** An independent copy of the cached and durable state, without injected corruption. */
  clone(): SimDisk {
    const copy = new SimDisk({ capacityBytes: this.capacityBytes });
    const inodes = new Map<Inode, Inode>();
    for (const [name, directory] of this.directories) {
      copy.directories.set(name, directory.clone(inodes));
    }
    return copy;
  }

  /**
   * The state after a power loss that drops all unflushed data, without injected corruption. It
   * shares memory with this disk, so the next write invalidates it.
   */
  durableView(): SimDisk {
    const view = new SimDisk();
    const inodes = new Map<Inode, Inode>();
    for (const [name, directory] of this.directories) {
      view.directories.set(name, directory.durableView(inodes));
    }
    return view;
  }

  listSync(directory: string): string[] {
    return [...(this.directories.get(directory)?.files.keys() ?? [])].sort();
  }

  readFileSync(path: string): Uint8Array {
    return this.inode(path).content();
  }

  makeDirectorySync(directory: string): void {
    if (this.directories.has(directory)) return;
    this.operate('mkdir', () => this.directories.set(directory, new SimDirectory()));
  }

  openSync(path: string, mode: OpenMode): DiskFile {
    if (mode !== 'create') return new SimFile(this, path, this.inode(path), mode === 'durable');
    const inode = new Inode();
    this.operate('open', () => {
      const [directory, name] = this.locate(path);
      if (directory.files.has(name)) throw simError('EEXIST', path);
      directory.change({ type: 'link', name, inode });
    });
    return new SimFile(this, path, inode, false);
  }

  renameSync(from: string, to: string): void {
    this.operate('rename', () => {
      const inode = this.inode(from);
      const [directory, fromName] = this.locate(from);
      const [target, toName] = this.locate(to);
      if (directory === target)
        return directory.change({ type: 'rename', from: fromName, to: toName, inode });
      // Power loss may keep either half of a move between directories.
      directory.change({ type: 'unlink', name: fromName });
      target.change({ type: 'link', name: toName, inode });
    });
    this.onRenamed?.(from, to);
  }

  removeSync(path: string): void {
    this.operate('remove', () => {
      this.inode(path);
      const [directory, name] = this.locate(path);
      directory.change({ type: 'unlink', name });
    });
  }

  syncDirectorySync(directory: string): void {
    this.operate('syncDirectory', () => {
      const found = this.directories.get(directory);
      if (found === undefined) throw simError('ENOENT', directory);
      found.sync();
    });
  }

  freeBytesSync(): number {
    if (this.isFull) return 0;
    if (this.capacityBytes === Number.POSITIVE_INFINITY) return this.capacityBytes;
    let used = 0;
    for (const { files } of this.directories.values()) {
      for (const inode of files.values()) used += inode.size;
    }
    return this.capacityBytes - used;
  }

  totalBytesSync(): number {
    return this.capacityBytes;
  }

  /** Files have no times. */
  statSync(path: string): EntryStat | null {
    if (this.directories.has(path)) return { isDirectory: true, bytes: 0, modifiedMs: 0 };
    const slash = path.lastIndexOf('/');
    const inode = this.directories.get(path.slice(0, slash))?.files.get(path.slice(slash + 1));
    return inode === undefined ? null : { isDirectory: false, bytes: inode.size, modifiedMs: 0 };
  }

  makeDirectory(directory: string, done: Done): void {
    this.submit(() => this.makeDirectorySync(directory), done);
  }

  open(path: string, mode: OpenMode, done: (e: Error | null, file: DiskFile | null) => void): void {
    this.submit(
      () => this.openSync(path, mode),
      (error, file) => done(error, file ?? null),
    );
  }

  rename(from: string, to: string, done: Done): void {
    this.submit(() => this.renameSync(from, to), done);
  }

  list(directory: string, done: (error: Error | null, names: string[]) => void): void {
    done(null, this.listSync(directory));
  }

  remove(path: string, done: Done): void {
    this.submit(() => this.removeSync(path), done);
  }

  syncDirectory(directory: string, done: Done): void {
    this.submit(() => this.syncDirectorySync(directory), done);
  }

  readDirect(path: string, offset: number, length: number, done: ReadDone): void {
    this.submit(
      () => {
        const bytes = this.readDirectSync(path, offset, length);
        if (this.misreadsNext) bytes.fill(0xa5);
        this.misreadsNext = false;
        return bytes;
      },
      (error, bytes) => done(error, bytes ?? null),
    );
  }

  readDirectSync(path: string, offset: number, length: number): Uint8Array {
    return this.inode(path).readStored(offset, length);
  }

  /** Does no I/O, so it completes synchronously and is not counted as an operation. */
  deflate(bytes: Uint8Array, done: ReadDone): void {
    done(null, deflateRawSync(bytes, { level: 1 }));
  }

  /**
   * For SimFile: queues `action` and its completion. `begin` applies its partial effect on the page
   * cache if power is lost meanwhile.
   */
  submit<T>(
    action: () => T,
    done: (error: Error | null, value?: T) => void,
    begin: () => void = () => {},
    writtenBytes = 0,
  ): void {
    const { incarnation } = this;
    const run = (): void => {
      if (this.isDead || this.incarnation !== incarnation) return;
      let value: T;
      try {
        value = action();
      } catch (error) {
        if (error instanceof SimCrash) throw error;
        if (!(error instanceof Error) || !('code' in error)) throw error;
        this.failures += 1;
        return done(error);
      }
      done(null, value);
    };
    this.queue.push({ run, begin });
    this.onSubmit(writtenBytes);
  }

  /**
   * Counts and runs an operation or its injected fault. `onError` applies a failure's side effects.
   */
  operate<T>(operation: string, action: () => T, onError: () => void = () => {}): T {
    if (this.isDead) throw new SimCrash(`the machine has stopped: ${operation}`);
    this.onOperation?.(operation);
    this.operations += 1;
    const fault = this.faults.get(this.operations);
    if (fault?.type === 'error') {
      onError();
      throw simError(fault.code, operation);
    }
    const value = action();
    if (fault?.type === 'crash') {
      this.isDead = true;
      throw new SimCrash(`the machine stops at operation ${this.operations}: ${operation}`);
    }
    return value;
  }

  /** The number of bytes by which the file may grow. */
  growthLimit({ size }: Inode): number {
    if (this.isFull) return Math.ceil(size / SECTOR_BYTES) * SECTOR_BYTES - size;
    return this.freeBytesSync();
  }

  /** For SimFile: performs a flush or its injected failure. */
  flush(inode: Inode, path: string): void {
    const fault = this.flushFault;
    if (fault !== null) {
      this.flushFault = null;
      if (fault === 'pages kept') inode.markClean();
      else inode.dropDirty();
      throw simError('EIO', path);
    }
    if (this.dropsWrites) inode.markClean();
    else inode.sync();
    this.flushes += 1;
  }

  checkOpen(incarnation: number): void {
    if (this.isDead || incarnation !== this.incarnation) throw new SimCrash('this file is gone');
  }

  get currentIncarnation(): number {
    return this.incarnation;
  }

  private inode(path: string): Inode {
    const [directory, name] = this.locate(path);
    const inode = directory.files.get(name);
    if (inode === undefined) throw simError('ENOENT', path);
    return inode;
  }

  private locate(path: string): [SimDirectory, string] {
    const slash = path.lastIndexOf('/');
    const directory = this.directories.get(path.slice(0, slash) || '/');
    if (directory === undefined) throw simError('ENOENT', path);
    return [directory, path.slice(slash + 1)];
  }
}
