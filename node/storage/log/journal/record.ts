/**
 * The binary layout of a segment record (big-endian):
 *
 *     u32 crc | u32 prevCrc | u32 length | u8 type | u24 batch | payload | zeros to 8 bytes
 *
 * `crc` covers the rest of the record through the payload. Its initial value is the segment's
 * random seed, so stale records in a recycled file never validate. `prevCrc` is the previous
 * record's crc and detects misplaced records. `batch` counts the segment's flushes: all records of
 * a batch are written together, and batch n only after batch n-1 is durable. Only the last batch
 * can therefore be torn, which lets a reader distinguish a torn write from damage.
 *
 * `length` and `type | batch` are XORed with the seed. The reader also scans stale bytes, which
 * contain client data. Without the mask, data that looks like a long record at every offset would
 * cost a checksum over megabytes at every offset.
 */

import { crc32 } from 'node:zlib';
import { putInt32, uint32At } from '../../../core/int32.ts';
import { failInvariant } from '../../../core/invariant.ts';
import { crc32Range } from '../../../core/tree/digest/crc32.ts';
import { DERIVED_BYTES_MIN, payloadCrc } from './payload-crc.ts';

export const RecordType = {
  /** The first record of a segment. */
  header: 1,
  /** The batch header: the first record of every batch. */
  mark: 2,
  txn: 3,
  /** An accepted epoch (ZooKeeper's `acceptedEpoch`). */
  promise: 4,
  /** The current epoch (ZooKeeper's `currentEpoch`). */
  epoch: 5,
  truncate: 6,
  snapshot: 7,
  /** Whether this server may vote. It may not after losing its data: see amnesia.ts. */
  vote: 8,
  /** The stored membership of a reconfigured ensemble. Only in segments of version 3. */
  members: 9,
  /** Links a segment to the previous one. It follows the header (`mark`) of the first batch. */
  begin: 16,
  /** Written to a segment's last block once the next segment has a batch (`buildSealedBlock`). */
  sealed: 17,
} as const;
export type RecordType = (typeof RecordType)[keyof typeof RecordType];

export const RECORD_HEADER_BYTES = 16;
const ALIGNMENT = 8;
const BATCH_MAX = 2 ** 24 - 1;
/** Below this size, a view and a call of zlib cost more than they save. */
const ZLIB_BYTES_MIN = 256;

/** Distinguishes the records of one segment from all other bytes. */
export interface RecordKey {
  /** The initial value of every crc. */
  readonly seed: number;
  /** XORed with `length` and `type | batch`; 0 for headers and in version 1 segments. */
  readonly mask: number;
}

/** A segment header uses this fixed key, because the seed is stored in the header. */
export const HEADER_KEY: RecordKey = { seed: 0, mask: 0 };

export function recordKey(seed: number): RecordKey {
  return { seed, mask: seed };
}

/** A record's type and payload, before it has a position. */
export interface RecordBody {
  readonly type: RecordType;
  readonly payload: Uint8Array;
}

export interface PlacedRecord extends RecordBody {
  readonly offset: number;
  /** Offset of the byte after it. */
  readonly end: number;
  readonly crc: number;
  readonly prevCrc: number;
  readonly batch: number;
}

export function recordBytes(payloadBytes: number): number {
  return RECORD_HEADER_BYTES + payloadBytes + paddingBytes(payloadBytes);
}

export function paddingBytes(payloadBytes: number): number {
  return -payloadBytes & (ALIGNMENT - 1);
}

/** Writes a record at `offset` of `target`, padding included; returns its crc. */
export function writeSegmentRecord(
  target: Buffer,
  offset: number,
  { type, payload }: RecordBody,
  key: RecordKey,
  link: { readonly prevCrc: number; readonly batch: number },
): number {
  const { prevCrc, batch } = link;
  if (batch > BATCH_MAX) failInvariant('the batch number fits in 24 bits', { batch });
  const payloadEnd = offset + RECORD_HEADER_BYTES + payload.length;
  putInt32(target, offset + 4, prevCrc);
  putInt32(target, offset + 8, payload.length ^ key.mask);
  putInt32(target, offset + 12, ((type << 24) | batch) ^ key.mask);
  target.set(payload, offset + RECORD_HEADER_BYTES);
  const end = payloadEnd + paddingBytes(payload.length);
  for (let position = payloadEnd; position < end; position += 1) target[position] = 0;
  const crc =
    payload.length < DERIVED_BYTES_MIN
      ? crcOf(target, offset + 4, payloadEnd, key)
      : payloadCrc(payload, crcOf(target, offset + 4, offset + RECORD_HEADER_BYTES, key));
  putInt32(target, offset, crc);
  return crc;
}

/** The record at `offset`, or null if the bytes there are not a valid record for this key. */
export function readSegmentRecord(
  bytes: Buffer,
  offset: number,
  key: RecordKey,
): PlacedRecord | null {
  if (offset + RECORD_HEADER_BYTES > bytes.length) return null;
  const typeAndBatch = (uint32At(bytes, offset + 12) ^ key.mask) >>> 0;
  const type = recordType(typeAndBatch >>> 24);
  if (type === null) return null;
  const length = (uint32At(bytes, offset + 8) ^ key.mask) >>> 0;
  const payloadEnd = offset + RECORD_HEADER_BYTES + length;
  const end = payloadEnd + paddingBytes(length);
  if (end > bytes.length) return null;
  for (let i = payloadEnd; i < end; i += 1) if (bytes[i] !== 0) return null;
  const crc = uint32At(bytes, offset);
  if (crcOf(bytes, offset + 4, payloadEnd, key) !== crc) return null;
  return {
    type,
    payload: bytes.subarray(offset + RECORD_HEADER_BYTES, payloadEnd),
    offset,
    end,
    crc,
    prevCrc: uint32At(bytes, offset + 4),
    batch: typeAndBatch & BATCH_MAX,
  };
}

/** The first valid record for this key at any aligned position from `offset`. */
export function findRecord(bytes: Buffer, offset: number, key: RecordKey): PlacedRecord | null {
  for (let at = offset; at + RECORD_HEADER_BYTES <= bytes.length; at += ALIGNMENT) {
    const record = readSegmentRecord(bytes, at, key);
    if (record !== null) return record;
  }
  return null;
}

function crcOf(bytes: Buffer, from: number, to: number, { seed }: RecordKey): number {
  if (to - from >= ZLIB_BYTES_MIN) return crc32(bytes.subarray(from, to), seed);
  return ~crc32Range(~seed, bytes, from, to) >>> 0;
}

function recordType(value: number): RecordType | null {
  switch (value) {
    case RecordType.header:
    case RecordType.mark:
    case RecordType.txn:
    case RecordType.promise:
    case RecordType.epoch:
    case RecordType.truncate:
    case RecordType.snapshot:
    case RecordType.vote:
    case RecordType.members:
    case RecordType.begin:
    case RecordType.sealed:
      return value;
    default:
      return null;
  }
}
