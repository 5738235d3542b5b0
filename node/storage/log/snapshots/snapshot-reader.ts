/**
 * Reads a snapshot frame by frame, so that only one frame is in memory besides the tree. Startup
 * reads it twice: first without a sink to verify it, then to build the tree.
 */

import path from 'node:path';
import { crc32, inflateRawSync } from 'node:zlib';
import {
  CborError,
  type CborMap,
  decodeCbor,
  readBoolean,
  readInteger,
  readList,
  readMap,
} from '../../../common/formats/cbor.ts';
import { errorCode, errorMessage } from '../../../core/system-error.ts';
import type { AclList } from '../../../core/tree/acl/acl.ts';
import { formatZxid, type Zxid } from '../../../core/zxid.ts';
import type { Disk, DiskFile } from '../disk.ts';
import { SnapshotDamagedError } from '../errors.ts';
import {
  aclFromCbor,
  decodeNodeV1,
  FRAME_BYTES_MAX,
  FRAME_HEADER_BYTES,
  type JournalEnd,
  readJournalEnd,
  readSnapshotHeader,
  type SnapshotSink,
  sessionFromCbor,
  snapshotName,
  snapshotZxid,
} from './snapshot-format.ts';
import { unpackNodes } from './snapshot-nodes.ts';

/** Chunk size for inflating. Nearly all frames fit, which avoids concatenating chunks. */
const INFLATED_BYTES = 128 * 1024;

/** Passes the contents to `sink`, if any. Throws SnapshotDamagedError, possibly midway. */
export function loadSnapshot(
  disk: Disk,
  directory: string,
  zxid: Zxid,
  sink: SnapshotSink | null,
): { readonly bytes: number } {
  return loadSnapshotFile(disk, path.join(directory, snapshotName(zxid)), zxid, sink);
}

/** Like `loadSnapshot`, for a file of any name. `onFrame` gets the number of bytes read so far. */
export function loadSnapshotFile(
  disk: Disk,
  target: string,
  zxid: Zxid,
  sink: SnapshotSink | null,
  onFrame?: (bytes: number) => void,
): { readonly bytes: number } {
  let file: DiskFile;
  try {
    file = disk.openSync(target, 'read');
  } catch (error) {
    if (errorCode(error) !== 'ENOENT') throw error;
    throw new SnapshotDamagedError(target, 0, 'a snapshot that the journal refers to');
  }
  try {
    const reader = new SnapshotReader(file, zxid, sink);
    while (!reader.isComplete) {
      reader.readFrame();
      onFrame?.(reader.offset);
    }
    reader.expectEnd();
    return { bytes: reader.offset };
  } finally {
    file.closeSync();
  }
}

/** Reads and checks every byte. Throws SnapshotDamagedError, also for a file that is missing. */
export function verifySnapshot(
  disk: Disk,
  directory: string,
  zxid: Zxid,
): { readonly bytes: number } {
  return loadSnapshot(disk, directory, zxid, null);
}

/** The journal position when the snapshot was started; null if it is not recorded. */
export function readSnapshotJournalEnd(disk: Disk, file: string): JournalEnd | null {
  const handle = disk.openSync(file, 'read');
  try {
    const reader = new SnapshotReader(handle, snapshotZxid(path.basename(file)) ?? 0, null);
    reader.readFrame();
    return reader.journal;
  } catch (error) {
    // Ignore damage here. It is reported when the snapshot is loaded.
    if (error instanceof SnapshotDamagedError || errorCode(error) === 'EIO') return null;
    throw error;
  } finally {
    handle.closeSync();
  }
}

class SnapshotReader {
  offset = 0;
  isComplete = false;
  journal: JournalEnd | null = null;
  private readonly file: DiskFile;
  private readonly zxid: Zxid;
  private readonly sink: SnapshotSink | null;
  private readonly acls: AclList[] = [];
  /** Reused, because a large file's worth of dead buffers causes full garbage collections. */
  private buffer = Buffer.alloc(0);
  private crc = 0;
  private sessions = 0;
  private nodes = 0;

