/**
 * Reads the transactions that a start needs from a damaged segment. The epochs, the vote and the
 * members come from the state that a later record or the end mark has stored, never from here.
 */
import { uint32At } from '../../../core/int32.ts';
import type { HistoryEntry } from '../../../core/zab/history.ts';
import type { Zxid } from '../../../core/zxid.ts';
import {
  findRecord,
  type PlacedRecord,
  RECORD_HEADER_BYTES,
  type RecordKey,
  RecordType,
  readSegmentRecord,
  recordKey,
} from './record.ts';
import { decodeRecord, MARK_PAYLOAD_BYTES } from './record-body.ts';
import type { Seal } from './segment-reader.ts';

const RECORD_ALIGNMENT = 8;
const HISTORY_TYPES: ReadonlySet<number> = new Set([
  RecordType.txn,
  RecordType.truncate,
  RecordType.snapshot,
]);

/** What the replay had read before the damage. */
export interface KnownHistory {
  /** The zxid of the snapshot. */
  readonly base: Zxid;
  /** The transactions above `base` that have not been applied. Null if some are missing. */
  readonly txns: readonly HistoryEntry[] | null;
  readonly last: Zxid;
  readonly committed: Zxid;
}

/** The valid records from `offset` up to the seal. `key` is null if the header is damaged. */
export function findIntactRecords(
  content: Buffer,
  offset: number,
  seal: Seal,
  key: RecordKey | null,
): PlacedRecord[] {
  const bytes = content.subarray(0, seal.end);
  const usedKey = key ?? deriveKey(bytes);
  if (usedKey === null) return [];
  const records: PlacedRecord[] = [];
  for (let it = findRecord(bytes, offset, usedKey); it; it = findRecord(bytes, it.end, usedKey))
    records.push(it);
  // A znode's value may look like a record, so only the seal proves that a derived key is right.
  return key !== null || records.at(-1)?.crc === seal.crc ? records : [];
}

/**
 * Continues `known` with `records`, which follow a hole and may have more. Returns the transactions
 * up to `endZxid`, or null if one above the snapshot may be missing. A zxid determines the whole
 * history before it, so a hole has changed nothing if the same epoch continues after it.
 */
export function salvageTxns(
  known: KnownHistory,
  records: readonly PlacedRecord[],
  endZxid: Zxid,
): HistoryEntry[] | null {
  const { base, committed } = known;
  if (endZxid <= base) return [];
  let txns = known.txns && [...known.txns];
  let { last } = known;
  let lastCrc: number | null = null;
  let isAfterHole = true;
  for (const placed of records) {
    isAfterHole ||= placed.prevCrc !== lastCrc;
    lastCrc = placed.crc;
    const record = HISTORY_TYPES.has(placed.type) ? decodeRecord(placed) : null;
    if (record === null || !('zxid' in record)) continue;
    if (record.type === 'snapshot' && !record.isReset) continue;
    const { zxid } = record;
    if (record.type === 'txn') {
      // A block in the wrong place must not repeat what has been applied.
      if (zxid <= committed && committed > base) return null;
      if (zxid <= base + 1) txns = [];
      else if (isAfterHole && zxid - 1 !== last) txns = null;
      if (zxid > base) txns?.push(record);
    } else if (zxid <= base) txns = [];
    else if (isAfterHole || record.type === 'snapshot') txns = null;
    else txns = txns?.filter((txn) => txn.zxid <= zxid) ?? null;
    last = zxid;
    isAfterHole = false;
  }
  return last === endZxid ? txns : null;
}

/** Every batch starts with a record of known length, which is masked with the seed (record.ts). */
function deriveKey(bytes: Buffer): RecordKey | null {
  for (let at = 0; at + RECORD_HEADER_BYTES <= bytes.length; at += RECORD_ALIGNMENT) {
    const key = recordKey((uint32At(bytes, at + 8) ^ MARK_PAYLOAD_BYTES) >>> 0);
    if (readSegmentRecord(bytes, at, key)?.type === RecordType.mark) return key;
  }
  return null;
}
