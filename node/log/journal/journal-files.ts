/**
 * Finds the segment files that make up the journal. The last segment with a begin record points to
 * its predecessor, and so on back to the oldest. All other segment files are unused: never
 * written, torn in their first batch, or left behind by an interrupted recovery that had already
 * copied their records to a new segment.
 */

import path from 'node:path';
import { errorCode } from '../../core/system-error.ts';
import type { Disk } from '../disk.ts';
import { ForeignJournalError, JournalDamagedError } from '../errors.ts';
import { type SegmentBegin, segmentName, segmentSeq } from './segment-header.ts';
import { type OpenedSegment, openSegment, type Seal, scanSegment } from './segment-reader.ts';

/**
 * The maximum size of a segment's header and begin record together. A maximum exists because the
 * lists in the begin record have a limited length.
 */
const HEAD_BYTES = 128 * 1024;
/** A read of this size is atomic with respect to writes. */
const BLOCK_BYTES = 4096;

type Head = Pick<OpenedSegment, 'path' | 'header' | 'begin'>;

export interface JournalFiles {
  /** Sequence numbers, oldest first; the last segment is open. Empty if there is no journal. */
  readonly seqs: readonly number[];
  /** By sequence number: where each segment but the last ends, according to its successor. */
  readonly seals: ReadonlyMap<number, Seal>;
  /** Segments that are not part of the journal. */
  readonly unusedSeqs: readonly number[];
  /**
   * Whether the last segment is known to be fully flushed. A torn first batch in the next segment
   * file proves this, because a batch is written only after the previous batch has been flushed.
   */
  readonly isLastFlushed: boolean;
}

/** Throws JournalDamagedError or ForeignJournalError. */
export function findJournal(disk: Disk, directory: string, sid: number | null): JournalFiles {
  const result = readHeads(disk, directory, sid);
  const { heads } = result;
  const all = [...heads.keys()].sort((a, b) => a - b);
  if (all.length === 0) return { seqs: [], seals: new Map(), unusedSeqs: [], isLastFlushed: false };
  const last = all.findLast((seq) => heads.get(seq)?.begin !== null);
  let isLastFlushed = false;
  for (const seq of all.filter((it) => last === undefined || it > last)) {
    // This segment has no begin record, so its first batch is missing or torn. Power loss can tear
    // only the last batch, so `scanSegment` reports damage if it finds a later one.
    const { records, tornBytes } = scanSegment(readSegment(disk, directory, seq), null);
    if (records.length > 0 || tornBytes > 0) isLastFlushed = true;
  }
  if (last === undefined) {
    throw new JournalDamagedError(directory, 0, 'a segment with a begin record');
  }
  const { seqs, seals } = followChain(last, result, directory);
  return { seqs, seals, unusedSeqs: all.filter((seq) => !seqs.includes(seq)), isLastFlushed };
}

export interface SealedSegment {
  readonly seq: number;
  /** Null if a running server has purged it since the journal was listed. */
  readonly segment: OpenedSegment | null;
  /** Where the segment ends. Null for the last segment, which is still open. */
  readonly seal: Seal | null;
}

/** For tools: yields the segments in order, with no sid check. Throws JournalDamagedError. */
export function* readSegments(disk: Disk, directory: string): Generator<SealedSegment> {
  const { seqs, seals } = findJournal(disk, directory, null);
  for (const seq of seqs) {
    const seal = seals.get(seq) ?? null;
    yield { seq, segment: readLiveSegment(disk, directory, seq, seal), seal };
  }
}

/** For tools that read while the server is running. Null if the segment has been purged. */
export function readLiveSegment(
  disk: Disk,
  directory: string,
  seq: number,
  seal: Seal | null,
): OpenedSegment | null {
  const file = path.join(directory, segmentName(seq));
  const bytes = readUnlessPurged(disk, file, () => {
    return seal === null ? readBackwards(disk, file) : disk.readFileSync(file);
  });
  return bytes === null ? null : openSegment(file, bytes);
}

export function readSegment(disk: Disk, directory: string, seq: number): OpenedSegment {
  const file = path.join(directory, segmentName(seq));
  return openSegment(file, disk.readFileSync(file));
}

