/**
 * Reads a journal without modifying it: validates and replays every record, selects the base
 * snapshot, and computes the first batch of the next segment.
 */
import type { Ancestor, HistoryEntry } from '../../core/zab/history.ts';
import { membersIn, type StoredMembership } from '../../core/zab/journal-record.ts';
import type { Zxid } from '../../core/zxid.ts';
import type { Disk } from '../disk.ts';
import { JournalDamagedError, OldJournalError } from '../errors.ts';
import type { LogSize } from '../snapshots/retention.ts';
import { Fold, type FoldState } from './fold.ts';
import { readHighWaterMarks } from './high-water-mark.ts';
import { findJournal, readSegment } from './journal-files.ts';
import { type RecordKey, RecordType } from './record.ts';
import { decodeMark, decodeRecord } from './record-body.ts';
import { type CommittedSink, chooseBaseSnapshot, Replay } from './replay.ts';
import type { FirstBatch } from './segment-image.ts';
import {
  decodePayload,
  type OpenedSegment,
  type ScannedSegment,
  type Seal,
  scanSegment,
} from './segment-reader.ts';

export interface JournalLocation {
  readonly disk: Disk;
  /** The directory of the segment files. */
  readonly directory: string;
  readonly snapshotDirectory: string;
  readonly sid: number;
}

/** A segment that exists; `precedingZxid` is the last zxid of the history before it. */
export interface SegmentInfo {
  readonly seq: number;
  readonly precedingZxid: Zxid;
  /** Where the previous segment ends. */
  readonly previous: Seal | null;
}

export interface JournalHistory {
  /** The server that wrote the journal. */
  readonly sid: number;
  readonly promisedEpoch: number;
  readonly currentEpoch: number;
  /** The epochs joined, oldest first. */
  readonly epochs: readonly Ancestor[];
  /** The highest zxid known to be committed; at least `snapshotZxid`, at most the last txn's. */
  readonly committed: Zxid;
  /** See `FoldState.confirmed`. */
  readonly confirmed: Zxid;
  /** Load this snapshot first; 0 for the empty tree. */
  readonly snapshotZxid: Zxid;
  readonly snapshotBytes: number;
  /** The transactions above the snapshot, in order, except those passed to a sink. */
  readonly txns: readonly HistoryEntry[];
  /** Size of a batch torn by a crash. It was never acknowledged. */
  readonly tornBytesDropped: number;
  /** Error messages for the snapshots that were skipped. Callers should log them. */
  readonly damagedSnapshots: readonly string[];
  /** False in a new journal until the server has synchronized: see amnesia.ts. */
  readonly hasVote: boolean;
  /** Null if the ensemble was never reconfigured. */
  readonly members: StoredMembership | null;
}

export interface JournalReadResult {
  readonly history: JournalHistory;
  readonly state: FoldState;
  /** Segments that are complete, oldest first. */
  readonly segments: readonly SegmentInfo[];
  /** The first batch of the next segment, with copies of the records not proven durable. */
  readonly next: FirstBatch;
  /** The record key (checksum seed and mask) of the segment that `next` seals. */
  readonly previousKey: RecordKey | null;
  /** Segments that are empty or whose records are all in `next`. */
  readonly unusedSeqs: readonly number[];
  readonly sinceSnapshot: LogSize;
}

/** Returns null if there is no journal. A null `sid` accepts the journal of any server. */
export function readJournal(
  location: Omit<JournalLocation, 'sid'> & { readonly sid: number | null },
  sink: CommittedSink | null = null,
): JournalReadResult | null {
  const { disk, directory, snapshotDirectory, sid } = location;
  // Read the marks before the segments. Otherwise, a snapshot that a running server writes in
  // between could point past the segments that were read, and make the journal look outdated.
  const highWaterMarks = readHighWaterMarks(disk, snapshotDirectory);
  const { seqs, unusedSeqs, isLastFlushed } = findJournal(disk, directory, sid);
  const lastSeq = seqs.at(-1);
  if (lastSeq === undefined) return null;
  const last = readSegment(disk, directory, lastSeq);
  const scan = scanSegment(last, null);
  if (scan.isSealed) {
    const expected = 'the next segment, because this one is sealed';
    throw new JournalDamagedError(last.path, scan.end, expected);
  }
  if (isLastFlushed && scan.tornBytes > 0) {
    const expected = 'a record of a batch that was flushed before the next segment was started';
    throw new JournalDamagedError(last.path, scan.end, expected);
  }
  const newestSeq = Math.max(lastSeq, ...unusedSeqs);
  for (const [markFile, { seq, offset }] of highWaterMarks) {
    const end = seq === lastSeq ? scan.end : 0;
    if (seq > newestSeq || (seq >= lastSeq && offset > end)) {
      throw new OldJournalError(directory, markFile);
    }
  }
  const base = chooseBaseSnapshot(disk, snapshotDirectory, findCurrentSnapshots(last, scan));
  sink?.begin(base.zxid);
  const segments: SegmentInfo[] = [];
  let replay: Replay | null = null;
  let current: OpenedSegment | null = null;
  let previousSegment: OpenedSegment | null = null;
  for (const seq of seqs) {
    const segment = seq === lastSeq ? last : readSegment(disk, directory, seq);
    const { previous, state } = beginOf(segment);
    if (current !== null) replay?.replaySealed(current, previous);
    replay ??= new Replay(base, state, sink);
    replay.expectState(segment.path, state);
    segments.push({ seq, precedingZxid: replay.fold.last, previous });
    previousSegment = current;
    current = segment;
  }
  if (replay === null) return null;
  const provenRecords = scan.records.filter((record) => record.offset < scan.provenEnd);
  replay.replaySegment(last, { records: provenRecords, end: scan.provenEnd });
  const next = buildFirstBatch(last, scan, replay.fold.state);
  replay.replaySegment(last, { records: scan.records.slice(provenRecords.length), end: scan.end });
  // A segment with only one batch is carried over entirely, which frees its file.
  const isReplaced = next.previous?.seq !== lastSeq;
  return {
    history: buildHistory(last.header.sid, replay, directory, scan.tornBytes),
    state: replay.fold.state,
    segments: isReplaced ? segments.slice(0, -1) : segments,
    next,
    previousKey: (isReplaced ? previousSegment : last)?.key ?? null,
    unusedSeqs: isReplaced ? [...unusedSeqs, lastSeq] : unusedSeqs,
    sinceSnapshot: replay.sinceSnapshot,
  };
}

