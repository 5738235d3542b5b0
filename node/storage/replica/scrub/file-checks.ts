/**
 * Verifies the checksum chains of segments and snapshots as streams. Recovery's readers do not suit
 * a running server, because they block and hold a whole segment or frame in memory.
 */
import { crc32 } from 'node:zlib';
import { decodeCbor, readMap } from '../../../common/formats/cbor.ts';
import type { Zxid } from '../../../core/zxid.ts';
import { alignUp } from '../../log/journal/batch.ts';
import {
  type PlacedRecord,
  paddingBytes,
  RECORD_HEADER_BYTES,
  type RecordKey,
  readSegmentRecord,
} from '../../log/journal/record.ts';
import { decodeMark, MARK_PAYLOAD_BYTES } from '../../log/journal/record-body.ts';
import { openSegment } from '../../log/journal/segment-reader.ts';
import type { StoredSegment } from '../../log/journal/segment-writer.ts';
import { FRAME_HEADER_BYTES, readSnapshotHeader } from '../../log/snapshots/snapshot-format.ts';
import type { DeviceReader } from './device-reader.ts';
import type { Task } from './task.ts';

/** Only frames up to this size are decoded, which includes the header and the footer. */
const DECODED_FRAME_BYTES_MAX = 256;

type ChainedRecord = Pick<PlacedRecord, 'crc' | 'prevCrc' | 'payload'>;

export function* checkSegment(reader: DeviceReader, segment: StoredSegment): Task {
  const { header, headerRecord, key } = openSegment(reader.path, yield* reader.peek());
  let { crc } = headerRecord;
  let batchEnd = 0;
  const accept = (record: ChainedRecord, isMark: boolean): void => {
    reader.expect(record.prevCrc === crc, 'a record chained to the previous one');
    crc = record.crc;
    if (isMark) batchEnd = decodeMark(record.payload).batchEnd;
    if (reader.position === batchEnd) reader.position = alignUp(batchEnd, header.alignment);
  };
  reader.position = header.start;
  while (reader.position < segment.end) {
    const start = reader.position;
    const chunk = yield* reader.peek();
    while (reader.position < segment.end) {
      const isMark = reader.position >= batchEnd;
      const record = readSegmentRecord(chunk, reader.position - start, key);
      if (record === null) {
        accept(yield* streamRecord(reader, key, isMark), isMark);
        break;
      }
      reader.position = start + record.end;
      accept(record, isMark);
    }
  }
  reader.expect(crc === segment.crc, 'the last record that was flushed');
  // The rest is stale or being written. Its contents do not matter, but recovery must read it.
  yield* reader.skipToEnd();
  reader.expect(segment.isSealed || reader.position >= header.fileBytes, 'a longer file');
}

/** See snapshot-format.ts for the layout. */
export function* checkSnapshot(reader: DeviceReader, zxid: Zxid): Task {
  let crc = 0;
  for (let isComplete = false; !isComplete; ) {
    const isFirst = reader.position === 0;
    const head = yield* reader.take(FRAME_HEADER_BYTES);
    const length = head.readUInt32BE(0);
    const payload = length <= DECODED_FRAME_BYTES_MAX ? yield* reader.take(length) : null;
    crc = payload === null ? yield* reader.checksum(length, crc) : crc32(payload, crc);
    reader.expect(crc === head.readUInt32BE(4), 'a frame with a valid checksum');
    if (payload === null) continue;
    const frame = readMap(decodeCbor(payload), 'frame');
    reader.expect(!isFirst || readSnapshotHeader(frame) === zxid, 'the zxid of the file name');
    isComplete = frame.get('kind') === 'footer';
  }
  reader.expect((yield* reader.peek()).length === 0, 'the end of the file');
}

/** Reads a record that may span chunks (see record.ts). Only a mark's payload is returned. */
function* streamRecord(reader: DeviceReader, key: RecordKey, isMark: boolean): Task<ChainedRecord> {
  const head = yield* reader.take(RECORD_HEADER_BYTES + (isMark ? MARK_PAYLOAD_BYTES : 0));
  const length = isMark ? 0 : (head.readUInt32BE(8) ^ key.mask) >>> 0;
  const crc = yield* reader.checksum(length, crc32(head.subarray(4), key.seed));
  const isPadded = (yield* reader.take(paddingBytes(length))).every((byte) => byte === 0);
  reader.expect(isPadded && crc === head.readUInt32BE(0), 'a record with a valid checksum');
  return { crc, prevCrc: head.readUInt32BE(4), payload: head.subarray(RECORD_HEADER_BYTES) };
}
