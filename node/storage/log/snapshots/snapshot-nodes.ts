/**
 * Packed znode encoding for snapshots. For speed, records have no framing of their own: a server
 * may read a million of them at startup. Integers are big-endian.
 *
 *   u8 flags · [u32 length · parent's path] · u32 length · name · [u32 length · data]
 *   i64 czxid · [i64 mzxid] · [i64 pzxid] · i64 ctime · [i64 mtime]
 *   [i32 version · i32 cversion · i32 aversion] · [u64 ephemeralOwner] · [u32 number of the ACL]
 *
 * The flags indicate which bracketed fields are present. An omitted parent is that of the previous
 * znode. An omitted mzxid or pzxid equals czxid, and an omitted mtime equals ctime. Omitted data is
 * null, and the other omitted fields are 0.
 */

import { CborError } from '../../../common/formats/cbor.ts';
import { NO_SESSION, SessionId } from '../../../core/session-id.ts';
import type { AclList } from '../../../core/tree/acl/acl.ts';
import { EncodedZnode } from '../../../core/tree/bulk-loader.ts';
import type { AclWriter, SnapshotNode, SnapshotSink } from './snapshot-format.ts';

const Flag = {
  parent: 1,
  data: 2,
  mzxid: 4,
  pzxid: 8,
  mtime: 16,
  versions: 32,
  owner: 64,
  acl: 128,
} as const;

/** Maximum size of a record without its strings and data. */
const FIXED_BYTES = 1 + 12 + 40 + 12 + 8 + 4;
const TWO_POW_32 = 2 ** 32;

export class NodePacker {
  private readonly acls: Pick<AclWriter, 'indexOf'>;
  private bytes = Buffer.allocUnsafe(64 * 1024);
  private end = 0;
  private parent: string | null = null;

  constructor(acls: Pick<AclWriter, 'indexOf'>) {
    this.acls = acls;
  }

  get length(): number {
    return this.end;
  }

  add(node: SnapshotNode): void {
    const { path, data, czxid, ctime, ephemeralOwner } = node;
    this.reserve(FIXED_BYTES + 3 * path.length + (data?.length ?? 0));
    const slash = path.lastIndexOf('/');
    const parent = path.slice(0, slash);
    const acl = this.acls.indexOf(node.acl);
    const hasVersions = node.version !== 0 || node.cversion !== 0 || node.aversion !== 0;
    const flags =
      (parent === this.parent ? 0 : Flag.parent) |
      (data === null ? 0 : Flag.data) |
      (node.mzxid === czxid ? 0 : Flag.mzxid) |
      (node.pzxid === czxid ? 0 : Flag.pzxid) |
      (node.mtime === ctime ? 0 : Flag.mtime) |
      (hasVersions ? Flag.versions : 0) |
      (ephemeralOwner.isNone ? 0 : Flag.owner) |
      (acl === 0 ? 0 : Flag.acl);
    this.bytes[this.end] = flags;
    this.end += 1;
    if (parent !== this.parent) this.writeText(parent);
    this.parent = parent;
    this.writeText(path.slice(slash + 1));
    if (data !== null) {
      this.writeInt(data.length);
      this.bytes.set(data, this.end);
      this.end += data.length;
    }
    this.writeLong(czxid);
    if (node.mzxid !== czxid) this.writeLong(node.mzxid);
    if (node.pzxid !== czxid) this.writeLong(node.pzxid);
    this.writeLong(ctime);
    if (node.mtime !== ctime) this.writeLong(node.mtime);
    if (hasVersions) {
      this.writeInt(node.version);
      this.writeInt(node.cversion);
      this.writeInt(node.aversion);
    }
    if (!ephemeralOwner.isNone) {
      this.writeInt(ephemeralOwner.hi);
      this.writeInt(ephemeralOwner.lo);
    }
    if (acl !== 0) this.writeInt(acl);
  }

  /** The znodes added since the last call; valid until the next `add`. */
  take(): Uint8Array {
    const packed = this.bytes.subarray(0, this.end);
    this.end = 0;
    this.parent = null;
    return packed;
  }

  private reserve(extraBytes: number): void {
    if (this.end + extraBytes <= this.bytes.length) return;
    const grown = Buffer.allocUnsafe(Math.max(2 * this.bytes.length, this.end + extraBytes));
    grown.set(this.bytes.subarray(0, this.end));
    this.bytes = grown;
  }

  private writeText(text: string): void {
    const length = this.bytes.write(text, this.end + 4, 'utf8');
    this.writeInt(length);
    this.end += length;
  }

  private writeInt(value: number): void {
    this.end = this.bytes.writeInt32BE(value | 0, this.end);
  }

