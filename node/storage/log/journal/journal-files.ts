/**
 * Finds the segment files that make up the journal. The last segment with a begin record points to
 * its predecessor, and so on back to the oldest. All other segment files are unused: never
 * written, torn in their first batch, or left behind by an interrupted recovery that had already
 * copied their records to a new segment.
 */

import path from 'node:path';
import { errorCode } from '../../../core/system-error.ts';
import type { Disk } from '../disk.ts';
import { ForeignJournalError, JournalDamagedError } from '../errors.ts';
import type { EndMark } from './end-mark.ts';
import { findRecord, HEADER_KEY, readSegmentRecord } from './record.ts';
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

export interface JournalSurvey extends JournalFiles {
  /** By sequence number. The oldest segment has none if its head is damaged. */
  readonly begins: ReadonlyMap<number, SegmentBegin>;
  /** By sequence number, the files that are missing or have a damaged head. */
  readonly damaged: ReadonlyMap<number, Error>;
  /** Null if there is none, or if it belongs to another journal. */
  readonly mark: EndMark | null;
}

/** Throws JournalDamagedError, even for a file that a start does not need, or ForeignJournalError. */
export function findJournal(disk: Disk, directory: string, sid: number | null): JournalFiles {
  const survey = surveyJournal(disk, directory, sid, null);
  for (const damage of survey.damaged.values()) throw damage;
  return survey;
}

/** Like `findJournal`, but the caller decides whether a damaged file is needed. */
export function surveyJournal(
  disk: Disk,
  directory: string,
  sid: number | null,
  endMark: EndMark | null,
): JournalSurvey {
  const result = readHeads(disk, directory, sid);
  const { heads, damaged } = result;
  const all = [...heads.keys(), ...damaged.keys()].sort((a, b) => a - b);
  const markedSeed = heads.get(endMark?.seq ?? 0)?.header.seed ?? endMark?.seed;
  const mark = endMark?.seed === markedSeed ? endMark : null;
  const last = all.findLast((seq) => heads.get(seq)?.begin || seq === mark?.seq);
  let isLastFlushed = false;
  for (const seq of all.filter((it) => heads.has(it) && (last === undefined || it > last))) {
    // This segment has no begin record, so its first batch is missing or torn. Power loss can tear
    // only the last batch, so `scanSegment` reports damage if it finds a later one.
    const segment = readSegment(disk, directory, seq);
    try {
      const { records, tornBytes } = scanSegment(segment, null);
      if (records.length > 0 || tornBytes > 0) isLastFlushed = true;
    } catch (error) {
      const { bytes, header, key } = segment;
      const isUsed = !mark?.isFinal && findRecord(bytes, header.start, key) !== null;
      if (!isUnreadable(error) || isUsed) throw error;
      damaged.set(seq, error);
    }
  }
  if (last === undefined && all.length > 0) {
    const [damage] = damaged.values();
    throw damage ?? new JournalDamagedError(directory, 0, 'a segment with a begin record');
  }
  const chain = followChain(last, result, directory);
  const unusedSeqs = all.filter((seq) => !chain.seqs.includes(seq));
  return { ...chain, unusedSeqs, isLastFlushed, damaged, mark };
}

/** Whether `error` says that a segment is corrupt, or that the device cannot read it. */
export function isUnreadable(error: unknown): error is Error {
  return error instanceof JournalDamagedError || errorCode(error) === 'EIO';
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

/** The chain ends at a damaged head, and before a missing file. It adds both to `damaged`. */
function followChain(
  last: number | undefined,
  { heads, purged, damaged }: Heads,
  directory: string,
): Pick<JournalSurvey, 'seqs' | 'seals' | 'begins'> {
  const seqs: number[] = [];
  const seals = new Map<number, Seal>();
  const begins = new Map<number, SegmentBegin>();
  const oldest = Math.min(...heads.keys(), ...damaged.keys());
  for (let seq = last; seq !== undefined; ) {
    const head = heads.get(seq);
    if (head === undefined && !damaged.has(seq)) {
      // Segments are purged oldest first, so the chain ends at a purged segment.
      if (oldest > seq || purged.has(seq)) break;
      const file = path.join(directory, segmentName(seq));
      const expected = 'this segment, because earlier and later ones exist';
      damaged.set(seq, new JournalDamagedError(file, 0, expected));
      break;
    }
    seqs.unshift(seq);
    if (head === undefined) break;
    if (head.begin === null) {
      damaged.set(seq, new JournalDamagedError(head.path, head.header.start, 'a begin record'));
      break;
    }
    begins.set(seq, head.begin);
    const { previous }: SegmentBegin = head.begin;
    if (previous !== null) seals.set(previous.seq, previous);
    seq = previous?.seq;
  }
  return { seqs, seals, begins };
}

interface Heads {
  /** By sequence number; each header has been checked against the file's name. */
  readonly heads: ReadonlyMap<number, Head>;
  /** Segments that a running server purged during the scan. */
  readonly purged: ReadonlySet<number>;
  readonly damaged: Map<number, Error>;
}

/** Repeats until it finds nothing new, because a running server creates and purges segments. */
function readHeads(disk: Disk, directory: string, sid: number | null): Heads {
  const heads = new Map<number, Head>();
  const purged = new Set<number>();
  const damaged = new Map<number, Error>();
  const buffer = Buffer.allocUnsafe(HEAD_BYTES);
  for (let hasFoundNew = true; hasFoundNew; ) {
    hasFoundNew = false;
    const listedSeqs = disk.listSync(directory).map(segmentSeq);
    for (const seq of heads.keys()) if (!listedSeqs.includes(seq)) purged.add(seq);
    for (const seq of listedSeqs) {
      if (seq === null || purged.has(seq) || (heads.get(seq)?.begin ?? null) !== null) continue;
      const head = readHead(disk, directory, seq, sid, buffer);
      if (head === null) purged.add(seq);
      else if (head instanceof Error) damaged.set(seq, head);
      else {
        hasFoundNew ||= head.begin !== null || !heads.has(seq);
        heads.set(seq, head);
      }
    }
  }
  for (const seq of [...purged, ...damaged.keys()]) heads.delete(seq);
  return { heads, purged, damaged };
}

/** Returns damage, but throws for an intact header of another server or of a newer version. */
function readHead(
  disk: Disk,
  directory: string,
  seq: number,
  sid: number | null,
  buffer: Buffer,
): Head | Error | null {
  const file = path.join(directory, segmentName(seq));
  let bytes: Buffer | null;
  try {
    bytes = readUnlessPurged(disk, file, () => {
      const handle = disk.openSync(file, 'read');
      try {
        return buffer.subarray(0, handle.readSync(buffer, 0));
      } finally {
        handle.closeSync();
      }
    });
  } catch (error) {
    if (isUnreadable(error)) return error;
    throw error;
  }
  if (bytes === null) return null;
  if (readSegmentRecord(bytes, 0, HEADER_KEY) === null)
    return new JournalDamagedError(file, 0, 'a segment header');
  const { header, begin } = openSegment(file, bytes);
  if (sid !== null && header.sid !== sid) throw new ForeignJournalError(file, header.sid, sid);
  if (header.seq === seq && (begin?.previous?.seq ?? 0) < seq) return { path: file, header, begin };
  return new JournalDamagedError(file, 0, `the header of segment ${seq}`);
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