/**
 * Reads the last block first. A forward read that races with appends could see an unwritten block
 * followed by a written one, which would look like damage.
 */
function readBackwards(disk: Disk, path: string): Uint8Array {
  const bytes = Buffer.alloc(disk.readFileSync(path).length);
  const file = disk.openSync(path, 'read');
  for (let end = bytes.length; end > 0; ) {
    const start = end - (end % BLOCK_BYTES || BLOCK_BYTES);
    file.readSync(bytes.subarray(start, end), start);
    end = start;
  }
  file.closeSync();
  return bytes;
}

function followChain(
  last: number,
  { heads, purged }: Heads,
  directory: string,
): Pick<JournalFiles, 'seqs' | 'seals'> {
  const seqs: number[] = [];
  const seals = new Map<number, Seal>();
  const oldest = Math.min(...heads.keys());
  for (let seq: number | undefined = last; seq !== undefined; ) {
    const head = heads.get(seq);
    if (head === undefined) {
      // Segments are purged oldest first, so the chain ends at a purged segment.
      if (oldest > seq || purged.has(seq)) break;
      const file = path.join(directory, segmentName(seq));
      throw new JournalDamagedError(file, 0, 'this segment, because earlier and later ones exist');
    }
    if (head.begin === null) {
      throw new JournalDamagedError(head.path, head.header.start, 'a begin record');
    }
    seqs.unshift(seq);
    const { previous }: SegmentBegin = head.begin;
    if (previous !== null) seals.set(previous.seq, previous);
    seq = previous?.seq;
  }
  return { seqs, seals };
}

interface Heads {
  /** By sequence number; each header has been checked against the file's name. */
  readonly heads: ReadonlyMap<number, Head>;
  /** Segments that a running server purged during the scan. */
  readonly purged: ReadonlySet<number>;
}

/** Repeats until it finds nothing new, because a running server creates and purges segments. */
function readHeads(disk: Disk, directory: string, sid: number | null): Heads {
  const heads = new Map<number, Head>();
  const purged = new Set<number>();
  const buffer = Buffer.allocUnsafe(HEAD_BYTES);
  for (let hasFoundNew = true; hasFoundNew; ) {
    hasFoundNew = false;
    const listedSeqs = disk.listSync(directory).map(segmentSeq);
    for (const seq of heads.keys()) if (!listedSeqs.includes(seq)) purged.add(seq);
    for (const seq of listedSeqs) {
      if (seq === null || purged.has(seq) || (heads.get(seq)?.begin ?? null) !== null) continue;
      const head = readHead(disk, path.join(directory, segmentName(seq)), buffer);
      if (head === null) purged.add(seq);
      else {
        hasFoundNew ||= head.begin !== null || !heads.has(seq);
        heads.set(seq, validateHead(head, seq, sid));
      }
    }
  }
  for (const seq of purged) heads.delete(seq);
  return { heads, purged };
}

function readHead(disk: Disk, path: string, buffer: Buffer): Head | null {
  const bytes = readUnlessPurged(disk, path, () => {
    const file = disk.openSync(path, 'read');
    const length = file.readSync(buffer, 0);
    file.closeSync();
    return buffer.subarray(0, length);
  });
  if (bytes === null) return null;
  const { header, begin } = openSegment(path, bytes);
  return { path, header, begin };
}

function validateHead(head: Head, seq: number, sid: number | null): Head {
  const { path, header, begin } = head;
  if (sid !== null && header.sid !== sid) throw new ForeignJournalError(path, header.sid, sid);
  if (header.seq === seq && (begin?.previous?.seq ?? 0) < seq) return head;
  throw new JournalDamagedError(path, 0, `the header of segment ${seq}`);
}

/** Null if the segment was purged. Checks after reading, as the file may be recycled mid-read. */
function readUnlessPurged<T>(disk: Disk, path: string, read: () => T): T | null {
  try {
    const result = read();
    disk.openSync(path, 'read').closeSync();
    return result;
  } catch (error) {
    if (errorCode(error) === 'ENOENT') return null;
    throw error;
  }
}