  constructor(file: DiskFile, zxid: Zxid, sink: SnapshotSink | null) {
    this.file = file;
    this.zxid = zxid;
    this.sink = sink;
  }

  readFrame(): void {
    const header = Buffer.alloc(FRAME_HEADER_BYTES);
    if (this.file.readSync(header, this.offset) !== header.length) this.throwDamaged('a frame');
    const length = header.readUInt32BE(0);
    if (length > FRAME_BYTES_MAX) this.throwDamaged('the length of a frame');
    if (length > this.buffer.length) this.buffer = Buffer.allocUnsafeSlow(length);
    const payload = this.buffer.subarray(0, length);
    if (this.file.readSync(payload, this.offset + header.length) !== length) {
      this.throwDamaged(`a frame of ${length} bytes`);
    }
    this.crc = crc32(payload, this.crc);
    if (this.crc !== header.readUInt32BE(4)) this.throwDamaged('a frame with a valid checksum');
    try {
      this.decodeFrame(payload);
    } catch (error) {
      if (!(error instanceof CborError)) throw error;
      this.throwDamaged(error.message);
    }
    this.offset += header.length + length;
  }

  expectEnd(): void {
    if (this.file.readSync(Buffer.alloc(1), this.offset) !== 0)
      this.throwDamaged('the end of the file');
  }

  private decodeFrame(payload: Buffer): void {
    const map = readMap(decodeCbor(payload), 'frame');
    if (this.offset === 0) {
      const zxid = readSnapshotHeader(map);
      if (zxid !== this.zxid) throw new CborError(`the snapshot of ${formatZxid(this.zxid)}`);
      this.journal = readJournalEnd(map);
      return;
    }
    switch (map.get('kind')) {
      case 'sessions':
        for (const item of readList(map.get('sessions'), 'sessions')) {
          const [id, timeoutMs] = sessionFromCbor(item);
          this.sessions += 1;
          this.sink?.addSession(id, timeoutMs);
        }
        return;
      case 'nodes':
        for (const item of readList(map.get('acls'), 'acls')) this.acls.push(aclFromCbor(item));
        this.decodeNodes(map);
        return;
      case 'footer':
        readInteger(map.get('sessions'), `${this.sessions} sessions`, this.sessions, this.sessions);
        readInteger(map.get('nodes'), `${this.nodes} znodes`, this.nodes, this.nodes);
        this.isComplete = true;
        return;
      default:
        throw new CborError('sessions, nodes or the footer');
    }
  }

  private decodeNodes(map: CborMap): void {
    const packed = map.get('packed');
    if (packed === undefined) {
      // The sink may keep the data, which points into the buffer.
      this.buffer = Buffer.alloc(0);
      for (const item of readList(map.get('nodes'), 'nodes')) {
        this.nodes += 1;
        this.sink?.addNode(decodeNodeV1(item, this.acls));
      }
      return;
    }
    const count = readInteger(map.get('count'), 'count', 1);
    this.nodes += count;
    // For verification, the frame's checksum is sufficient.
    if (this.sink === null) return;
    if (!(packed instanceof Uint8Array)) throw new CborError('bytes for packed');
    const isDeflated = readBoolean(map.get('isDeflated'), 'isDeflated');
    const bytes = isDeflated ? inflate(packed) : Buffer.from(packed);
    unpackNodes(bytes, count, this.acls, this.sink);
  }

  private throwDamaged(expected: string): never {
    throw new SnapshotDamagedError(this.file.path, this.offset, expected);
  }
}

function inflate(packed: Uint8Array): Buffer {
  try {
    return inflateRawSync(packed, { chunkSize: INFLATED_BYTES, maxOutputLength: FRAME_BYTES_MAX });
  } catch (error) {
    throw new CborError(`valid deflate data (${errorMessage(error)})`);
  }
}
