/**
 * A disk in memory that forgets. It keeps what a program has written (the page cache) apart from
 * what is on the medium; a power cut takes any subset of the unsynced sectors and directory entries
 * with it, a killed process takes nothing. An operation can be made to fail, by its number.
 *
 * Asynchronous operations wait in a queue until the test runs them, so a test owns every
 * interleaving.
 */
import { deflateRawSync } from 'node:zlib';
import type { Prng } from '../../../node/core/prng.ts';
import type { Disk, DiskFile, Done, OpenMode, ReadDone } from '../../../node/log/disk.ts';
import { SimCrash, SimFile, simError } from './sim-file.ts';
import { Inode, SECTOR_BYTES, SimDirectory } from './sim-inode.ts';
import { SimRot } from './sim-rot.ts';

export { SimCrash };

export type Fault =
  /** The operation takes place in the page cache, and nothing runs after it. */
  | { readonly type: 'crash' }
  /**
   * The operation fails with this code. A failed flush leaves pages that look clean, as ext4 does.
   */
  | { readonly type: 'error'; readonly code: string };

export interface SimDiskOptions {
  readonly capacityBytes?: number;
  /** An asynchronous operation waits to be run. */
  readonly onSubmit?: () => void;
}

interface Submitted {
  readonly run: () => void;
  readonly begin: () => void;
}

export class SimDisk implements Disk {
  /** Operations that have changed something, so far. */
  operations = 0;
  /** Flushes of files that have succeeded. */
  flushes = 0;
  /** Nothing may grow beyond its last sector. */
  isFull = false;
  /** The next flush of a file fails, and what becomes of its pages; null: it does not. */
  flushFault: 'pages kept' | 'pages dropped' | null = null;
  /** The medium takes every write and keeps none, as cards do at the end of their life. */
  isForgetful = false;
  /** Hears of each file that has got another name. */
  onRenamed: ((from: string, to: string) => void) | null = null;
  private readonly rotten = new SimRot();
  private readonly directories = new Map<string, SimDirectory>([['/', new SimDirectory()]]);
  private readonly capacityBytes: number;
  private readonly onSubmit: () => void;
  private readonly faults = new Map<number, Fault>();
  private queue: Submitted[] = [];
  private isDead = false;
  /** Counts restarts: a file opened before one is gone. */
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

  /** No operation will fail any more, and everything reads back as it was written. */
  clearFaults(): void {
    this.faults.clear();
    this.isFull = false;
    this.flushFault = null;
    this.healRot();
  }

  /** The medium holds `bad` there: see SimRot. */
  rot(path: string, offset: number, bad: Uint8Array, isCached: boolean): void {
    this.rotten.add(this.inode(path), offset, bad, isCached);
  }

  /** What has rotted reads back as it was written. */
  healRot(): void {
    this.rotten.heal();
  }

  get hasCrashed(): boolean {
    return this.isDead;
  }

  get pending(): number {
    return this.queue.length;
  }

  /** Carries out the oldest asynchronous operation; false when there is none. */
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

  /** The process is gone, the page cache is not. */
  kill(): void {
    this.queue = [];
    this.faults.clear();
    this.isDead = false;
    this.incarnation += 1;
  }

  /** The power is gone: of what was not flushed, `prng` says what has reached the medium. */
  powerCut(prng: Prng): void {
    // What the medium was busy with is there in part.
    this.queue[0]?.begin();
    this.kill();
    const settled = new Set<Inode>();
    for (const directory of this.directories.values()) {
      directory.powerCut(prng);
      for (const inode of directory.files.values()) {
        if (!settled.has(inode)) inode.powerCut(prng);
        settled.add(inode);
      }
    }
  }

  /** What a reader sees now. */
  peek(path: string): Uint8Array {
    return this.inode(path).content();
  }

  /** Changes a file behind everyone's back, on the medium too. */
  poke(path: string, content: Uint8Array): void {
    this.inode(path).replace(content);
  }

