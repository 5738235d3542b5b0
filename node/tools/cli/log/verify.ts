/**
 * `picket log verify`: reads every byte as a starting server does, and reports each file as whole
 * (intact), torn or damaged. Torn means that a crash interrupted a write. That write was never
 * acknowledged, and the server discards it automatically.
 */
import path from 'node:path';
import { readMyId } from '../../../common/config/my-id.ts';
import { readTextIfExists } from '../../../common/config/text-file.ts';
import { decodeTxnHeader } from '../../../common/jute/txns.ts';
import { parseVoterList } from '../../../core/zab/voter-list.ts';
import { formatZxid, type Zxid } from '../../../core/zxid.ts';
import { ApacheDataDamagedError, NotApacheDataError } from '../../../storage/apache/errors.ts';
import { isApacheLog } from '../../../storage/apache/files.ts';
import { ApacheLogReader } from '../../../storage/apache/log-file.ts';
import { checkJournalNotLost } from '../../../storage/log/data-dir.ts';
import {
  JournalDamagedError,
  JournalMissingError,
  OldJournalError,
  RepairUnfinishedError,
  SnapshotDamagedError,
  type StorageError,
  VotersFileError,
} from '../../../storage/log/errors.ts';
import { END_MARK_NAME } from '../../../storage/log/journal/end-mark.ts';
import { readLiveSegment, surveyJournal } from '../../../storage/log/journal/journal-files.ts';
import { readJournal } from '../../../storage/log/journal/journal-reader.ts';
import { RecordType } from '../../../storage/log/journal/record.ts';
import { decodeRecord } from '../../../storage/log/journal/record-body.ts';
import { rejectOrphanSnapshot } from '../../../storage/log/journal/recovery.ts';
import { DISCARDING_SINK } from '../../../storage/log/journal/replay.ts';
import { segmentSeq } from '../../../storage/log/journal/segment-header.ts';
import {
  type OpenedSegment,
  openSegment,
  type Seal,
  scanSegment,
} from '../../../storage/log/journal/segment-reader.ts';
import {
  type DataDirs,
  journalDirectoryOf,
  MY_ID_FILE_NAME,
  snapshotDirectoryOf,
  VOTERS_FILE_NAME,
} from '../../../storage/log/layout.ts';
import { OsDisk } from '../../../storage/log/os-disk.ts';
import { readRepairFence } from '../../../storage/log/repair-fence.ts';
import { snapshotZxid } from '../../../storage/log/snapshots/snapshot-format.ts';
import { verifySnapshot } from '../../../storage/log/snapshots/snapshot-reader.ts';
import { readVoters } from '../../../storage/replica/voters-file.ts';
import { readSnapshotOrBackup } from './dump.ts';
import type { DumpFields } from './fields.ts';

export type FileState = 'whole' | 'torn' | 'damaged';

export interface FileReport extends DumpFields {
  readonly file: string;
  readonly state: FileState;
}

export interface DataReport {
  readonly files: readonly FileReport[];
  readonly state: FileState;
  /** Whether a server can start from this data. Not all damage prevents that. */
  readonly canStart: boolean;
  readonly problem: string | null;
}

const disk = new OsDisk();

/** `explain` words the problem that prevents a start. */
export function verifyData(
  directories: DataDirs,
  explain = (error: StorageError): string => error.message,
): DataReport {
  const journal = journalDirectoryOf(directories);
  const snapshots = snapshotDirectoryOf(directories);
  const seals = readSeals(journal);
  const files: FileReport[] = [];
  for (const name of disk.listSync(journal)) {
    const seq = segmentSeq(name);
    if (seq === null) continue;
    const report = catchDamage(path.join(journal, name), () => {
      const seal = seals.get(seq) ?? null;
      const segment = readLiveSegment(disk, journal, seq, seal);
      return segment === null ? null : verifySegment(segment, seal);
    });
    if (report !== null) files.push(report);
  }
  for (const name of disk.listSync(snapshots)) {
    const zxid = snapshotZxid(name);
    if (zxid !== null) files.push(verifySnapshotFile(path.join(snapshots, name), zxid));
  }
  const states = new Set<FileState>();
  // A file on its own can look whole or torn although the marks show that records are missing.
  const addDamage = (file: string, problem: string): void => {
    const index = files.findIndex((it) => it.file === file);
    if (files[index]?.state === 'damaged') return;
    files.splice(index < 0 ? files.length : index, 1, { file, state: 'damaged', problem });
  };
  const problem = catchProblem(() => {
    if (readRepairFence(disk, snapshots)) throw new RepairUnfinishedError(path.dirname(snapshots));
    const location = { disk, directory: journal, snapshotDirectory: snapshots, sid: null };
    const contents = readJournal(location, DISCARDING_SINK);
    if (contents === null) {
      rejectOrphanSnapshot(disk, journal, snapshots);
      checkJournalNotLost(journal, snapshots);
      return;
    }
    const { damagedSnapshots, skippedDamage, isMarkTorn } = contents.history;
    // Also count the snapshots that the replay skipped: a missing one has no entry in `files`.
    if (damagedSnapshots.length > 0) states.add('damaged');
    for (const damage of skippedDamage) addDamage(damage.file, damage.problem);
    if (isMarkTorn) files.push({ file: path.join(snapshots, END_MARK_NAME), state: 'torn' });
  });
  if (problem instanceof JournalDamagedError && files.some(({ file }) => file === problem.file))
    addDamage(problem.file, problem.problem);
  for (const file of files) states.add(file.state);
  if (problem !== null) states.add('damaged');
  const state = states.has('damaged') ? 'damaged' : states.has('torn') ? 'torn' : 'whole';
  return { files, state, canStart: problem === null, problem: problem && explain(problem) };
}

