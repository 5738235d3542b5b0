/**
 * The recent changes to the tree, each with its previous value. This is on the hot path of every
 * write, so slots are reused and old data is copied into a single ring buffer. New values are not
 * stored: they are read from the next change to the same znode, or from the tree. The log must
 * therefore never skip a change.
 */
import { NO_SESSION, SessionId } from '../../../../core/session-id.ts';
import { aclBytes } from '../../../../core/tree/acl/access.ts';
import { type AclList, OPEN_ACL_UNSAFE } from '../../../../core/tree/acl/acl.ts';
import type { Znode } from '../../../../core/tree/table/znode.ts';
import type { Data, TxnHeader } from '../../../../core/tree/txn.ts';
import type { Zxid } from '../../../../core/zxid.ts';
import type { ChangeRecorder } from '../../../../storage/replica/replica.ts';
import type { ChangeKind } from '../api-types.ts';
import { WEB_UI_LIMITS } from '../limits.ts';

/** Valid until the next transaction, which may reuse its slot. */
export type RecordedChange = Readonly<Slot>;

class Slot {
  serial = 0;
  kind: ChangeKind = 'created';
  path = '';
  zxid: Zxid = 0;
  timeMs = 0;
  /** Numbers, because the garbage collector would have to copy an object for every change. */
  sessionHi = 0;
  sessionLo = 0;
  owner: SessionId = NO_SESSION;
  /** The ACL that this change replaced or deleted; null for other kinds. */
  oldAcl: AclList | null = null;
  dataOffset = 0;
  /** -1 if the old data was null or the change did not affect the data. */
  dataLength = -1;
  bytes = 0;

  get session(): SessionId {
    return new SessionId(this.sessionHi, this.sessionLo);
  }
}

export class ChangeLog implements ChangeRecorder {
  /** The serial number of the next change. */
  end = 0;
  private start = 0;
  private readonly countMax: number;
  private readonly bytesMax: number;
  private readonly slots: Slot[] = [];
  private bytes = 0;
  private ring = new Uint8Array(0);
  private ringOffset = 0;
  /** Cache: remeasuring a long ACL for each of many deleted znodes would block the event loop. */
  private aclSizeCache = { acl: OPEN_ACL_UNSAFE, bytes: aclBytes(OPEN_ACL_UNSAFE) };

  constructor(
    countMax: number = WEB_UI_LIMITS.changesMax,
    bytesMax: number = WEB_UI_LIMITS.changesBytesMax,
  ) {
    this.countMax = countMax;
    this.bytesMax = bytesMax;
  }

  record(kind: ChangeKind, node: Znode, header: TxnHeader): void {
    const { path } = node;
    const data = kind === 'data' || kind === 'deleted' ? node.dataView : null;
    const oldAcl = kind === 'acl' || kind === 'deleted' ? node.acl : null;
    const bytes = this.sizeOf(path, data?.length ?? 0, oldAcl);
    if (bytes > this.bytesMax) return this.clear();
    while (this.end - this.start === this.countMax || this.bytes + bytes > this.bytesMax) {
      this.evictOldest();
    }
    const slot = this.slotOf(this.end);
    slot.serial = this.end;
    slot.kind = kind;
    slot.path = path;
    slot.zxid = header.zxid;
    slot.timeMs = header.timeMs;
    slot.sessionHi = header.session.hi;
    slot.sessionLo = header.session.lo;
    slot.owner = node.ephemeralOwner;
    slot.oldAcl = oldAcl;
    slot.dataOffset = this.ringOffset;
    slot.dataLength = data?.length ?? -1;
    slot.bytes = bytes;
    if (data !== null && data.length > 0) this.storeData(data);
    this.bytes += bytes;
    this.end += 1;
  }

  get hasEvicted(): boolean {
    return this.start > 0;
  }

  /** The memory that a change uses, including its old data and old ACL. */
  sizeOf(path: string, dataLength: number, oldAcl: AclList | null): number {
    return 2 * path.length + dataLength + this.cachedAclBytes(oldAcl);
  }

  canHold(count: number, bytes: number): boolean {
    return count <= this.countMax && bytes <= this.bytesMax;
  }

  clear(): void {
    while (this.start < this.end) this.evictOldest();
  }

  /** Yields changes from the newest back to serial number `since`. */
  *newestFirst(since = 0): Generator<RecordedChange> {
    const oldest = Math.max(since, this.start);
    for (let serial = this.end - 1; serial >= oldest; serial -= 1) yield this.slotOf(serial);
  }

  /** A copy of the data that a change replaced or deleted. */
  oldData({ dataOffset, dataLength }: RecordedChange): Data {
    if (dataLength < 0) return null;
    const head = this.ring.subarray(dataOffset, dataOffset + dataLength);
    return Buffer.concat([head, this.ring.subarray(0, dataLength - head.length)]);
  }

  private storeData(data: Uint8Array): void {
    if (this.ring.length === 0) this.ring = new Uint8Array(this.bytesMax);
    const bytesToEnd = this.bytesMax - this.ringOffset;
    if (data.length <= bytesToEnd) this.ring.set(data, this.ringOffset);
    else {
      this.ring.set(data.subarray(0, bytesToEnd), this.ringOffset);
      this.ring.set(data.subarray(bytesToEnd));
    }
    this.ringOffset = (this.ringOffset + data.length) % this.bytesMax;
  }

  private evictOldest(): void {
    const slot = this.slotOf(this.start);
    this.bytes -= slot.bytes;
    slot.path = '';
    slot.oldAcl = null;
    this.start += 1;
  }

  private slotOf(serial: number): Slot {
    const index = serial % this.countMax;
    this.slots[index] ??= new Slot();
    return this.slots[index];
  }

  private cachedAclBytes(acl: AclList | null): number {
    if (acl === null) return 0;
    if (acl !== this.aclSizeCache.acl) this.aclSizeCache = { acl, bytes: aclBytes(acl) };
    return this.aclSizeCache.bytes;
  }
}