export interface JournalSummary {
  readonly hasVote: boolean;
  readonly hasTransactions: boolean;
  readonly members: StoredMembership | null;
}

/** Null if there is no journal. It reads only the last segment, so a server may be running. */
export function readJournalSummary(disk: Disk, directory: string): JournalSummary | null {
  const lastSeq = findJournal(disk, directory, null).seqs.at(-1);
  if (lastSeq === undefined) return null;
  const last = readSegment(disk, directory, lastSeq);
  const { state } = beginOf(last);
  let { hasVote, members = null } = state;
  let lastZxid = state.pending.at(-1)?.last ?? state.committed;
  for (const raw of scanSegment(last, null).records) {
    if (!SUMMARIZED_TYPES.has(raw.type)) continue;
    const record = decodePayload(last.path, raw, () => decodeRecord(raw));
    members = membersIn(record) ?? members;
    if (record.type === 'vote') hasVote = record.hasVote;
    if ('zxid' in record) lastZxid = record.zxid;
  }
  return { hasVote, hasTransactions: lastZxid > 0, members };
}

const SUMMARIZED_TYPES: ReadonlySet<number> = new Set([
  RecordType.txn,
  RecordType.truncate,
  RecordType.snapshot,
  RecordType.vote,
  RecordType.members,
]);

function buildHistory(
  sid: number,
  replay: Replay,
  directory: string,
  tornBytesDropped: number,
): JournalHistory {
  const txns = replay.finish(directory);
  const { base, fold } = replay;
  const { state } = fold;
  return {
    sid,
    promisedEpoch: state.promisedEpoch,
    currentEpoch: state.currentEpoch,
    epochs: state.epochs,
    committed: state.committed,
    confirmed: state.confirmed,
    snapshotZxid: base.zxid,
    snapshotBytes: base.bytes,
    txns,
    tornBytesDropped,
    damagedSnapshots: base.damaged,
    hasVote: state.hasVote,
    members: state.members ?? null,
  };
}

/** The journal's current snapshots, found first so that the replay can skip what they contain. */
function findCurrentSnapshots(last: OpenedSegment, { records }: ScannedSegment): readonly Zxid[] {
  const fold = new Fold(beginOf(last).state);
  for (const record of records) {
    if (record.type !== RecordType.snapshot) continue;
    fold.apply(decodePayload(last.path, record, () => decodeRecord(record)));
  }
  return fold.state.snapshots;
}

/**
 * Builds the first batch of the next segment as a copy of the last batch of `segment`, which may
 * exist only in the page cache. If `segment` has no other batch, its begin record, which seals the
 * previous segment, may be unflushed too. That record is then copied as well, and the next segment
 * replaces `segment`.
 */
function buildFirstBatch(
  segment: OpenedSegment,
  scan: ScannedSegment,
  stateAtProvenEnd: FoldState,
): FirstBatch {
  const isOnlyBatch = scan.batch <= 1;
  const lastBatch = scan.records.filter((record) => record.batch === scan.batch);
  const mark = lastBatch.find((record) => record.type === RecordType.mark);
  const committed = mark === undefined ? 0 : decodeMark(mark.payload).committed;
  const bodies = lastBatch.filter(
    ({ type }) => type !== RecordType.mark && type !== RecordType.begin,
  );
  if (isOnlyBatch) return { ...beginOf(segment), committed, bodies };
  const previous = { seq: segment.header.seq, end: scan.provenEnd, crc: scan.provenCrc };
  return { previous, state: stateAtProvenEnd, committed, bodies };
}

function beginOf({ begin, path, header }: OpenedSegment): NonNullable<OpenedSegment['begin']> {
  if (begin !== null) return begin;
  throw new JournalDamagedError(path, header.start, 'a begin record');
}
