/**
 * Packs many small byte strings into chunks. A million separate arrays would use more memory for
 * overhead than for data, and the garbage collector would scan each one. Entries are appended to
 * the current chunk. Freeing an entry leaves a gap; when gaps reach a fifth of the space, a
 * fragmented chunk is compacted. A large entry gets a dedicated chunk and never moves.
 */
import { invariant } from '../../invariant.ts';

const CHUNK_BYTES = 64 * 1024;
/** Larger entries would waste too much space at the end of a chunk. */
const SHARED_BYTES_MAX = 4 * 1024;
/** An entry's address (`at`) is a 19-bit chunk index and a 13-bit offset in units of 8 bytes. */
const UNIT_BITS = 3;
const POSITION_BITS = 13;
const POSITION_MASK = (1 << POSITION_BITS) - 1;
const CHUNKS_MAX = 1 << 19;
/** Each entry starts with its owner (a number that the caller chooses) and its length. */
const HEADER_BYTES = 8;
const NO_OWNER = -1;
/** Compaction starts when the gaps exceed this plus a quarter of the bytes in use. */
const GAPS_MIN_BYTES = 4 * CHUNK_BYTES;
const SPARE_CHUNKS_MAX = 4;

interface Chunk {
  readonly bytes: Uint8Array;
  readonly words: Int32Array;
  /** Offset of the next entry. */
  end: number;
  /** Bytes of entries in use, headers included. */
  used: number;
  readonly isShared: boolean;
  stableTail: Uint8Array | null;
}

export type OnMoved = (owner: number, at: number) => void;

export class ByteStore {
  private readonly onMoved: OnMoved;
  private readonly chunks: (Chunk | null)[] = [];
  private readonly freeChunks: number[] = [];
  private readonly spare: Chunk[] = [];
  private current = -1;
  /** The next chunk to consider for compaction. */
  private cursor = 0;
  private sharedChunks = 0;
  private sharedUsed = 0;
  private dedicatedUsed = 0;

  constructor(onMoved: OnMoved) {
    this.onMoved = onMoved;
  }

  /** Bytes of the entries in use, headers included. */
  get usedBytes(): number {
    return this.sharedUsed + this.dedicatedUsed;
  }

  /** Allocates `length` uninitialized bytes. Never moves other entries. */
  allocate(owner: number, length: number): number {
    const size = sizeOf(length);
    if (size > SHARED_BYTES_MAX) {
      const index = this.addChunk(newChunk(size, false));
      this.dedicatedUsed += size;
      return this.place(index, owner, length, size);
    }
    const chunk = this.chunks[this.current];
    if (chunk === undefined || chunk === null || chunk.end + size > CHUNK_BYTES) {
      this.current = this.addChunk(this.spare.pop() ?? newChunk(CHUNK_BYTES, true));
      this.sharedChunks += 1;
    }
    this.sharedUsed += size;
    return this.place(this.current, owner, length, size);
  }

  /** Frees an entry. Other entries may move. */
  free(at: number): void {
    const index = at >>> POSITION_BITS;
    const chunk = this.chunkAt(at);
    const header = (at & POSITION_MASK) << 1;
    const size = sizeOf(chunk.words[header + 1] ?? 0);
    invariant(chunk.words[header] !== NO_OWNER, 'an entry is freed once', { at });
    chunk.words[header] = NO_OWNER;
    chunk.used -= size;
    if (size > SHARED_BYTES_MAX) {
      this.dedicatedUsed -= size;
      return this.dropChunk(index);
    }
    this.sharedUsed -= size;
    if (chunk.used === 0 && index !== this.current) this.recycle(index, chunk);
    this.compact();
  }

  /**
   * Resizes an entry in place, keeping its contents. Returns false if the allocation size would
   * change, or if a caller may hold the entry's bytes (`stableTail`).
   */
  resize(at: number, length: number): boolean {
    const { stableTail, words } = this.chunkAt(at);
    const index = ((at & POSITION_MASK) << 1) + 1;
    if (stableTail !== null || sizeOf(words[index] ?? 0) !== sizeOf(length)) return false;
    words[index] = length;
    return true;
  }