  /** Holds what `image` holds: another card has been put in. */
  restore(image: SimDisk): void {
    this.directories.clear();
    for (const [name, directory] of image.clone().directories) {
      this.directories.set(name, directory);
    }
  }

  /** An independent copy of all that is visible and of what is durable, before it rotted. */
  clone(): SimDisk {
    const copy = new SimDisk({ capacityBytes: this.capacityBytes });
    const inodes = new Map<Inode, Inode>();
    for (const [name, directory] of this.directories) {
      copy.directories.set(name, directory.clone(inodes));
    }
    this.rotten.copy(inodes).heal();
    return copy;
  }

  /**
   * What is left when the power goes and takes all with it that no flush has covered, before it
   * rotted. It borrows the bytes: it is out of date as soon as something is written here.
   */
  durable(): SimDisk {
    const lean = new SimDisk();
    const inodes = new Map<Inode, Inode>();
    for (const [name, directory] of this.directories) {
      lean.directories.set(name, directory.durable(inodes));
    }
    this.rotten.copy(inodes).heal();
    return lean;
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
      if (directory !== target) throw simError('EXDEV', to);
      directory.change({ type: 'rename', from: fromName, to: toName, inode });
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

  open(path: string, mode: OpenMode, done: (e: Error | null, file: DiskFile | null) => void): void {
    this.submit(
      () => this.openSync(path, mode),
      (error, file) => done(error, file ?? null),
    );
  }

  rename(from: string, to: string, done: Done): void {
    this.submit(() => this.renameSync(from, to), done);
  }

  remove(path: string, done: Done): void {
    this.submit(() => this.removeSync(path), done);
  }

  syncDirectory(directory: string, done: Done): void {
    this.submit(() => this.syncDirectorySync(directory), done);
  }

  readMedium(path: string, offset: number, length: number, done: ReadDone): void {
    this.submit(
      () => this.readMediumSync(path, offset, length),
      (error, bytes) => done(error, bytes ?? null),
    );
  }

  readMediumSync(path: string, offset: number, length: number): Uint8Array {
    return this.inode(path).onMedium(offset, length);
  }

  /** Touches no medium, so it is no operation, and nothing can come between. */
  deflate(bytes: Uint8Array, done: ReadDone): void {
    done(null, deflateRawSync(bytes, { level: 1 }));
  }

  /**
   * Queues `action`; its completion runs right after it. `begin` is what it has done to the page
   * cache when the power goes meanwhile. For SimFile.
   */
  submit<T>(
    action: () => T,
    done: (error: Error | null, value?: T) => void,
    begin: () => void = () => {},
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
        return done(error);
      }
      done(null, value);
    };
    this.queue.push({ run, begin });
    this.onSubmit();
  }

  /**
   * Counts and carries out an operation, or its fault. `onError` is what a failure leaves behind.
   */
  operate<T>(what: string, action: () => T, onError: () => void = () => {}): T {
    if (this.isDead) throw new SimCrash(`the machine has stopped: ${what}`);
    this.operations += 1;
    const fault = this.faults.get(this.operations);
    if (fault?.type === 'error') {
      onError();
      throw simError(fault.code, what);
    }
    const value = action();
    if (fault?.type === 'crash') {
      this.isDead = true;
      throw new SimCrash(`the machine stops at operation ${this.operations}: ${what}`);
    }
    return value;
  }

  /** By how much the file may grow. */
  roomFor({ size }: Inode): number {
    if (this.isFull) return Math.ceil(size / SECTOR_BYTES) * SECTOR_BYTES - size;
    return this.freeBytesSync();
  }

  /** Carries a flush out, or its failure. For SimFile. */
  flush(inode: Inode, path: string): void {
    const fault = this.flushFault;
    if (fault !== null) {
      this.flushFault = null;
      if (fault === 'pages kept') inode.forgetDirty();
      else inode.dropDirty();
      throw simError('EIO', path);
    }
    if (this.isForgetful) inode.forgetDirty();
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
