/**
 * `picket log` inspects a server's files. It never locks or writes a file, because the server may
 * be running.
 *
 * `picket log dump` prints every record of a journal, a snapshot, a backup or a ZooKeeper file, in
 * order. A record that a running server is still writing may be incomplete.
 */
import path from 'node:path';
import type { SnapshotParts } from '../../../common/jute/snapshot-body.ts';
import type { SessionId } from '../../../core/session-id.ts';
import type { ZnodeRecord } from '../../../core/tree/table/znode.ts';
import { formatZxid } from '../../../core/zxid.ts';
import { isBackupFile } from '../../../storage/apache/backup-file.ts';
import { isApacheLog, isApacheSnapshot } from '../../../storage/apache/files.ts';
import { ApacheLogReader } from '../../../storage/apache/log-file.ts';
import { readApacheSnapshot } from '../../../storage/apache/snapshot-file.ts';
import { JournalDamagedError } from '../../../storage/log/errors.ts';
import { readSegments } from '../../../storage/log/journal/journal-files.ts';
import { type PlacedRecord, RecordType } from '../../../storage/log/journal/record.ts';
import { decodeMark, decodeRecord } from '../../../storage/log/journal/record-body.ts';
import {
  decodeSegmentBegin,
  segmentName,
  segmentSeq,
} from '../../../storage/log/journal/segment-header.ts';
import {
  decodePayload,
  type OpenedSegment,
  openSegment,
  type Seal,
  scanSegment,
} from '../../../storage/log/journal/segment-reader.ts';
import { OsDisk } from '../../../storage/log/os-disk.ts';
import { snapshotZxid } from '../../../storage/log/snapshots/snapshot-format.ts';
import { loadSnapshot } from '../../../storage/log/snapshots/snapshot-reader.ts';
import { type DumpFields, recordFields, sessionFields, txnFields, znodeFields } from './fields.ts';

export type Emit = (location: string, fields: DumpFields) => void;

/** Emits all records up to the first damage, then throws StorageError. */
export async function dumpFile(file: string, emit: Emit): Promise<void> {
  const name = path.basename(file);
  const zxid = snapshotZxid(name);
  if (segmentSeq(name) !== null)
    dumpRecords(openSegment(file, new OsDisk().readFileSync(file)), null, emit);
  else if (zxid !== null)
    loadSnapshot(new OsDisk(), path.dirname(file), zxid, createDumpSink(name, emit));
  else if (isApacheLog(name)) dumpApacheLog(file, emit);
  else await readSnapshotOrBackup(file, createDumpSink(name, emit));
}

/** A server's files are known by name, even if damaged. A backup can have any name. */
export function isDumpable(file: string): boolean {
  const name = path.basename(file);
  const isPicketFile = segmentSeq(name) !== null || snapshotZxid(name) !== null;
  return isPicketFile || isApacheLog(name) || isApacheSnapshot(name) || isBackupFile(file);
}

/** Both have the same format, but only a snapshot's extension names its compression. */
export async function readSnapshotOrBackup(file: string, sink: SnapshotParts): Promise<void> {
  const compression = isApacheSnapshot(path.basename(file)) ? 'byExtension' : 'none';
  await readApacheSnapshot(file, sink, undefined, compression);
}

/** Dumps the segments in order. Segments that are purged meanwhile are listed as purged. */
export function dumpJournal(directory: string, emit: Emit): void {
  for (const { seq, segment, seal } of readSegments(new OsDisk(), directory)) {
    if (segment !== null) dumpRecords(segment, seal, emit);
    else emit(segmentName(seq), { type: 'purged', seq, when: 'while this was read' });
  }
}

function dumpRecords(segment: OpenedSegment, seal: Seal | null, emit: Emit): void {
  const name = path.basename(segment.path);
  const { sid, seq } = segment.header;
  emit(name, { type: 'segment', seq, sid });
  const { records, damage } = readRecords(segment, seal);
  for (const record of records) {
    const fields = decodePayload(segment.path, record, () => segmentRecordFields(record));
    emit(`${name}:${record.offset}`, fields);
  }
  if (damage !== null) throw damage;
}

/** Returns the records before any damage, together with the error. */
function readRecords(
  segment: OpenedSegment,
  seal: Seal | null,
): { records: readonly PlacedRecord[]; damage: JournalDamagedError | null } {
  try {
    return { records: scanSegment(segment, seal).records, damage: null };
  } catch (error) {
    if (!(error instanceof JournalDamagedError)) throw error;
    const header = { ...segment.header, fileBytes: 0 };
    const intactPrefix = { ...segment, header, bytes: segment.bytes.subarray(0, error.offset) };
    return { records: scanSegment(intactPrefix, null).records, damage: error };
  }
}

function segmentRecordFields(record: PlacedRecord): DumpFields {
  if (record.type === RecordType.begin) {
    const { previous } = decodeSegmentBegin(record.payload);
    // Output fields: `after` is the previous segment, and `endOfThat` its end offset.
    return { type: 'begin', after: previous?.seq ?? 0, endOfThat: previous?.end ?? 0 };
  }
  if (record.type !== RecordType.mark) return recordFields(decodeRecord(record));
  const { committed } = decodeMark(record.payload);
  return { type: 'batch', number: record.batch, committed: formatZxid(committed) };
}

function dumpApacheLog(file: string, emit: Emit): void {
  const reader = new ApacheLogReader(file);
  const name = path.basename(file);
  try {
    for (;;) {
      const txn = reader.next();
      if (txn === null) return;
      emit(`${name}:${reader.offset - txn.length - 1}`, txnFields(txn));
    }
  } finally {
    reader.close();
  }
}

function createDumpSink(
  name: string,
  emit: Emit,
): { addSession(id: SessionId, timeoutMs: number): void; addNode(node: ZnodeRecord): void } {
  return {
    addSession: (id, timeoutMs) => emit(name, sessionFields(id, timeoutMs)),
    addNode: (node) => emit(name, znodeFields(node)),
  };
}