  /** The array that holds an entry, at `offsetOf`. Valid until the next `free`. */
  arrayOf(at: number): Uint8Array {
    return this.chunkAt(at).bytes;
  }

  offsetOf(at: number): number {
    return ((at & POSITION_MASK) << UNIT_BITS) + HEADER_BYTES;
  }

  /**
   * The last `length` bytes of an entry in a dedicated chunk, or null for an entry that may move.
   * Always returns the same array, which is never written again, so callers may keep it.
   */
  stableTail(at: number, length: number): Uint8Array | null {
    const chunk = this.chunkAt(at);
    if (chunk.isShared) return null;
    const end = HEADER_BYTES + (chunk.words[1] ?? 0);
    chunk.stableTail ??= chunk.bytes.subarray(end - length, end);
    return chunk.stableTail;
  }

  private chunkAt(at: number): Chunk {
    const chunk = this.chunks[at >>> POSITION_BITS];
    invariant(chunk !== undefined && chunk !== null, 'an entry is in a chunk');
    return chunk;
  }

  private place(index: number, owner: number, length: number, size: number): number {
    const chunk = this.chunks[index];
    invariant(chunk !== undefined && chunk !== null, 'an entry gets a chunk');
    const { end, words } = chunk;
    words[end >> 2] = owner;
    words[(end >> 2) + 1] = length;
    chunk.end = end + size;
    chunk.used += size;
    return (index << POSITION_BITS) | (end >> UNIT_BITS);
  }

  private addChunk(chunk: Chunk): number {
    const index = this.freeChunks.pop() ?? this.chunks.length;
    invariant(index < CHUNKS_MAX, 'the byte store has a free chunk index', { index });
    this.chunks[index] = chunk;
    return index;
  }

  private dropChunk(index: number): void {
    this.chunks[index] = null;
    this.freeChunks.push(index);
  }

  private recycle(index: number, chunk: Chunk): void {
    this.dropChunk(index);
    this.sharedChunks -= 1;
    if (this.spare.length >= SPARE_CHUNKS_MAX) return;
    chunk.end = 0;
    this.spare.push(chunk);
  }

  /**
   * If there are too many gaps, evacuates the next chunk with at least the average amount of gaps
   * (one always exists). The cost is amortized over the frees until the next compaction.
   */
  private compact(): void {
    const fullChunks = this.sharedChunks - 1;
    const used = this.sharedUsed - (this.chunks[this.current]?.used ?? 0);
    const gaps = fullChunks * CHUNK_BYTES - used;
    if (gaps <= GAPS_MIN_BYTES + used / 4) return;
    const usedMax = used / fullChunks;
    for (let examined = 0; examined < this.chunks.length; examined += 1) {
      const index = this.cursor;
      this.cursor = (index + 1) % this.chunks.length;
      const chunk = this.chunks[index];
      if (chunk === undefined || chunk === null || index === this.current) continue;
      if (!chunk.isShared || chunk.used > usedMax) continue;
      this.moveEntries(chunk);
      this.recycle(index, chunk);
      return;
    }
  }

  private moveEntries(chunk: Chunk): void {
    const { words } = chunk;
    for (let from = 0; from < chunk.end; ) {
      const owner = words[from >> 2] ?? NO_OWNER;
      const length = words[(from >> 2) + 1] ?? 0;
      const size = sizeOf(length);
      if (owner !== NO_OWNER) {
        const at = this.allocate(owner, length);
        const target = this.chunkAt(at).words;
        const to = ((at & POSITION_MASK) << 1) + 2;
        for (let i = 2; i < size >> 2; i += 1) target[to + i - 2] = words[(from >> 2) + i] ?? 0;
        this.onMoved(owner, at);
      }
      from += size;
    }
    this.sharedUsed -= chunk.used;
    chunk.used = 0;
  }
}

function sizeOf(length: number): number {
  return (HEADER_BYTES + length + 7) & ~7;
}

function newChunk(size: number, isShared: boolean): Chunk {
  const bytes = new Uint8Array(size);
  const words = new Int32Array(bytes.buffer);
  return { bytes, words, end: 0, used: 0, isShared, stableTail: null };
}
