/**
 * Reads the open segment, and checks its end against the evidence that the journal once went
 * further: a sealed block, the next segment, the end mark and the high-water marks.
 */
import path from 'node:path';
import type { Disk } from '../disk.ts';
import { JournalDamagedError, OldJournalError } from '../errors.ts';
import type { JournalEnd } from '../snapshots/snapshot-format.ts';
import { batchBytes } from './batch.ts';
import type { EndMark } from './end-mark.ts';
import type { JournalSurvey } from './journal-files.ts';
import { recordKey } from './record.ts';
import { findIntactRecords } from './salvage.ts';
import { SEGMENT_VERSION, segmentName } from './segment-header.ts';
import {
  beginOf,
  type OpenedSegment,
  openSegment,
  type ScannedSegment,
  scanSegment,
} from './segment-reader.ts';

export interface LastSegment {
  /** If `isResumed`, this stands for the part after the end mark. */
  readonly segment: OpenedSegment;
  readonly scan: ScannedSegment;
  /** The part before the end mark is damaged. */
  readonly isResumed: boolean;
  /** Damage after the last record, where nothing was written. */
  readonly damage: readonly JournalDamagedError[];
}

/** Throws JournalDamagedError or OldJournalError. */
export function readLastSegment(
  disk: Disk,
  directory: string,
  { seqs, unusedSeqs, isLastFlushed, damaged, mark }: JournalSurvey,
  highWaterMarks: ReadonlyMap<string, JournalEnd>,
): LastSegment {
  const lastSeq = seqs.at(-1) ?? 0;
  const file = path.join(directory, segmentName(lastSeq));
  const ownMark = mark?.seq === lastSeq ? mark : null;
  const last = scanOrResume(file, disk.readFileSync(file), ownMark, mark?.isFinal === true);
  const { scan } = last;
  const damage = [...last.damage];
  const nextDamage = [...damaged].find(([seq]) => seq > lastSeq)?.[1];
  const isNextUsed = mark === null || [...highWaterMarks.values()].some((it) => it.seq > lastSeq);
  const isContinued = scan.isSealed && !ownMark?.isFinal;
  if (nextDamage !== undefined && (isNextUsed || isContinued)) throw nextDamage;
  if (scan.isSealed && nextDamage === undefined) {
    const expected = 'the next segment, because this one is sealed';
    const error = new JournalDamagedError(file, scan.end, expected);
    if (isContinued || isNextUsed) throw error;
    damage.push(error);
  }
  if (isLastFlushed && scan.tornBytes > 0) {
    const expected = 'a record of a batch that was flushed before the next segment was started';
    throw new JournalDamagedError(file, scan.end, expected);
  }
  const newestSeq = Math.max(lastSeq, ...unusedSeqs);
  for (const [markFile, { seq, offset }] of highWaterMarks) {
    const end = seq === lastSeq ? scan.end : 0;
    if (seq > newestSeq || (seq >= lastSeq && offset > end)) {
      throw new OldJournalError(directory, markFile);
    }
  }
  return { ...last, damage };
}

function scanOrResume(
  file: string,
  content: Uint8Array,
  mark: EndMark | null,
  isFinal: boolean,
): LastSegment {
  let fileBytes = 0;
  let last: Omit<LastSegment, 'damage'>;
  try {
    const segment = openSegment(file, content);
    ({ fileBytes } = segment.header);
    const scan = scanSegment({ ...segment, header: { ...segment.header, fileBytes: 0 } }, null);
    if (mark !== null && scan.end < mark.offset) {
      const expected = `a record of this segment, which was flushed up to byte ${mark.offset}`;
      throw new JournalDamagedError(file, scan.end, expected);
    }
    beginOf(segment);
    last = { segment, scan, isResumed: false };
  } catch (error) {
    const resumed = error instanceof JournalDamagedError && mark && resume(file, content, mark);
    if (!resumed) throw error;
    last = resumed;
  }
  if (content.length >= fileBytes) return { ...last, damage: [] };
  const { end, tornBytes } = last.scan;
  const expected = `a file of at least ${fileBytes} bytes, not ${content.length}`;
  const error = new JournalDamagedError(file, end, expected);
  // Nothing is lost if the file still has the place of the next batch, and there is none.
  if (!isFinal && (tornBytes > 0 || content.length < end + batchBytes([]))) throw error;
  return { ...last, damage: [error] };
}

/** Treats the end mark as the head of a segment that starts at its position. */
function resume(
  file: string,
  content: Uint8Array,
  mark: EndMark,
): Omit<LastSegment, 'damage'> | null {
  const { sid, seq, seed, alignment, offset, lastCrc: crc, batch, state } = mark;
  if (state === null) return null;
  const bytes = Buffer.from(content.buffer, content.byteOffset, content.length);
  const key = recordKey(seed);
  const layout = { start: offset, alignment, written: offset, fileBytes: 0 };
  const previous = { seq, end: offset, crc };
  const segment: OpenedSegment = {
    path: file,
    bytes,
    key,
    header: { version: SEGMENT_VERSION, sid, seq, seed, ...layout },
    headerRecord: { crc, batch, offset, end: offset },
    begin: { previous, state },
  };
  const scan = scanSegment(segment, null);
  // Damage that reaches the mark may also have erased later batches.
  const endsBeforeMark =
    scan.records.length > 0 || findIntactRecords(bytes, 0, previous, key).at(-1)?.crc === crc;
  return endsBeforeMark || mark.isFinal ? { segment, scan, isResumed: true } : null;
}
