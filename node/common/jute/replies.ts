/**
 * Encodes server replies. Each function appends one frame (length, ReplyHeader, record) to a
 * writer, so that a connection needs one socket write per event-loop iteration. A record follows
 * the header only if `err` is 0. A failed multi has `err` 0 and reports the failure in its results.
 */
import { invariant } from '../../core/invariant.ts';
import { OpCode } from '../../core/request/op-code.ts';
import type { AclList, Id } from '../../core/tree/acl/acl.ts';
import type { Stat } from '../../core/tree/stat.ts';
import type { ChildNames } from '../../core/tree/table/znode.ts';
import type { Data } from '../../core/tree/txn.ts';
import type { TxnResult } from '../../core/tree/txn-result.ts';
import type { Zxid } from '../../core/zxid.ts';
import { writeAclList, writeIds, writeStat, writeStrings } from './records.ts';
import { JuteWriter } from './writer.ts';
import { Xid } from './xids.ts';

/** The state in every watch event that a server sends. */
const SYNC_CONNECTED = 3;

/** Length, xid, zxid and error. */
const HEADER_BYTES = 20;

/** Writes the reply to a failed request, or to one that returns no record, such as delete. */
export function writeHeaderReply(writer: JuteWriter, xid: number, zxid: Zxid, err: number): void {
  finishFrame(writer, beginFrame(writer, xid, zxid, err));
}

/** Writes the reply to create or sync. */
export function writePathReply(writer: JuteWriter, xid: number, zxid: Zxid, path: string): void {
  const start = beginFrame(writer, xid, zxid, 0);
  writer.string(path);
  finishFrame(writer, start);
}

/** Writes the reply to create2, createContainer or createTtl. */
export function writeCreate2Reply(
  writer: JuteWriter,
  xid: number,
  zxid: Zxid,
  path: string,
  stat: Stat,
): void {
  const start = beginFrame(writer, xid, zxid, 0);
  writer.string(path);
  writeStat(writer, stat);
  finishFrame(writer, start);
}

/** Writes the reply to exists, setData or setAcl. */
export function writeStatReply(writer: JuteWriter, xid: number, zxid: Zxid, stat: Stat): void {
  const start = beginFrame(writer, xid, zxid, 0);
  writeStat(writer, stat);
  finishFrame(writer, start);
}

/** Large `data` must never change: see `JuteWriter.sharedRaw`. */
export function writeGetDataReply(
  writer: JuteWriter,
  xid: number,
  zxid: Zxid,
  data: Data,
  stat: Stat,
): void {
  const start = beginFrame(writer, xid, zxid, 0);
  writer.sharedBuffer(data);
  writeStat(writer, stat);
  finishFrame(writer, start);
}

export function writeGetAclReply(
  writer: JuteWriter,
  xid: number,
  zxid: Zxid,
  acl: AclList,
  stat: Stat,
): void {
  const start = beginFrame(writer, xid, zxid, 0);
  writeAclList(writer, acl);
  writeStat(writer, stat);
  finishFrame(writer, start);
}

export function writeGetChildrenReply(
  writer: JuteWriter,
  xid: number,
  zxid: Zxid,
  children: ChildNames,
): void {
  const start = beginFrame(writer, xid, zxid, 0);
  writeNames(writer, children);
  finishFrame(writer, start);
}

export interface ChildPart {
  readonly names: string[];
  /** Requests the next part. Empty after the last. */
  readonly cursor: string;
}

export function writeChildPartReply(
  writer: JuteWriter,
  xid: number,
  zxid: Zxid,
  { names, cursor }: ChildPart,
): void {
  const start = beginFrame(writer, xid, zxid, 0);
  writeStrings(writer, names);
  writer.string(cursor);
  finishFrame(writer, start);
}

export function writeGetChildren2Reply(
  writer: JuteWriter,
  xid: number,
  zxid: Zxid,
  children: ChildNames,
  stat: Stat,
): void {
  const start = beginFrame(writer, xid, zxid, 0);
  writeNames(writer, children);
  writeStat(writer, stat);
  finishFrame(writer, start);
}

/** The header of a read reply whose record of `recordBytes` bytes is written separately. */
export function encodeReplyHeader(xid: number, zxid: Zxid, recordBytes: number): Uint8Array {
  const writer = new JuteWriter(HEADER_BYTES);
  const start = beginFrame(writer, xid, zxid, 0);
  return writer.patchInt(start, writer.length - start - 4 + recordBytes).take();
}

export function writePathsReply(
  writer: JuteWriter,
  xid: number,
  zxid: Zxid,
  paths: readonly string[],
): void {
  const start = beginFrame(writer, xid, zxid, 0);
  writeStrings(writer, paths);
  finishFrame(writer, start);
}

/** Writes the reply to getAllChildrenNumber, or to addWatch (an ErrorResponse with code 0). */
export function writeIntReply(writer: JuteWriter, xid: number, zxid: Zxid, value: number): void {
  const start = beginFrame(writer, xid, zxid, 0);
  writer.int(value);
  finishFrame(writer, start);
}

/** A SASL reply has a body even on an error. Its zxid is 0, as in all authentication replies. */
export function writeSaslReply(
  writer: JuteWriter,
  xid: number,
  err: number,
  token: Uint8Array | null,
): void {
  const start = beginFrame(writer, xid, 0, err);
  writer.buffer(token);
  finishFrame(writer, start);
}

