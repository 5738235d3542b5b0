/**
 * Startup recovery: reads the journal and computes its state, selects the base snapshot, and opens
 * the journal for appending.
 *
 * Readable data is not necessarily durable: after a failed flush or a killed process it may exist
 * only in the page cache. Recovery therefore copies the possibly unflushed end of the last segment
 * into a new segment and flushes the file and directory before it returns. Every startup writes
 * such a segment and reads it back from the device, so a server cannot start on a disk that drops
 * writes.
 */

import path from 'node:path';
import { BlockingDisk } from '../blocking-disk.ts';
import { makeDirectory } from '../data-dir.ts';
import type { Disk } from '../disk.ts';
import { explainDiskError, JournalDamagedError } from '../errors.ts';
import { isSpaceLow } from '../snapshots/retention.ts';
import { filterSnapshots, snapshotZxid } from '../snapshots/snapshot-format.ts';
import { alignmentOf } from './batch.ts';
import { createEndMark } from './end-mark.ts';
import { EMPTY_STATE, lastZxidOf } from './fold.ts';
import { writeStartMarker } from './high-water-mark.ts';
import {
  blockLayoutOf,
  Journal,
  type JournalOptions,
  type JournalStart,
  SEGMENT_BYTES,
} from './journal.ts';
import { type JournalHistory, type JournalReadResult, readJournal } from './journal-reader.ts';
import { removeFallback } from './reclaim.ts';
import { RecordType } from './record.ts';
import type { CommittedSink } from './replay.ts';
import { segmentName } from './segment-header.ts';
import {
  buildSealedBlock,
  buildSegment,
  type FirstBatch,
  sealedBlockOffset,
} from './segment-image.ts';
import { SegmentPool, SPARE_NAME, TEMPORARY_SUFFIX } from './segment-pool.ts';

export interface Recovered extends JournalHistory {
  readonly journal: Journal;
  /** There was no journal: a first start, or a disk that has been replaced. */
  readonly isNew: boolean;
}

/** Runs synchronously. Throws a StorageError, such as JournalDamagedError or DiskFullError. */
export function recoverJournal(
  options: JournalOptions,
  sink: CommittedSink | null = null,
): Recovered {
  const { disk, directory, snapshotDirectory } = options;
  try {
    makeDirectory(disk, directory);
    removeTemporaryFiles(disk, directory);
    removeTemporaryFiles(disk, snapshotDirectory);
    const result = readJournal(options, sink);
    return result === null ? beginJournal(options) : continueJournal(options, result);
  } catch (error) {
    throw explainDiskError(error, directory);
  }
}

function beginJournal(options: JournalOptions): Recovered {
  const { disk, directory, snapshotDirectory } = options;
  rejectOrphanSnapshot(disk, directory, snapshotDirectory);
  const first = { previous: null, state: EMPTY_STATE, committed: 0, bodies: [] };
  const start = startSegment(options, 1, first, {
    segments: [],
    unusedSeqs: [],
    previousKey: null,
  });
  return {
    sid: options.sid,
    promisedEpoch: 0,
    currentEpoch: 0,
    epochs: [],
    committed: 0,
    confirmed: 0,
    snapshotZxid: 0,
    snapshotBytes: 0,
    txns: [],
    journal: openJournal(options, { ...start, state: EMPTY_STATE, sinceSnapshot: EMPTY_LOG_SIZE }),
    tornBytesDropped: 0,
    damagedSnapshots: [],
    skippedDamage: [],
    isMarkTorn: false,
    hasVote: EMPTY_STATE.hasVote,
    members: null,
    isNew: true,
  };
}

/** Throws JournalDamagedError if a snapshot exists. Call this when there is no journal. */
export function rejectOrphanSnapshot(
  disk: Disk,
  directory: string,
  snapshotDirectory: string,
): void {
  const orphan = disk.listSync(snapshotDirectory).find((name) => snapshotZxid(name) !== null);
  if (orphan === undefined) return;
  const expected = `the journal that ${path.join(snapshotDirectory, orphan)} belongs to`;
  throw new JournalDamagedError(directory, 0, expected);
}

const EMPTY_LOG_SIZE = { writtenBytes: 0, allocatedBytes: 0 };

function continueJournal(options: JournalOptions, result: JournalReadResult): Recovered {
  const { history, state, segments, unusedSeqs, next, sinceSnapshot } = result;
  const seq = Math.max(...unusedSeqs, segments.at(-1)?.seq ?? 0) + 1;
  // The new segment may need the space. But a record of the last batch is durable only afterwards.
  const areSnapshotsDurable = next.bodies.every(({ type }) => type !== RecordType.snapshot);
  if (areSnapshotsDurable) removeUnusedSnapshots(options, result);
  const isReclaiming = areSnapshotsDurable && isLowOnSpace(options, history.snapshotBytes);
  const kept = isReclaiming ? { ...result, segments: removeFallback(options, result) } : result;
  const damagedFiles = history.skippedDamage.map(({ file }) => file);
  const start = startSegment(options, seq, next, kept, damagedFiles);
  if (!areSnapshotsDurable) removeUnusedSnapshots(options, result);
  const journal = openJournal(options, { ...start, state, sinceSnapshot });
  return { ...history, journal, isNew: false };
}