/** Adds the small files whose damage stops a start. */
export function withSmallFiles(report: DataReport, dataDir: string): DataReport {
  const damaged = findFatalSmallFile(dataDir);
  if (damaged === null) return report;
  const files = [...report.files, { file: damaged.file, state: 'damaged' } as const];
  return { files, state: 'damaged', canStart: false, problem: report.problem ?? damaged.problem };
}

/** Verifies a file that `isDumpable` accepts. */
export async function verifyFile(file: string): Promise<FileReport> {
  const name = path.basename(file);
  const zxid = snapshotZxid(name);
  if (zxid !== null) return verifySnapshotFile(file, zxid);
  if (isApacheLog(name)) return catchDamage(file, () => verifyApacheLog(file));
  if (segmentSeq(name) !== null) {
    return catchDamage(file, () => verifySegment(openSegment(file, disk.readFileSync(file)), null));
  }
  // The root counts twice, as in `srvr` and `picket backup`.
  let znodes = 1;
  let sessions = 0;
  const sink = { addSession: () => (sessions += 1), addNode: () => (znodes += 1) };
  try {
    await readSnapshotOrBackup(file, sink);
  } catch (error) {
    return toDamageReport(file, error);
  }
  return { file, state: 'whole', znodes, sessions };
}

function findFatalSmallFile(dataDir: string): { file: string; problem: string } | null {
  try {
    // A standalone server needs no myid.
    if (readVoters(disk, dataDir).every((it) => parseVoterList(it)?.participants.size === 1))
      return null;
  } catch (error) {
    if (!(error instanceof VotersFileError)) throw error;
    return { file: path.join(dataDir, VOTERS_FILE_NAME), problem: error.message };
  }
  const file = path.join(dataDir, MY_ID_FILE_NAME);
  const problem = readMyId(file, readTextIfExists);
  return typeof problem === 'string' ? { file, problem } : null;
}

/** The seals: the end of each segment, as recorded in the next one. */
function readSeals(journal: string): ReadonlyMap<number, Seal> {
  let seals: ReadonlyMap<number, Seal> = new Map();
  catchProblem(() => {
    seals = surveyJournal(disk, journal, null, null).seals;
  });
  return seals;
}

function verifySegment(segment: OpenedSegment, seal: Seal | null): FileReport {
  const { path: file } = segment;
  const { records, batch, tornBytes } = scanSegment(segment, seal);
  const zxids: Zxid[] = [];
  for (const record of records) {
    if (record.type !== RecordType.txn) continue;
    const decoded = decodeRecord(record);
    if (decoded.type === 'txn') zxids.push(decoded.zxid);
  }
  const counts = { records: records.length, flushes: batch, ...summarizeZxids(zxids) };
  if (tornBytes === 0) return { file, state: 'whole', ...counts };
  return { file, state: 'torn', ...counts, tornBytes };
}

function verifySnapshotFile(file: string, zxid: Zxid): FileReport {
  return catchDamage(file, () => {
    const { bytes } = verifySnapshot(disk, path.dirname(file), zxid);
    return { file, state: 'whole', zxid: formatZxid(zxid), bytes };
  });
}

function verifyApacheLog(file: string): FileReport {
  const reader = new ApacheLogReader(file);
  const zxids: Zxid[] = [];
  try {
    for (let txn = reader.next(); txn !== null; txn = reader.next()) {
      zxids.push(decodeTxnHeader(txn).zxid);
    }
  } finally {
    reader.close();
  }
  if (reader.tornBytes === 0) return { file, state: 'whole', ...summarizeZxids(zxids) };
  return { file, state: 'torn', ...summarizeZxids(zxids), tornBytes: reader.tornBytes };
}

function summarizeZxids(zxids: readonly Zxid[]): DumpFields {
  const [first] = zxids;
  const last = zxids.at(-1);
  if (first === undefined || last === undefined) return { transactions: 0 };
  return { transactions: zxids.length, first: formatZxid(first), last: formatZxid(last) };
}

function catchDamage<T>(file: string, report: () => T): T | FileReport {
  try {
    return report();
  } catch (error) {
    return toDamageReport(file, error);
  }
}

/** Rethrows errors other than damage. */
function toDamageReport(file: string, error: unknown): FileReport {
  return { file, state: 'damaged', problem: asDamageError(error).problem };
}

function catchProblem(read: () => unknown): StorageError | null {
  try {
    read();
    return null;
  } catch (error) {
    return asDamageError(error);
  }
}

function asDamageError(error: unknown): StorageError {
  const isDamage =
    error instanceof JournalDamagedError ||
    error instanceof JournalMissingError ||
    error instanceof OldJournalError ||
    error instanceof SnapshotDamagedError ||
    error instanceof ApacheDataDamagedError ||
    error instanceof NotApacheDataError;
  if (isDamage) return error;
  throw error;
}
