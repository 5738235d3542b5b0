/** Files and directories of the simulated disk, each with a cached and a durable state. */
import type { Prng } from '../../../node/core/prng.ts';

export const SECTOR_BYTES = 512;

export type Change =
  | { readonly type: 'link'; readonly name: string; readonly inode: Inode }
  | { readonly type: 'unlink'; readonly name: string }
  | { readonly type: 'rename'; readonly from: string; readonly to: string; readonly inode: Inode };

export class SimDirectory {
  /** The entries visible to readers. */
  files = new Map<string, Inode>();
  private stored = new Map<string, Inode>();
  private unsynced: Change[] = [];

  change(change: Change): void {
    applyChange(this.files, change);
    this.unsynced.push(change);
  }

  sync(): void {
    this.stored = new Map(this.files);
    this.unsynced = [];
  }

  /** Keeps a random subset of the changes since the last sync. */
  powerCut(prng: Prng): void {
    for (const change of this.unsynced) if (prng.oneIn(2)) applyChange(this.stored, change);
    this.files = new Map(this.stored);
    this.unsynced = [];
  }

  /** The state after a power loss that drops all unflushed changes: see Inode. */
  durableView(inodes: Map<Inode, Inode>): SimDirectory {
    const view = new SimDirectory();
    for (const [name, inode] of this.stored) {
      const copy = inodes.get(inode) ?? inode.durableView();
      inodes.set(inode, copy);
      view.stored.set(name, copy);
    }
    view.files = new Map(view.stored);
    return view;
  }

  clone(inodes: Map<Inode, Inode>): SimDirectory {
    const copyOf = (inode: Inode): Inode => {
      const copy = inodes.get(inode) ?? inode.clone();
      inodes.set(inode, copy);
      return copy;
    };
    const copyMap = (map: Map<string, Inode>): Map<string, Inode> =>
      new Map(Array.from(map, ([name, inode]) => [name, copyOf(inode)]));
    const copy = new SimDirectory();
    copy.files = copyMap(this.files);
    copy.stored = copyMap(this.stored);
    copy.unsynced = this.unsynced.map((change) =>
      change.type === 'unlink' ? change : { ...change, inode: copyOf(change.inode) },
    );
    return copy;
  }
}

function applyChange(files: Map<string, Inode>, change: Change): void {
  switch (change.type) {
    case 'link':
      files.set(change.name, change.inode);
      break;
    case 'unlink':
      files.delete(change.name);
      break;
    case 'rename':
      files.delete(change.from);
      files.set(change.to, change.inode);
      break;
  }
}

export class Inode {
  private cache: Uint8Array = new Uint8Array();
  private stored: Uint8Array = new Uint8Array();
  private dirty = new Set<number>();
  /** The intermediate contents of sectors written twice since the last flush. */
  private intermediate = new Map<number, Uint8Array>();
  /** The bytes are shared and must be copied before a change. */
  private isBorrowed = false;

  get size(): number {
    return this.cache.length;
  }

  content(): Uint8Array {
    return this.isBorrowed ? this.cache : this.cache.slice();
  }

  write(bytes: Uint8Array, offset: number): void {
    this.unshare();
    const first = Math.floor(offset / SECTOR_BYTES);
    const last = Math.ceil((offset + bytes.length) / SECTOR_BYTES);
    for (let s = first; s < last; s += 1) {
      if (this.dirty.has(s)) this.intermediate.set(s, this.sector(s));
      this.dirty.add(s);
    }
    this.cache = growArray(this.cache, offset + bytes.length);
    this.cache.set(bytes, offset);
  }

  read(target: Uint8Array, offset: number): number {
    const bytes = this.cache.subarray(offset, offset + target.length);
    target.set(bytes);
    return bytes.length;
  }

  sync(): void {
    if (this.dirty.size > 0 || this.stored.length !== this.cache.length) {
      const stored = growArray(this.stored, this.cache.length);
      for (const sector of this.dirty) copySector(this.cache, stored, sector);
      this.stored = stored;
    }
    this.clearDirty();
  }

