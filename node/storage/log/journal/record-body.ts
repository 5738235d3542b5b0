/**
 * Journal record payloads. A transaction is stored as the bytes of its PROPOSAL, and protocol state
 * as CBOR. The `mark` record uses a fixed binary layout instead, because one starts every batch.
 */

import {
  CborError,
  type CborMap,
  cborInteger,
  decodeCbor,
  encodeCbor,
  readBoolean,
  readInteger,
  readMap,
} from '../../../common/formats/cbor.ts';
import { uint32At } from '../../../core/int32.ts';
import { assertNever, failInvariant } from '../../../core/invariant.ts';
import type { JournalRecord, StoredMembership } from '../../../core/zab/journal-record.ts';
import { parseConfiguration } from '../../../core/zab/membership/parse-membership.ts';
import { EPOCH_MAX, makeZxid, type Zxid } from '../../../core/zxid.ts';
import { type RecordBody, RecordType } from './record.ts';

const ZXID_MAX = makeZxid(EPOCH_MAX, 2 ** 32 - 1);
export const MARK_PAYLOAD_BYTES = 16;
/** The zxid follows the session id and cxid in the transaction header. */
const TXN_ZXID_OFFSET = 12;
const TXN_BYTES_MIN = TXN_ZXID_OFFSET + 8;

/** The start of a batch. */
export interface Mark {
  /** The highest zxid known to be committed when the batch was written. */
  readonly committed: Zxid;
  /** The segment was durable up to this offset when the batch was written. */
  readonly durableUpTo: number;
  /** Offset of the byte after the batch. */
  readonly batchEnd: number;
}

export function encodeMark(mark: Mark): Uint8Array {
  const payload = Buffer.alloc(MARK_PAYLOAD_BYTES);
  payload.writeBigUInt64BE(BigInt(mark.committed), 0);
  payload.writeUInt32BE(mark.durableUpTo, 8);
  payload.writeUInt32BE(mark.batchEnd, 12);
  return payload;
}

export function decodeMark(payload: Uint8Array): Mark {
  if (payload.length !== MARK_PAYLOAD_BYTES) throw new CborError('a mark of 16 bytes');
  const view = new DataView(payload.buffer, payload.byteOffset, payload.length);
  return {
    committed: readCborZxid(view.getBigUint64(0), 'committed'),
    durableUpTo: view.getUint32(8),
    batchEnd: view.getUint32(12),
  };
}

export function encodeRecord(record: JournalRecord): RecordBody {
  switch (record.type) {
    case 'txn':
      if (txnZxid(record.txn) !== record.zxid) {
        failInvariant("a txn record's zxid matches its header", { zxid: record.zxid });
      }
      return { type: RecordType.txn, payload: record.txn };
    case 'promise':
      return { type: RecordType.promise, payload: encodeCbor({ epoch: record.epoch }) };
    case 'epoch': {
      const fields = { epoch: record.epoch, base: cborInteger(record.base) };
      return { type: RecordType.epoch, payload: encodeCbor(fields) };
    }
    case 'truncate':
      return {
        type: RecordType.truncate,
        payload: encodeCbor({ zxid: cborInteger(record.zxid) }),
      };
    case 'snapshot': {
      const { zxid, isReset, members } = record;
      const fields = { zxid: cborInteger(zxid), isReset, ...(members && { members }) };
      return { type: RecordType.snapshot, payload: encodeCbor(fields) };
    }
    case 'vote':
      return { type: RecordType.vote, payload: encodeCbor({ hasVote: record.hasVote }) };
    case 'members':
      return { type: RecordType.members, payload: encodeCbor({ members: record.members }) };
    default:
      return assertNever(record, 'journal record');
  }
}

/** Throws CborError for an invalid payload. */
export function decodeRecord(body: RecordBody): JournalRecord {
  if (body.type === RecordType.txn) {
    const zxid = txnZxid(body.payload);
    if (zxid === null) throw new CborError('a transaction with its header');
    return { type: 'txn', zxid, txn: body.payload };
  }
  const map = readMap(decodeCbor(body.payload), 'record');
  switch (body.type) {
    case RecordType.promise:
      return { type: 'promise', epoch: readEpoch(map.get('epoch'), 'epoch') };
    case RecordType.epoch: {
      const epoch = readEpoch(map.get('epoch'), 'epoch');
      return { type: 'epoch', epoch, base: readCborZxid(map.get('base'), 'base') };
    }
    case RecordType.truncate:
      return { type: 'truncate', zxid: readCborZxid(map.get('zxid'), 'zxid') };
    case RecordType.snapshot: {
      const zxid = readCborZxid(map.get('zxid'), 'zxid');
      const isReset = readBoolean(map.get('isReset'), 'isReset');
      return { type: 'snapshot', zxid, isReset, ...readOptionalMembers(map) };
    }
    case RecordType.vote:
      return { type: 'vote', hasVote: readBoolean(map.get('hasVote'), 'hasVote') };
    case RecordType.members:
      return { type: 'members', members: readMembers(map.get('members')) };
    default:
      throw new CborError('a known record type');
  }
}

export function readCborZxid(value: unknown, what: string): Zxid {
  return readInteger(value, what, 0, ZXID_MAX);
}

export function readEpoch(value: unknown, what: string): number {
  return readInteger(value, what, 0, EPOCH_MAX);
}

export function readOptionalMembers(map: CborMap): { members?: StoredMembership } {
  return map.has('members') ? { members: readMembers(map.get('members')) } : {};
}

function readMembers(value: unknown): StoredMembership {
  const map = readMap(value, 'members');
  const read = (name: 'committed' | 'pending'): string | null => {
    const text = map.get(name);
    if (text === null) return null;
    if (typeof text === 'string' && parseConfiguration(text) !== null) return text;
    throw new CborError(`a valid ${name} configuration`);
  };
  const isUnlogged = map.has('isUnlogged') && readBoolean(map.get('isUnlogged'), 'isUnlogged');
  const texts = { committed: read('committed'), pending: read('pending') };
  return isUnlogged ? { ...texts, isUnlogged } : texts;
}

function txnZxid(txn: Uint8Array): Zxid | null {
  if (txn.length < TXN_BYTES_MIN) return null;
  const zxid = uint32At(txn, TXN_ZXID_OFFSET) * 2 ** 32 + uint32At(txn, TXN_ZXID_OFFSET + 4);
  return zxid > 0 && zxid <= ZXID_MAX ? zxid : null;
}
