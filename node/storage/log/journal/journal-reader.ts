/**
 * Reads a journal without modifying it: validates and replays every record, selects the base
 * snapshot, and computes the first batch of the next segment. Damage is skipped if a later record
 * repeats the journal's state, and no transaction above the base snapshot is missing.
 */
import path from 'node:path';
import { errorMessage } from '../../../core/system-error.ts';
import type { Ancestor, HistoryEntry } from '../../../core/zab/history.ts';
import { membersIn, type StoredMembership } from '../../../core/zab/journal-record.ts';
import type { Zxid } from '../../../core/zxid.ts';
import type { Disk } from '../disk.ts';
import { JournalDamagedError } from '../errors.ts';
import { type DataDirs, journalDirectoryOf, snapshotDirectoryOf } from '../layout.ts';
import type { LogSize } from '../snapshots/retention.ts';
import { END_MARK_NAME, readEndMark } from './end-mark.ts';
import { Fold, type FoldState, lastZxidOf } from './fold.ts';
import { readHighWaterMarks } from './high-water-mark.ts';
import { findJournal, isUnreadable, readSegment, surveyJournal } from './journal-files.ts';
import { readLastSegment } from './last-segment.ts';
import { type RecordKey, RecordType } from './record.ts';
import { decodeMark, decodeRecord } from './record-body.ts';
import { type CommittedSink, chooseBaseSnapshot, DISCARDING_SINK, Replay } from './replay.ts';
import { type SegmentBegin, segmentName } from './segment-header.ts';
import type { FirstBatch } from './segment-image.ts';
import {
  beginOf,
  decodePayload,
  type OpenedSegment,
  openSegment,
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

/** For reading. A null `sid` accepts the journal of any server. */
export type ReadLocation = Omit<JournalLocation, 'sid'> & { readonly sid: number | null };

export interface SkippedDamage {
  readonly file: string;
  readonly problem: string;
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
  /** Damage to segments in places that a start does not need. Callers should log it. */
  readonly skippedDamage: readonly SkippedDamage[];
  /** The end mark was unreadable, as after power loss during its write. */
  readonly isMarkTorn: boolean;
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
  /** Segments that are empty or whose records are all in `next` or the snapshot, oldest first. */
  readonly unusedSeqs: readonly number[];
  readonly sinceSnapshot: LogSize;
}

/** Returns null if there is no journal. */
export function readJournal(
  location: ReadLocation,
  sink: CommittedSink | null = null,
): JournalReadResult | null {
  const { disk, directory, snapshotDirectory, sid } = location;
  // Read the marks before the segments. Otherwise, a snapshot that a running server writes in
  // between could point past the segments that were read, and make the journal look outdated.
  const highWaterMarks = readHighWaterMarks(disk, snapshotDirectory);
  const endMark = readEndMark(disk, snapshotDirectory);
  const survey = surveyJournal(disk, directory, sid, endMark === 'torn' ? null : endMark);
  const { seqs, begins, mark } = survey;
  const [firstSeq, lastSeq] = [seqs[0], seqs.at(-1)];
  if (firstSeq === undefined || lastSeq === undefined) return null;
  if (mark !== null) highWaterMarks.set(path.join(snapshotDirectory, END_MARK_NAME), mark);
  const open = readLastSegment(disk, directory, survey, highWaterMarks);
  const { segment: last, scan } = open;
  const { snapshots, start } = foldSnapshots(last, scan);
  const firstState = begins.get(firstSeq)?.state ?? null;
  const base =
    sink?.wantsAll && firstState !== null
      ? { zxid: Math.max(lastZxidOf(firstState), start), bytes: 0, damaged: [] }
      : chooseBaseSnapshot(disk, snapshotDirectory, snapshots);
  sink?.begin(base.zxid);
  const replay = new Replay(base, firstState, sink);
  const damaged = new Map(survey.damaged);
  const unusedSeqs = [...survey.unusedSeqs];
  const segments: SegmentInfo[] = [];
  let sealedKey: RecordKey | null = null;
  /** The damage that has cost transactions above the base, unless a later snapshot replaces them. */
  let loss = damaged.get(begins.get(firstSeq)?.previous?.seq ?? 0);
  for (const [index, seq] of seqs.entries()) {
    sink?.onProgress?.(index / seqs.length);
    const begin = begins.get(seq);
    const precedingZxid = begin === undefined ? base.zxid : replay.fold.last;
    segments.push({ seq, precedingZxid, previous: begin?.previous ?? null });
    if (seq === lastSeq && !open.isResumed) break;
    const nextSeq = seqs[index + 1];
    const successor = begins.get(nextSeq ?? 0) ?? beginOf(last);
    const { key, damage } = replaySealed(location, replay, seq, successor, damaged.get(seq));
    replay.expectState(path.join(directory, segmentName(nextSeq ?? seq)), successor.state);
    sealedKey = key;
    if (damage === null) continue;
    damaged.set(seq, damage);
    if (!replay.isContiguous) loss = damage;
    if (seq === lastSeq || lastZxidOf(successor.state) > base.zxid) continue;
    // The snapshot covers the whole segment, and no replay can pass it, so it is purged early.
    unusedSeqs.push(...segments.splice(0).map((it) => it.seq));
    sealedKey = null;
  }
  const provenRecords = scan.records.filter((record) => record.offset < scan.provenEnd);
  replay.replaySegment(last, { records: provenRecords, end: scan.provenEnd });
  const next = buildFirstBatch(last, scan, replay.fold.state);
  replay.replaySegment(last, { records: scan.records.slice(provenRecords.length), end: scan.end });
  if (loss !== undefined && !replay.isContiguous) throw loss;
  // A segment with only one batch is carried over entirely, which frees its file.
  const isReplaced = next.previous?.seq !== lastSeq;
  if (isReplaced) unusedSeqs.push(lastSeq);
  const skippedDamage = [
    ...[...damaged].map(([seq, error]) => describe(path.join(directory, segmentName(seq)), error)),
    ...open.damage.map((error) => describe(error.file, error)),
  ];
  const history = buildHistory(last.header.sid, replay, directory, scan.tornBytes);
  return {
    history: { ...history, skippedDamage, isMarkTorn: endMark === 'torn' },
    state: replay.fold.state,
    segments: isReplaced ? segments.slice(0, -1) : segments,
    next,
    previousKey: isReplaced ? sealedKey : last.key,
    unusedSeqs: unusedSeqs.sort((a, b) => a - b),
    sinceSnapshot: replay.sinceSnapshot,
  };
}

/** Throws as `readJournal` would for the heads of the segments. A server may be running. */
export function checkJournalHeads(disk: Disk, dirs: DataDirs, sid: number | null): void {
  const [directory, snapshotDirectory] = [journalDirectoryOf(dirs), snapshotDirectoryOf(dirs)];
  try {
    findJournal(disk, directory, sid);
  } catch (error) {
    if (!isUnreadable(error)) throw error;
    readJournal({ disk, directory, snapshotDirectory, sid }, DISCARDING_SINK);
  }
}

export interface JournalSummary {
  readonly hasVote: boolean;
  readonly hasTransactions: boolean;
  readonly members: StoredMembership | null;
}

/** Null if there is no journal. Unless it finds damage, it reads only the last segment. */
export function readJournalSummary(
  disk: Disk,
  directory: string,
  snapshotDirectory: string,
): JournalSummary | null {
  try {
    return summarizeLastSegment(disk, directory);
  } catch (error) {
    if (!isUnreadable(error)) throw error;
  }
  const state = readJournal(
    { disk, directory, snapshotDirectory, sid: null },
    DISCARDING_SINK,
  )?.state;
  if (state === undefined) return null;
  const { hasVote, members = null } = state;
  return { hasVote, hasTransactions: lastZxidOf(state) > 0, members };
}

function summarizeLastSegment(disk: Disk, directory: string): JournalSummary | null {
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

/** Replays segment `seq` up to `successor`, skipping damage. The key is null if it is unknown. */
function replaySealed(
  { disk, directory }: ReadLocation,
  replay: Replay,
  seq: number,
  { previous, state }: SegmentBegin,
  headDamage: Error | undefined,
): { readonly key: RecordKey | null; readonly damage: Error | null } {
  const file = path.join(directory, segmentName(seq));
  let bytes: Buffer = Buffer.alloc(0);
  let key: RecordKey | null = null;
  try {
    const content = disk.readFileSync(file);
    bytes = Buffer.from(content.buffer, content.byteOffset, content.length);
    if (headDamage !== undefined) throw headDamage;
    const segment = openSegment(file, bytes);
    ({ key } = segment);
    replay.replaySealed(segment, previous);
    return { key, damage: null };
  } catch (error) {
    if (!isUnreadable(error) || previous === null) throw error;
    replay.skipDamage(error, { bytes, key }, previous, state);
    return { key, damage: error };
  }
}

function describe(file: string, error: Error): SkippedDamage {
  if (error instanceof JournalDamagedError) return { file, problem: error.problem };
  return { file, problem: `cannot read ${file}: ${errorMessage(error)}` };
}

function buildHistory(
  sid: number,
  replay: Replay,
  directory: string,
  tornBytesDropped: number,
): Omit<JournalHistory, 'skippedDamage' | 'isMarkTorn'> {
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
function foldSnapshots(
  last: OpenedSegment,
  { records }: ScannedSegment,
): Pick<FoldState, 'snapshots' | 'start'> {
  const fold = new Fold(beginOf(last).state);
  for (const record of records) {
    if (record.type !== RecordType.snapshot) continue;
    fold.apply(decodePayload(last.path, record, () => decodeRecord(record)));
  }
  return fold.state;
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