  /** Marks the dirty pages clean: they stay readable but are never written. */
  markClean(): void {
    this.clearDirty();
  }

  /** Discards the dirty pages, so that reads return the stored data. */
  dropDirty(): void {
    this.cache = this.stored.slice();
    this.clearDirty();
  }

  /** Corrupts the stored bytes. With `isCached`, the page cache keeps the old ones. */
  corrupt(offset: number, bytes: Uint8Array, isCached: boolean): void {
    this.unshare();
    this.stored.set(bytes, offset);
    if (!isCached) this.cache.set(bytes, offset);
  }

  /** Reads the stored bytes. */
  readStored(offset: number, length: number): Uint8Array {
    return this.stored.slice(offset, offset + length);
  }

  /** Reads the cached bytes. */
  readCached(offset: number, length: number): Uint8Array {
    return this.cache.slice(offset, offset + length);
  }

  powerCut(prng: Prng): void {
    // Keep everything, nothing or a mixture. The size and the sectors survive independently.
    const mode = prng.below(4);
    const survives = (): boolean => mode === 0 || (mode !== 1 && prng.oneIn(2));
    const growth = this.cache.length - this.stored.length;
    let size = this.stored.length;
    if (this.dirty.size > 0 && growth > 0 && mode !== 1) {
      size += mode === 0 ? growth : prng.below(growth + 1);
    }
    const stored = resizeArray(this.stored, Math.max(size, this.stored.length));
    for (const sector of this.dirty) {
      const intermediateBytes = this.intermediate.get(sector);
      if (survives()) copySector(this.cache, stored, sector);
      else if (intermediateBytes !== undefined && mode !== 1 && prng.oneIn(2)) {
        const start = sector * SECTOR_BYTES;
        if (start < stored.length)
          stored.set(intermediateBytes.subarray(0, stored.length - start), start);
      }
    }
    this.stored = stored;
    this.cache = stored.slice();
    this.clearDirty();
  }

  replace(content: Uint8Array): void {
    // The slice of a Buffer is not a copy.
    this.cache = new Uint8Array(content);
    this.stored = new Uint8Array(content);
    this.clearDirty();
  }

  clone(): Inode {
    const copy = new Inode();
    copy.cache = this.cache.slice();
    copy.stored = this.stored.slice();
    copy.dirty = new Set(this.dirty);
    copy.intermediate = new Map(this.intermediate);
    return copy;
  }

  /**
   * The file after a power loss that drops all unflushed data. It shares memory with this file, so
   * the next write invalidates it.
   */
  durableView(): Inode {
    const view = new Inode();
    view.cache = this.stored;
    view.stored = this.stored;
    view.isBorrowed = true;
    return view;
  }

  private unshare(): void {
    if (!this.isBorrowed) return;
    this.isBorrowed = false;
    this.cache = this.cache.slice();
    this.stored = this.stored.slice();
  }

  private clearDirty(): void {
    this.dirty.clear();
    this.intermediate.clear();
  }

  private sector(sector: number): Uint8Array {
    return this.readCached(sector * SECTOR_BYTES, SECTOR_BYTES);
  }
}

function copySector(from: Uint8Array, to: Uint8Array, sector: number): void {
  const start = sector * SECTOR_BYTES;
  const end = Math.min(start + SECTOR_BYTES, from.length, to.length);
  if (start < end) to.set(from.subarray(start, end), start);
}

/** Grows the array to `length`, with spare capacity because a journal is written in small steps. */
function growArray(bytes: Uint8Array, length: number): Uint8Array {
  if (length <= bytes.length) return bytes;
  const capacity = bytes.buffer.byteLength - bytes.byteOffset;
  // The spare capacity was never written, so it reads as zeros.
  if (length <= capacity) return new Uint8Array(bytes.buffer, bytes.byteOffset, length);
  const copy = new Uint8Array(2 * length).subarray(0, length);
  copy.set(bytes);
  return copy;
}

function resizeArray(bytes: Uint8Array, length: number): Uint8Array {
  const copy = new Uint8Array(length);
  copy.set(bytes.subarray(0, length));
  return copy;
}