/** The reply holds the scheme and user of each id, never its password. */
export function writeWhoAmIReply(
  writer: JuteWriter,
  xid: number,
  zxid: Zxid,
  users: readonly Id[],
  boardFault?: string,
): void {
  const start = beginFrame(writer, xid, zxid, 0);
  writeIds(writer, users);
  if (boardFault !== undefined) writer.string(boardFault);
  finishFrame(writer, start);
}

/** One result of a multiRead. `Names` is a string list in clients and `ChildNames` in servers. */
export type ReadResult<Names = readonly string[]> =
  | { readonly type: typeof OpCode.getData; readonly data: Data; readonly stat: Stat }
  | { readonly type: typeof OpCode.getChildren; readonly children: Names }
  | { readonly type: typeof OpCode.error; readonly err: number };

export function writeMultiReadReply(
  writer: JuteWriter,
  xid: number,
  zxid: Zxid,
  results: Iterable<ReadResult<ChildNames>>,
): void {
  const start = beginFrame(writer, xid, zxid, 0);
  for (const result of results) writeReadResult(writer, result);
  writeMultiEnd(writer);
  finishFrame(writer, start);
}

export function writeReadResult(writer: JuteWriter, result: ReadResult<ChildNames>): void {
  const err = result.type === OpCode.error ? result.err : 0;
  writer.int(result.type).boolean(false).int(err);
  if (result.type === OpCode.error) writer.int(err);
  else if (result.type === OpCode.getChildren) writeNames(writer, result.children);
  else {
    writer.sharedBuffer(result.data);
    writeStat(writer, result.stat);
  }
}

export function writeMultiEnd(writer: JuteWriter): void {
  writer.int(-1).boolean(true).int(-1);
}

export function writeWatcherEvent(
  writer: JuteWriter,
  zxid: Zxid,
  eventType: number,
  path: string,
): void {
  const start = beginFrame(writer, Xid.notification, zxid, 0);
  writer.int(eventType).int(SYNC_CONNECTED).string(path);
  finishFrame(writer, start);
}

export function writeMultiReply(
  writer: JuteWriter,
  xid: number,
  zxid: Zxid,
  results: readonly TxnResult[],
): void {
  const start = beginFrame(writer, xid, zxid, 0);
  for (const result of results) writeMultiResult(writer, result);
  writeMultiEnd(writer);
  finishFrame(writer, start);
}

/** Writes the reply to a write. Not for createSession, whose reply is a ConnectResponse. */
export function writeTxnReply(
  writer: JuteWriter,
  xid: number,
  zxid: Zxid,
  result: TxnResult,
): void {
  if (result.results !== null) return writeMultiReply(writer, xid, zxid, result.results);
  if (result.err !== 0) return writeHeaderReply(writer, xid, zxid, result.err);
  switch (result.type) {
    case OpCode.create:
      return writePathReply(writer, xid, zxid, requirePath(result));
    case OpCode.create2:
    case OpCode.createContainer:
    case OpCode.createTtl:
      return writeCreate2Reply(writer, xid, zxid, requirePath(result), requireStat(result));
    case OpCode.setData:
    case OpCode.setAcl:
      return writeStatReply(writer, xid, zxid, requireStat(result));
    case OpCode.reconfig:
      return writeGetDataReply(writer, xid, zxid, result.data ?? null, requireStat(result));
    case OpCode.delete:
    case OpCode.closeSession:
      return writeHeaderReply(writer, xid, zxid, 0);
    default:
      invariant(false, 'the transaction has a reply', { type: result.type });
  }
}

/** Writes a MultiHeader (type, done, err) and a record. An error code is written in both. */
function writeMultiResult(writer: JuteWriter, result: TxnResult): void {
  if (result.err !== 0 || result.type === OpCode.error) {
    writer.int(OpCode.error).boolean(false).int(result.err).int(result.err);
    return;
  }
  switch (result.type) {
    case OpCode.create:
      writer.int(OpCode.create).boolean(false).int(0).string(requirePath(result));
      return;
    case OpCode.create2:
    case OpCode.createContainer:
    case OpCode.createTtl:
      writer.int(OpCode.create2).boolean(false).int(0).string(requirePath(result));
      writeStat(writer, requireStat(result));
      return;
    case OpCode.setData:
      writer.int(OpCode.setData).boolean(false).int(0);
      writeStat(writer, requireStat(result));
      return;
    case OpCode.delete:
    case OpCode.check:
      writer.int(result.type).boolean(false).int(0);
      return;
    default:
      invariant(false, 'the transaction is allowed in a multi', { type: result.type });
  }
}

function writeNames(writer: JuteWriter, children: ChildNames): void {
  writer.int(children.numChildren);
  children.writeChildNames(writer);
}

export function beginFrame(writer: JuteWriter, xid: number, zxid: Zxid, err: number): number {
  const start = writer.reserveInt();
  writer.int(xid).long(zxid).int(err);
  return start;
}

export function finishFrame(writer: JuteWriter, start: number): void {
  writer.patchInt(start, writer.length - start - 4);
}

function requirePath(result: TxnResult): string {
  invariant(result.path !== null, 'a create yields its path', { type: result.type });
  return result.path;
}

function requireStat(result: TxnResult): Stat {
  invariant(result.stat !== null, 'the change yields a stat', { type: result.type });
  return result.stat;
}
