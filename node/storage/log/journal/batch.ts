/**
 * Lays out a batch: a mark (the batch header, see `Mark`), then the other records, zero-padded to
 * whole blocks so that the kernel need not read a block before writing it. All records are copied
 * into one buffer, because `writev` costs several times as much as the copy, and because a long
 * buffer list is split into several writes, each with its own flush.
 */
import { invariant } from '../../../core/invariant.ts';
import type { Zxid } from '../../../core/zxid.ts';
import {
  type RecordBody,
  RecordType,
  recordBytes,
  recordKey,
  writeSegmentRecord,
} from './record.ts';
import { encodeMark, MARK_PAYLOAD_BYTES } from './record-body.ts';

/** The current end of a segment, to which the next record is chained. */
export interface ChainState {
  readonly seed: number;
  /** Byte offset of the next batch. */
  readonly offset: number;
  readonly lastCrc: number;
  readonly batch: number;
}

/** The disk's block size, and whether a batch may rewrite a flushed block. */
export interface BlockLayout {
  /** Writes start and end at multiples of this, unless `isPacked` is set. */
  readonly blockBytes: number;
  /** Each batch starts directly after the previous one, in the same block. */
  readonly isPacked: boolean;
}

export interface EncodedBatch {
  readonly bytes: Buffer;
  /** Offset after the last record. */
  readonly end: number;
  /** The end of the segment after this batch. */
  readonly chain: ChainState;
}

/** The record alignment, which also applies to packed batches. */
const PACKED_ALIGNMENT = 8;

export function alignmentOf({ blockBytes, isPacked }: BlockLayout): number {
  return isPacked ? PACKED_ALIGNMENT : blockBytes;
}

export function alignUp(offset: number, alignment: number): number {
  return Math.ceil(offset / alignment) * alignment;
}

/** The size of a batch, including its mark. */
export function batchBytes(bodies: readonly RecordBody[]): number {
  let bytes = recordBytes(MARK_PAYLOAD_BYTES);
  for (const body of bodies) bytes += recordBytes(body.payload.length);
  return bytes;
}

/** The buffer that `allocate` returns need not be zeroed. */
export function encodeBatch(
  bodies: readonly RecordBody[],
  committed: Zxid,
  chain: ChainState,
  layout: BlockLayout,
  allocate: (bytes: number) => Buffer = Buffer.allocUnsafe,
): EncodedBatch {
  const start = chain.offset;
  const end = start + batchBytes(bodies);
  const bytes = allocate(alignUp(end, layout.blockBytes) - start);
  const mark = encodeMark({ committed, durableUpTo: start, batchEnd: end });
  const key = recordKey(chain.seed);
  const batch = chain.batch + 1;
  let lastCrc = chain.lastCrc;
  let position = 0;
  const write = (body: RecordBody): void => {
    lastCrc = writeSegmentRecord(bytes, position, body, key, { prevCrc: lastCrc, batch });
    position += recordBytes(body.payload.length);
  };
  write({ type: RecordType.mark, payload: mark });
  for (const body of bodies) write(body);
  invariant(start + position === end, 'a batch ends where its mark says');
  bytes.fill(0, position);
  const offset = alignUp(end, alignmentOf(layout));
  return { bytes, end, chain: { seed: chain.seed, offset, lastCrc, batch } };
}
