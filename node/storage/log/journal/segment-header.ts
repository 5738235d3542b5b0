/**
 * A segment's metadata, stored in two records.
 *
 * The header has the first block to itself and is flushed before the file is renamed, so an invalid
 * header means corruption, never a torn write. It records the owner's sid and the segment's layout.
 *
 * The `begin` record follows the `mark` record that starts the first batch. `begin` links to
 * the previous segment and stores the journal state at that point, so that earlier segments can be
 * purged. Anything after `previous.end` in the previous segment is ignored. The `begin` record thus
 * seals the previous segment, so switching segments needs no extra flush that would delay writes.
 *
 * Format version 1, which can still be read, kept all metadata in the header and let files grow.
 * Version 2, which can be read too, has the layout of version 3, but never stores the membership.
 */

import {
  CborError,
  type CborMap,
  cborInteger,
  decodeCbor,
  encodeCbor,
  readBoolean,
  readInteger,
  readList,
  readMap,
} from '../../../common/formats/cbor.ts';
import type { Ancestor } from '../../../core/zab/history.ts';
import type { FoldState, ZxidRange } from './fold.ts';
import { readCborZxid, readEpoch, readOptionalMembers } from './record-body.ts';

export const SEGMENT_VERSION = 3;
const U32_MAX = 2 ** 32 - 1;

export interface PreviousSegment {
  readonly seq: number;
  /** The offset after its last valid record. */
  readonly end: number;
  /** The crc of its last record before `end`. */
  readonly crc: number;
}

export interface SegmentHeader {
  readonly version: number;
  readonly sid: number;
  /** The sequence number, starting at 1. */
  readonly seq: number;
  /** Random initial value of every crc in the segment. */
  readonly seed: number;
  /** Offset of the first batch. */
  readonly start: number;
  /** Each batch starts at a multiple of this many bytes. */
  readonly alignment: number;
  /** The file was flushed up to this offset before it was renamed. */
  readonly written: number;
  /** The file's initial and minimum size; 0 for a file that grows. */
  readonly fileBytes: number;
}

export interface SegmentBegin {
  readonly previous: PreviousSegment | null;
  readonly state: FoldState;
}

const NAME = /^[0-9a-f]{16}\.seg$/;

export function segmentName(seq: number): string {
  return `${seq.toString(16).padStart(16, '0')}.seg`;
}

/** The sequence number in a file name, or null when it is not a segment's name. */
export function segmentSeq(name: string): number | null {
  return NAME.test(name) ? Number.parseInt(name.slice(0, 16), 16) : null;
}

export function encodeSegmentHeader(header: Omit<SegmentHeader, 'version'>): Uint8Array {
  const { sid, seq, seed, start, alignment, written, fileBytes } = header;
  return encodeCbor({
    version: SEGMENT_VERSION,
    sid: cborInteger(sid),
    seq: cborInteger(seq),
    seed,
    start,
    alignment,
    written,
    fileBytes,
  });
}

/**
 * `recordEnd` is the offset after the header record. `begin` is null except in version 1. Throws
 * CborError for an invalid header.
 */
export function decodeSegmentHeader(
  payload: Uint8Array,
  recordEnd: number,
): { readonly header: SegmentHeader; readonly begin: SegmentBegin | null } {
  const map = readMap(decodeCbor(payload), 'segment header');
  const version = readInteger(map.get('version'), 'version');
  if (version < 1 || version > SEGMENT_VERSION) {
    const range = `1 to ${SEGMENT_VERSION}`;
    throw new CborError(`a supported segment version, ${range} (found ${version})`);
  }
  const readUint32 = (name: string): number => readInteger(map.get(name), name, 0, U32_MAX);
  const identity = {
    version,
    sid: readInteger(map.get('sid'), 'sid'),
    seq: readInteger(map.get('seq'), 'seq', 1),
    seed: readUint32('seed'),
  };
  if (version === 1) {
    const written = recordEnd + readUint32('copied');
    const header = { ...identity, start: recordEnd, alignment: 1, written, fileBytes: 0 };
    return { header, begin: readBegin(map) };
  }
  const alignment = readInteger(map.get('alignment'), 'alignment', 1, U32_MAX);
  const start = readInteger(map.get('start'), 'start', recordEnd, U32_MAX);
  const written = readInteger(map.get('written'), 'written', start, U32_MAX);
  // Earlier builds did not write this field.
  const fileBytes = map.has('fileBytes') ? readUint32('fileBytes') : 0;
  return { header: { ...identity, start, alignment, written, fileBytes }, begin: null };
}

export function encodeSegmentBegin({ previous, state }: SegmentBegin): Uint8Array {
  return encodeCbor({
    previous: previous === null ? null : { ...previous, seq: cborInteger(previous.seq) },
    state: {
      promisedEpoch: state.promisedEpoch,
      currentEpoch: state.currentEpoch,
      epochs: state.epochs.map(({ epoch, base }) => [epoch, cborInteger(base)]),
      committed: cborInteger(state.committed),
      confirmed: cborInteger(state.confirmed),
      pending: state.pending.map(({ first, last }) => [cborInteger(first), cborInteger(last)]),
      start: cborInteger(state.start),
      snapshots: state.snapshots.map(cborInteger),
      hasVote: state.hasVote,
      ...(state.members && { members: state.members }),
    },
  });
}

export function decodeSegmentBegin(payload: Uint8Array): SegmentBegin {
  return readBegin(readMap(decodeCbor(payload), 'begin record'));
}

function readBegin(map: CborMap): SegmentBegin {
  const previous = map.get('previous');
  return {
    previous: previous === null ? null : readPrevious(readMap(previous, 'previous')),
    state: readState(readMap(map.get('state'), 'state')),
  };
}

function readPrevious(map: CborMap): PreviousSegment {
  return {
    seq: readInteger(map.get('seq'), 'previous.seq', 1),
    end: readInteger(map.get('end'), 'previous.end', 1, U32_MAX),
    crc: readInteger(map.get('crc'), 'previous.crc', 0, U32_MAX),
  };
}

function readState(map: CborMap): FoldState {
  return {
    promisedEpoch: readEpoch(map.get('promisedEpoch'), 'promisedEpoch'),
    currentEpoch: readEpoch(map.get('currentEpoch'), 'currentEpoch'),
    epochs: readList(map.get('epochs'), 'epochs').map(readEpochBase),
    committed: readCborZxid(map.get('committed'), 'committed'),
    confirmed: readCborZxid(map.get('confirmed'), 'confirmed'),
    pending: readList(map.get('pending'), 'pending').map(readRange),
    start: readCborZxid(map.get('start'), 'start'),
    snapshots: readList(map.get('snapshots'), 'snapshots').map((zxid) =>
      readCborZxid(zxid, 'snapshot'),
    ),
    // A journal that predates this field belongs to a server that may vote: see amnesia.ts.
    hasVote: map.has('hasVote') ? readBoolean(map.get('hasVote'), 'hasVote') : true,
    ...readOptionalMembers(map),
  };
}

function readEpochBase(value: unknown): Ancestor {
  const [epoch, base] = readList(value, 'epoch and base');
  return { epoch: readEpoch(epoch, 'epoch'), base: readCborZxid(base, 'base') };
}

function readRange(value: unknown): ZxidRange {
  const [first, last] = readList(value, 'range');
  return { first: readCborZxid(first, 'first'), last: readCborZxid(last, 'last') };
}
