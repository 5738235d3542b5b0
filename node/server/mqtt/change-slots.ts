/**
 * Stores changes by sequence number, in typed arrays. As objects, a change, its Stat, their boxed
 * numbers and the view of its data take about 500 bytes, and every full collection visits them.
 */
import { invariant } from '../../core/invariant.ts';
import { NO_SESSION, SessionId } from '../../core/session-id.ts';
import type { Stat } from '../../core/tree/stat.ts';
import type { Zxid } from '../../core/zxid.ts';
import type { CommittedChange } from './committed-change.ts';

/** Pages come and go with their changes, so that a few large changes leave no unused slots. */
const PAGE_SLOTS = 128;
const SLOT_BYTES = 109;
/** Offsets within a slot: 64-bit floats, then 32-bit integers and pairs of them, then bytes. */
const At = {
  zxid: 0,
  timeMs: 8,
  czxid: 16,
  mzxid: 24,
  pzxid: 32,
  ctime: 40,
  mtime: 48,
  session: 56,
  ephemeralOwner: 64,
  index: 72,
  version: 76,
  cversion: 80,
  aversion: 84,
  dataLength: 88,
  numChildren: 92,
  viewOffset: 96,
  viewLength: 100,
  kind: 104,
  hasStat: 105,
  isPrivate: 106,
  isOwnEphemeral: 107,
  changesVisibility: 108,
} as const;
const KINDS = ['created', 'changed', 'deleted', 'acl'] as const;

interface Page {
  readonly fields: DataView;
  readonly paths: string[];
  readonly buffers: (ArrayBufferLike | undefined)[];
}

export class ChangeSlots {
  private readonly pages: Page[] = [];
  private firstPage = 0;

  /** Appends or replaces a change. Its data is not copied. */
  set(seq: number, change: CommittedChange): void {
    if (seq === (this.firstPage + this.pages.length) * PAGE_SLOTS) this.pages.push(createPage());
    const { fields, paths, buffers } = this.pageOf(seq);
    const { data, stat } = change;
    const slot = seq % PAGE_SLOTS;
    const start = slot * SLOT_BYTES;
    paths[slot] = change.path;
    buffers[slot] = data?.buffer;
    fields.setFloat64(start + At.zxid, change.zxid);
    fields.setFloat64(start + At.timeMs, change.timeMs);
    writeSession(fields, start + At.session, change.session);
    fields.setInt32(start + At.index, change.index);
    fields.setInt32(start + At.viewOffset, data?.byteOffset ?? 0);
    fields.setInt32(start + At.viewLength, data?.length ?? 0);
    fields.setUint8(start + At.kind, KINDS.indexOf(change.kind));
    fields.setUint8(start + At.hasStat, stat === null ? 0 : 1);
    fields.setUint8(start + At.isPrivate, change.isPrivate ? 1 : 0);
    fields.setUint8(start + At.isOwnEphemeral, change.isOwnEphemeral ? 1 : 0);
    fields.setUint8(start + At.changesVisibility, change.changesVisibility ? 1 : 0);
    if (stat !== null) writeStat(fields, start, stat);
  }

  /** Builds a new object each time. */
  get(seq: number): CommittedChange {
    const { fields, paths, buffers } = this.pageOf(seq);
    const slot = seq % PAGE_SLOTS;
    const start = slot * SLOT_BYTES;
    const buffer = buffers[slot];
    const offset = fields.getInt32(start + At.viewOffset);
    const length = fields.getInt32(start + At.viewLength);
    return {
      zxid: fields.getFloat64(start + At.zxid),
      index: fields.getInt32(start + At.index),
      kind: this.kindAt(seq),
      path: paths[slot] ?? '',
      data: buffer === undefined ? null : new Uint8Array(buffer, offset, length),
      stat: fields.getUint8(start + At.hasStat) === 1 ? readStat(fields, start) : null,
      timeMs: fields.getFloat64(start + At.timeMs),
      session: readSession(fields, start + At.session),
      isPrivate: fields.getUint8(start + At.isPrivate) === 1,
      isOwnEphemeral: fields.getUint8(start + At.isOwnEphemeral) === 1,
      changesVisibility: fields.getUint8(start + At.changesVisibility) === 1,
    };
  }

  zxidAt(seq: number): Zxid {
    return this.pageOf(seq).fields.getFloat64(startOf(seq) + At.zxid);
  }

  positionAt(seq: number): Pick<CommittedChange, 'zxid' | 'index'> {
    const index = this.pageOf(seq).fields.getInt32(startOf(seq) + At.index);
    return { zxid: this.zxidAt(seq), index };
  }

  kindAt(seq: number): CommittedChange['kind'] {
    return KINDS[this.pageOf(seq).fields.getUint8(startOf(seq) + At.kind)] ?? 'changed';
  }

  /** `seq` must be the oldest change. */
  release(seq: number): void {
    const { paths, buffers } = this.pageOf(seq);
    const slot = seq % PAGE_SLOTS;
    paths[slot] = '';
    buffers[slot] = undefined;
    if (slot < PAGE_SLOTS - 1) return;
    this.pages.shift();
    this.firstPage += 1;
  }

  private pageOf(seq: number): Page {
    const page = this.pages[Math.floor(seq / PAGE_SLOTS) - this.firstPage];
    invariant(page !== undefined, 'a change in the replay buffer has a page');
    return page;
  }
}

function createPage(): Page {
  const fields = new DataView(new ArrayBuffer(PAGE_SLOTS * SLOT_BYTES));
  return { fields, paths: new Array(PAGE_SLOTS), buffers: new Array(PAGE_SLOTS) };
}

function startOf(seq: number): number {
  return (seq % PAGE_SLOTS) * SLOT_BYTES;
}

function writeStat(fields: DataView, start: number, stat: Stat): void {
  fields.setFloat64(start + At.czxid, stat.czxid);
  fields.setFloat64(start + At.mzxid, stat.mzxid);
  fields.setFloat64(start + At.ctime, stat.ctime);
  fields.setFloat64(start + At.mtime, stat.mtime);
  fields.setInt32(start + At.version, stat.version);
  fields.setInt32(start + At.cversion, stat.cversion);
  fields.setInt32(start + At.aversion, stat.aversion);
  writeSession(fields, start + At.ephemeralOwner, stat.ephemeralOwner);
  fields.setInt32(start + At.dataLength, stat.dataLength);
  fields.setInt32(start + At.numChildren, stat.numChildren);
  fields.setFloat64(start + At.pzxid, stat.pzxid);
}

function readStat(fields: DataView, start: number): Stat {
  return {
    czxid: fields.getFloat64(start + At.czxid),
    mzxid: fields.getFloat64(start + At.mzxid),
    ctime: fields.getFloat64(start + At.ctime),
    mtime: fields.getFloat64(start + At.mtime),
    version: fields.getInt32(start + At.version),
    cversion: fields.getInt32(start + At.cversion),
    aversion: fields.getInt32(start + At.aversion),
    ephemeralOwner: readSession(fields, start + At.ephemeralOwner),
    dataLength: fields.getInt32(start + At.dataLength),
    numChildren: fields.getInt32(start + At.numChildren),
    pzxid: fields.getFloat64(start + At.pzxid),
  };
}

function writeSession(fields: DataView, at: number, { hi, lo }: SessionId): void {
  fields.setInt32(at, hi);
  fields.setInt32(at + 4, lo);
}

function readSession(fields: DataView, at: number): SessionId {
  const hi = fields.getInt32(at);
  const lo = fields.getInt32(at + 4);
  return hi === 0 && lo === 0 ? NO_SESSION : new SessionId(hi, lo);
}
