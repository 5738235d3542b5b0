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

/** By offset, the original values of the corrupted bytes that have not been overwritten. */
type Originals = Map<number, number>;

export class Inode {
  private cache: Uint8Array = new Uint8Array();
  private stored: Uint8Array = new Uint8Array();
  private dirty = new Set<number>();
  /** The intermediate contents of sectors written twice since the last flush. */
  private intermediate = new Map<number, Uint8Array>();
  /** The bytes are shared and must be copied before a change. */
  private isBorrowed = false;
  private cacheOriginals: Originals = new Map();
  private readonly storedOriginals: Originals = new Map();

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
      if (this.dirty.has(s)) this.intermediate.set(s, this.sector(s).slice());
      this.dirty.add(s);
    }
    this.cache = growArray(this.cache, offset + bytes.length);
    this.cache.set(bytes, offset);
    deleteRange(this.cacheOriginals, offset, bytes.length);
  }

  read(target: Uint8Array, offset: number): number {
    const bytes = this.cache.subarray(offset, offset + target.length);
    target.set(bytes);
    return bytes.length;
  }

  sync(): void {
    if (this.dirty.size > 0 || this.stored.length !== this.cache.length) {
      const stored = growArray(this.stored, this.cache.length);
      for (const sector of this.dirty) this.storeSector(stored, sector, this.sector(sector));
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
    this.cacheOriginals = new Map(this.storedOriginals);
    this.clearDirty();
  }

  /** Corrupts the stored bytes. With `isCached`, the page cache keeps the old ones. */
  corrupt(offset: number, bytes: Uint8Array, isCached: boolean): void {
    this.unshare();
    corruptBytes(this.stored, this.storedOriginals, offset, bytes);
    if (!isCached) corruptBytes(this.cache, this.cacheOriginals, offset, bytes);
  }

  undoCorruption(): void {
    this.restoreOriginals(this.cacheOriginals, this.storedOriginals);
    this.cacheOriginals.clear();
    this.storedOriginals.clear();
  }

  /** Reads the stored bytes. */
  readStored(offset: number, length: number): Uint8Array {
    return this.stored.slice(offset, offset + length);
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
      if (survives()) this.storeSector(stored, sector, this.sector(sector));
      else if (intermediateBytes !== undefined && mode !== 1 && prng.oneIn(2))
        this.storeSector(stored, sector, intermediateBytes);
    }
    this.stored = stored;
    this.dropDirty();
  }

  replace(content: Uint8Array): void {
    // The slice of a Buffer is not a copy.
    this.stored = new Uint8Array(content);
    this.storedOriginals.clear();
    this.dropDirty();
  }

  /** A copy without the corruption. */
  clone(): Inode {
    const copy = new Inode();
    copy.cache = this.cache.slice();
    copy.stored = this.stored.slice();
    copy.dirty = new Set(this.dirty);
    copy.intermediate = new Map(this.intermediate);
    copy.restoreOriginals(this.cacheOriginals, this.storedOriginals);
    return copy;
  }

  /**
   * The file after a power loss that drops all unflushed data, without the corruption. It shares
   * memory with this file, so the next write invalidates it.
   */
  durableView(): Inode {
    const view = new Inode();
    view.cache = this.stored;
    view.stored = this.stored;
    view.isBorrowed = true;
    view.restoreOriginals(this.storedOriginals, this.storedOriginals);
    return view;
  }

  private restoreOriginals(cached: Originals, stored: Originals): void {
    if (cached.size + stored.size > 0) this.unshare();
    for (const [at, byte] of cached) this.cache[at] = byte;
    for (const [at, byte] of stored) this.stored[at] = byte;
  }

  /** The sector is then corrupted only where the cache is. */
  private storeSector(stored: Uint8Array, sector: number, bytes: Uint8Array): void {
    const start = sector * SECTOR_BYTES;
    if (start >= stored.length) return;
    const free = stored.length - start;
    stored.set(bytes.length > free ? bytes.subarray(0, free) : bytes, start);
    deleteRange(this.storedOriginals, start, SECTOR_BYTES);
    for (const [at, byte] of this.cacheOriginals)
      if (at >= start && at < start + SECTOR_BYTES) this.storedOriginals.set(at, byte);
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
    return this.cache.subarray(sector * SECTOR_BYTES, (sector + 1) * SECTOR_BYTES);
  }
}

function corruptBytes(
  target: Uint8Array,
  originals: Originals,
  offset: number,
  bytes: Uint8Array,
): void {
  for (let at = offset; at < offset + bytes.length; at += 1)
    if (!originals.has(at)) originals.set(at, target[at] ?? 0);
  target.set(bytes, offset);
}

function deleteRange(originals: Originals, offset: number, length: number): void {
  for (const at of originals.keys()) if (at >= offset && at < offset + length) originals.delete(at);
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
