/** Builds the initial contents of a segment file. */
import { invariant } from '../../../core/invariant.ts';
import type { Zxid } from '../../../core/zxid.ts';
import { alignmentOf, alignUp, type BlockLayout, type ChainState, encodeBatch } from './batch.ts';
import {
  HEADER_KEY,
  type RecordBody,
  type RecordKey,
  RecordType,
  recordBytes,
  writeSegmentRecord,
} from './record.ts';
import {
  encodeSegmentBegin,
  encodeSegmentHeader,
  type SegmentBegin,
  type SegmentHeader,
} from './segment-header.ts';

/** Upper bound for the size of a header record. */
const HEADER_BYTES_MAX = 192;

const EMPTY_PAYLOAD = new Uint8Array();

export type SegmentIdentity = Pick<SegmentHeader, 'sid' | 'seq' | 'seed' | 'fileBytes'>;

/** What recovery puts into the first batch of a new segment. */
export interface FirstBatch extends SegmentBegin {
  readonly committed: Zxid;
  /** Records carried over from the previous segment. */
  readonly bodies: readonly RecordBody[];
}

/** The initial bytes of a new segment, and the state of the CRC chain after them. */
export interface SegmentImage {
  readonly seq: number;
  readonly bytes: Buffer;
  readonly chain: ChainState;
}

/** If `first` is null, the begin record is written with the first append. */
export function buildSegment(
  identity: SegmentIdentity,
  layout: BlockLayout,
  first: FirstBatch | null,
): SegmentImage {
  const { seq, seed } = identity;
  const start = alignUp(HEADER_BYTES_MAX, layout.blockBytes);
  const initialChain = { seed, offset: start, lastCrc: 0, batch: 0 };
  const encodeHeader = (written: number): { readonly bytes: Buffer; readonly crc: number } => {
    const alignment = alignmentOf(layout);
    const payload = encodeSegmentHeader({ ...identity, start, alignment, written });
    invariant(recordBytes(payload.length) <= start, 'the header fits in front of the batches');
    const bytes = Buffer.alloc(start);
    const body = { type: RecordType.header, payload };
    return { bytes, crc: writeSegmentRecord(bytes, 0, body, HEADER_KEY, { prevCrc: 0, batch: 0 }) };
  };
  if (first === null) {
    const { bytes, crc } = encodeHeader(start);
    return { seq, bytes, chain: { ...initialChain, lastCrc: crc } };
  }
  const bodies = [beginBody(first), ...first.bodies];
  const { end } = encodeBatch(bodies, first.committed, initialChain, layout);
  const header = encodeHeader(end);
  const encoded = encodeBatch(
    bodies,
    first.committed,
    { ...initialChain, lastCrc: header.crc },
    layout,
  );
  return { seq, bytes: Buffer.concat([header.bytes, encoded.bytes]), chain: encoded.chain };
}

/** Builds the block that marks a segment as sealed, so that a missing next segment is detected. */
export function buildSealedBlock(
  key: RecordKey,
  { blockBytes }: BlockLayout,
  zerosBefore = 0,
): Buffer {
  const bytes = Buffer.alloc(zerosBefore + alignUp(recordBytes(0), blockBytes));
  const body = { type: RecordType.sealed, payload: EMPTY_PAYLOAD };
  writeSegmentRecord(bytes, zerosBefore, body, key, { prevCrc: 0, batch: 0 });
  return bytes;
}

/** Offset of the sealed block: the file's last block, or the one after `end` if that is later. */
export function sealedBlockOffset(
  end: number,
  segmentBytes: number,
  { blockBytes }: BlockLayout,
): number {
  return Math.max(alignUp(end, blockBytes), segmentBytes - blockBytes);
}

export function beginBody(begin: SegmentBegin): RecordBody {
  return { type: RecordType.begin, payload: encodeSegmentBegin(begin) };
}