function isLowOnSpace(options: JournalOptions, snapshotBytes: number): boolean {
  const { disk, directory, snapshotDirectory, segmentBytes = SEGMENT_BYTES } = options;
  const freeBytes = Math.min(disk.freeBytesSync(directory), disk.freeBytesSync(snapshotDirectory));
  return isSpaceLow({ freeBytes, snapshotBytes, segmentBytes });
}

/** The marks come last: they assert that the journal exists, so it must be durable first. */
function openJournal(options: JournalOptions, start: Omit<JournalStart, 'markFile'>): Journal {
  const { disk, snapshotDirectory, sid } = options;
  const { chain, state, segments } = start;
  const seq = segments.at(-1)?.seq ?? 0;
  makeDirectory(disk, snapshotDirectory);
  writeStartMarker(disk, snapshotDirectory, seq);
  const alignment = alignmentOf(blockLayoutOf(options));
  const mark = { sid, seq, alignment, ...chain, state, isFinal: false };
  return new Journal(options, { ...start, markFile: createEndMark(disk, snapshotDirectory, mark) });
}

/** Durably creates the next segment, and only then recycles the segments that it makes obsolete. */
function startSegment(
  options: JournalOptions,
  seq: number,
  first: FirstBatch,
  existing: Pick<JournalReadResult, 'segments' | 'unusedSeqs' | 'previousKey'>,
  damagedFiles: readonly string[] = [],
): Pick<JournalStart, 'file' | 'chain' | 'segments' | 'spares' | 'grows'> {
  const { disk, directory, sid, newSeed } = options;
  const { segments, unusedSeqs, previousKey } = existing;
  const layout = blockLayoutOf(options);
  const spares = disk.listSync(directory).filter((name) => SPARE_NAME.test(name));
  // Flush the directory before reusing a spare segment file, in case its rename is not durable yet.
  if (spares.length > 0) disk.syncDirectorySync(directory);
  const { segmentBytes = SEGMENT_BYTES } = options;
  const pool = new SegmentPool({ disk: new BlockingDisk(disk), directory, segmentBytes }, spares);
  const throwOnError = (error: Error | null): void => {
    if (error !== null) throw error;
  };
  // A file that grows reserves no space, and a spare costs nothing to reuse.
  const grows =
    options.hasCrashedEarly === true && spares.length === 0 && !isLowOnSpace(options, 0);
  const identity = { sid, seq, seed: newSeed(), fileBytes: grows ? 0 : segmentBytes };
  const image = buildSegment(identity, layout, first);
  pool.createSegment(image, grows, (error, file) => {
    throwOnError(error);
    file?.closeSync();
  });
  if (first.previous !== null && previousKey !== null) {
    const { previous } = first;
    const file = disk.openSync(path.join(directory, segmentName(previous.seq)), 'durable');
    const block = buildSealedBlock(previousKey, layout);
    file.writeSync([block], sealedBlockOffset(previous.end, 0, layout));
    file.closeSync();
  }
  for (const file of damagedFiles) pool.remover.damaged.set(file, 'keep');
  for (const unusedSeq of unusedSeqs) pool.recycle(unusedSeq, segments.length + 1, throwOnError);
  return {
    file: disk.openSync(path.join(directory, segmentName(seq)), 'durable'),
    chain: image.chain,
    grows,
    segments: [
      ...segments,
      { seq, precedingZxid: lastZxidOf(first.state), previous: first.previous },
    ],
    spares: pool.spareNames,
  };
}

/** A start loads only snapshots that the journal names. After damage, a person may want the rest. */
function removeUnusedSnapshots(
  { disk, snapshotDirectory }: JournalOptions,
  { state, history }: JournalReadResult,
): void {
  if (history.damagedSnapshots.length > 0) return;
  const names = disk.listSync(snapshotDirectory);
  for (const name of filterSnapshots(names, (zxid) => !state.snapshots.includes(zxid)))
    disk.removeSync(path.join(snapshotDirectory, name));
}

/** A crash while creating a file leaves a temporary file that nothing refers to. */
function removeTemporaryFiles(disk: Disk, directory: string): void {
  const names = disk.listSync(directory).filter((name) => name.endsWith(TEMPORARY_SUFFIX));
  for (const name of names) disk.removeSync(path.join(directory, name));
}
