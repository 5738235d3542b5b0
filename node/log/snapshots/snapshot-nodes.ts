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
import { NO_SESSION, SessionId } from '../../core/session-id.ts';
import type { AclList } from '../../core/tree/acl/acl.ts';
import { CborError } from '../../formats/cbor.ts';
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
const SLASH = 0x2f;

export class NodePacker {
  private readonly acls: AclWriter;
  private bytes = Buffer.allocUnsafe(64 * 1024);
  private end = 0;
  private parent: string | null = null;

  constructor(acls: AclWriter) {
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
  sink: Pick<SnapshotSink, 'addNode'>,
): void {
  const reader = new PackedReader(bytes);
  for (let i = 0; i < count; i += 1) {
    const flags = reader.readByte();
    if ((flags & Flag.parent) !== 0) reader.readParent();
    const path = reader.readPath();
    const data = (flags & Flag.data) === 0 ? null : reader.readData();
    const czxid = reader.readZxid();
    const mzxid = (flags & Flag.mzxid) === 0 ? czxid : reader.readZxid();
    const pzxid = (flags & Flag.pzxid) === 0 ? czxid : reader.readZxid();
    const ctime = reader.readLong();
    const mtime = (flags & Flag.mtime) === 0 ? ctime : reader.readLong();
    const hasVersions = (flags & Flag.versions) !== 0;
    const version = hasVersions ? reader.readInt() : 0;
    const cversion = hasVersions ? reader.readInt() : 0;
    const aversion = hasVersions ? reader.readInt() : 0;
    const hasOwner = (flags & Flag.owner) !== 0;
    const ephemeralOwner = hasOwner
      ? new SessionId(reader.readInt(), reader.readInt())
      : NO_SESSION;
    const acl = acls[(flags & Flag.acl) === 0 ? 0 : reader.readInt()];
    if (acl === undefined) throw new CborError('a previously defined ACL list');
    sink.addNode({
      path,
      data,
      acl,
      czxid,
      mzxid,
      pzxid,
      ctime,
      mtime,
      version,
      cversion,
      aversion,
      ephemeralOwner,
    });
  }
  reader.expectEnd();
}

class PackedReader {
  private readonly bytes: Buffer;
  /** Cached, because accessing `bytes.buffer` costs as much as reading a znode. */
  private readonly buffer: ArrayBufferLike;
  private offset = 0;
  /** Holds the parent path, a slash and the name, so that only one string is decoded. */
  private path = Buffer.from('/');
  private parentEnd = 1;
  /** Bitwise OR of all bytes of the parent path; `bits` adds the name. Below 0x80 means ASCII. */
  private parentBits = 0;
  private bits = 0;

  constructor(bytes: Buffer) {
    this.bytes = bytes;
    this.buffer = bytes.buffer;
  }

  readByte(): number {
    return this.bytes[this.advance(1)] ?? 0;
  }

  readInt(): number {
    const offset = this.advance(4);
    const { bytes } = this;
    return (
      ((bytes[offset] ?? 0) << 24) |
      ((bytes[offset + 1] ?? 0) << 16) |
      ((bytes[offset + 2] ?? 0) << 8) |
      (bytes[offset + 3] ?? 0)
    );
  }

  readLong(): number {
    const value = this.readInt() * TWO_POW_32 + (this.readInt() >>> 0);
    if (!Number.isSafeInteger(value)) throw new CborError('an exact integer');
    return value;
  }

  readZxid(): number {
    const value = this.readLong();
    if (value < 0) throw new CborError('a zxid');
    return value;
  }

  /** Reads the parent path for this znode and the following ones. */
  readParent(): void {
    this.bits = 0;
    const end = this.copyText(0);
    this.path[end] = SLASH;
    this.parentEnd = end + 1;
    this.parentBits = this.bits;
  }

  /** Reads a name and returns the full path. */
  readPath(): string {
    this.bits = this.parentBits;
    const end = this.copyText(this.parentEnd);
    return this.path.toString(this.bits < 0x80 ? 'latin1' : 'utf8', 0, end);
  }

  readData(): Uint8Array {
    const length = this.readInt() >>> 0;
    const offset = this.advance(length);
    return new Uint8Array(this.buffer, this.bytes.byteOffset + offset, length);
  }

  expectEnd(): void {
    if (this.offset !== this.bytes.length) throw new CborError('the end of the znodes');
  }

  /** Copies a string into `path`, leaving space for a slash. Returns its end offset. */
  private copyText(to: number): number {
    const length = this.readInt() >>> 0;
    const from = this.advance(length);
    const { bytes } = this;
    if (to + length >= this.path.length) {
      this.path = Buffer.concat([this.path], 2 * (to + length + 1));
    }
    const { path } = this;
    for (let i = 0; i < length; i += 1) {
      const byte = bytes[from + i] ?? 0;
      path[to + i] = byte;
      this.bits |= byte;
    }
    return to + length;
  }

  private advance(length: number): number {
    const { offset } = this;
    if (length > this.bytes.length - offset) throw new CborError('a complete znode');
    this.offset = offset + length;
    return offset;
  }
}