  private writeLong(value: number): void {
    this.writeInt(Math.floor(value / TWO_POW_32));
    this.writeInt(value);
  }
}

/** Throws CborError unless `bytes` contains exactly `count` znodes. */
export function unpackNodes(
  bytes: Buffer,
  count: number,
  acls: readonly AclList[],
  sink: Pick<SnapshotSink, 'addNode' | 'loader'>,
): void {
  const reader = new PackedReader(bytes, acls);
  const { loader } = sink;
  for (let i = 0; i < count; i += 1) {
    const node = reader.next();
    const isLoaded =
      loader?.selectParent(bytes, reader.parentStart, reader.parentEnd) && loader.add(bytes, node);
    if (!isLoaded) sink.addNode(reader.decode());
  }
  reader.expectEnd();
}

class PackedReader {
  parentStart = 0;
  parentEnd = 0;
  private readonly bytes: Buffer;
  private readonly view: DataView;
  private readonly acls: readonly AclList[];
  private readonly node = new EncodedZnode();
  private parentPath: string | null = null;
  private offset = 0;

  constructor(bytes: Buffer, acls: readonly AclList[]) {
    this.bytes = bytes;
    this.view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    this.acls = acls;
  }

  /** The result is valid until the next call. */
  next(): EncodedZnode {
    const { node } = this;
    const flags = this.view.getUint8(this.advance(1));
    if ((flags & Flag.parent) !== 0) {
      this.parentStart = this.skipBytes();
      this.parentEnd = this.offset;
      this.parentPath = null;
    }
    node.nameStart = this.skipBytes();
    node.nameEnd = this.offset;
    const hasData = (flags & Flag.data) !== 0;
    node.dataStart = hasData ? this.skipBytes() : 0;
    node.dataLength = hasData ? this.offset - node.dataStart : -1;
    node.czxid = this.readZxid();
    node.mzxid = (flags & Flag.mzxid) === 0 ? node.czxid : this.readZxid();
    node.pzxid = (flags & Flag.pzxid) === 0 ? node.czxid : this.readZxid();
    node.ctime = this.readLong();
    node.mtime = (flags & Flag.mtime) === 0 ? node.ctime : this.readLong();
    const hasVersions = (flags & Flag.versions) !== 0;
    node.version = hasVersions ? this.readInt() : 0;
    node.cversion = hasVersions ? this.readInt() : 0;
    node.aversion = hasVersions ? this.readInt() : 0;
    const hasOwner = (flags & Flag.owner) !== 0;
    node.ephemeralOwner = hasOwner ? new SessionId(this.readInt(), this.readInt()) : NO_SESSION;
    const acl = this.acls[(flags & Flag.acl) === 0 ? 0 : this.readInt()];
    if (acl === undefined) throw new CborError('a previously defined ACL list');
    node.acl = acl;
    return node;
  }

  /** The current znode as a record that may be kept. */
  decode(): SnapshotNode {
    const { bytes, node } = this;
    const dataOffset = bytes.byteOffset + node.dataStart;
    this.parentPath ??= bytes.toString('utf8', this.parentStart, this.parentEnd);
    return {
      path: `${this.parentPath}/${bytes.toString('utf8', node.nameStart, node.nameEnd)}`,
      data: node.dataLength < 0 ? null : new Uint8Array(bytes.buffer, dataOffset, node.dataLength),
      acl: node.acl,
      czxid: node.czxid,
      mzxid: node.mzxid,
      pzxid: node.pzxid,
      ctime: node.ctime,
      mtime: node.mtime,
      version: node.version,
      cversion: node.cversion,
      aversion: node.aversion,
      ephemeralOwner: node.ephemeralOwner,
    };
  }

  expectEnd(): void {
    if (this.offset !== this.bytes.length) throw new CborError('the end of the znodes');
  }

  private readInt(): number {
    return this.view.getInt32(this.advance(4));
  }

  private readLong(): number {
    const value = this.readInt() * TWO_POW_32 + (this.readInt() >>> 0);
    if (!Number.isSafeInteger(value)) throw new CborError('an exact integer');
    return value;
  }

  private readZxid(): number {
    const value = this.readLong();
    if (value < 0) throw new CborError('a zxid');
    return value;
  }

  /** Skips a length and that many bytes. Returns the offset of the bytes. */
  private skipBytes(): number {
    return this.advance(this.readInt() >>> 0);
  }

  private advance(length: number): number {
    const { offset } = this;
    if (length > this.bytes.length - offset) throw new CborError('a complete znode');
    this.offset = offset + length;
    return offset;
  }
}
