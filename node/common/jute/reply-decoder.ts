/**
 * Decodes replies on the client; the counterpart of `replies.ts`. If `err` is 0, the header is
 * followed by the record for the request's op code. Each body decoder reads to the end of the frame
 * and throws JuteError if the record is malformed.
 */
import { OpCode } from '../../core/request/op-code.ts';
import type { AclList, Id } from '../../core/tree/acl/acl.ts';
import type { Stat } from '../../core/tree/stat.ts';
import type { Data } from '../../core/tree/txn.ts';
import { errorResult, successResult, type TxnResult } from '../../core/tree/txn-result.ts';
import type { Zxid } from '../../core/zxid.ts';
import { JuteError } from './errors.ts';
import type { JuteReader } from './reader.ts';
import { readAclList, readIds, readStat, readStrings } from './records.ts';
import type { ChildPart, ReadResult } from './replies.ts';

export interface ReplyHeader {
  /** The xid of the request, or one of `Xid`. */
  readonly xid: number;
  /** The last zxid the server had applied; in an event, the zxid of the change that fired it. */
  readonly zxid: Zxid;
  /** An error code; no record follows unless it is 0. */
  readonly err: number;
}
export interface CreatedNode {
  readonly path: string;
  readonly stat: Stat;
}
export interface NodeData {
  /** A view of the frame. */
  readonly data: Data;
  readonly stat: Stat;
}
export interface NodeAcl {
  readonly acl: AclList;
  readonly stat: Stat;
}
export interface NodeChildren {
  readonly children: readonly string[];
  readonly stat: Stat;
}
export interface WatcherEvent {
  readonly type: number;
  readonly state: number;
  readonly path: string;
}

export function decodeReplyHeader(reader: JuteReader): ReplyHeader {
  return { xid: reader.int(), zxid: reader.long(), err: reader.int() };
}

/** Decodes a reply that has no record, such as an error or the reply to delete. */
export function decodeEmptyReply(reader: JuteReader): void {
  reader.finish('reply');
}

/** Decodes the reply to create or sync. */
export function decodePathReply(reader: JuteReader): string {
  return finish(reader, 'CreateResponse', reader.string());
}

/** Decodes the reply to create2, createContainer or createTtl. */
export function decodeCreate2Reply(reader: JuteReader): CreatedNode {
  const path = reader.string();
  return finish(reader, 'Create2Response', { path, stat: readStat(reader) });
}

/** Decodes the reply to exists, setData or setAcl. */
export function decodeStatReply(reader: JuteReader): Stat {
  return finish(reader, 'reply with a Stat', readStat(reader));
}

export function decodeGetDataReply(reader: JuteReader): NodeData {
  const data = reader.bufferOrNull();
  return finish(reader, 'GetDataResponse', { data, stat: readStat(reader) });
}

export function decodeGetAclReply(reader: JuteReader): NodeAcl {
  const acl = readAclList(reader) ?? [];
  return finish(reader, 'GetACLResponse', { acl, stat: readStat(reader) });
}

export function decodeGetChildrenReply(reader: JuteReader): string[] {
  return finish(reader, 'GetChildrenResponse', readStrings(reader));
}

/** A server that does not know parts sends the whole list, and no cursor. */
export function decodeChildPartReply(reader: JuteReader): ChildPart {
  const names = readStrings(reader);
  const cursor = reader.remaining > 0 ? reader.string() : '';
  return finish(reader, 'GetChildrenResponse', { names, cursor });
}

export function decodeGetChildren2Reply(reader: JuteReader): NodeChildren {
  const children = readStrings(reader);
  return finish(reader, 'GetChildren2Response', { children, stat: readStat(reader) });
}

export function decodePathsReply(reader: JuteReader): string[] {
  return finish(reader, 'GetEphemeralsResponse', readStrings(reader));
}

/** Decodes the reply to getAllChildrenNumber, or to addWatch (an ErrorResponse with code 0). */
export function decodeIntReply(reader: JuteReader): number {
  return finish(reader, 'reply with a number', reader.int());
}

export function decodeWhoAmIReply(reader: JuteReader): Id[] {
  return finish(reader, 'WhoAmIResponse', readIds(reader));
}

export function decodeBoardFaultReply(reader: JuteReader): string | undefined {
  readIds(reader);
  return finish(reader, 'WhoAmIResponse', reader.remaining > 0 ? reader.string() : undefined);
}

export function decodeWatcherEvent(reader: JuteReader): WatcherEvent {
  const type = reader.int();
  const state = reader.int();
  const path = reader.string();
  reader.finish('WatcherEvent');
  return { type, state, path };
}

/** One result for each operation. createContainer and createTtl are reported as create2. */
export function decodeMultiReply(reader: JuteReader): TxnResult[] {
  return finish(reader, 'multi response', readResults(reader, readMultiResult));
}

export function decodeMultiReadReply(reader: JuteReader): ReadResult[] {
  return finish(reader, 'multiRead response', readResults(reader, readMultiReadResult));
}

/** Returns `value`, or throws if bytes are left after the record. */
function finish<T>(reader: JuteReader, record: string, value: T): T {
  reader.finish(record);
  return value;
}

function readResults<T>(reader: JuteReader, read: (type: number, reader: JuteReader) => T): T[] {
  const results: T[] = [];
  for (;;) {
    const type = reader.int();
    const isDone = reader.boolean();
    reader.int();
    if (isDone) return results;
    results.push(read(type, reader));
  }
}

function readMultiReadResult(type: number, reader: JuteReader): ReadResult {
  switch (type) {
    case OpCode.getData:
      return { type, data: reader.bufferOrNull(), stat: readStat(reader) };
    case OpCode.getChildren:
      return { type, children: readStrings(reader) };
    case OpCode.error:
      return { type, err: reader.int() };
    default:
      throw new JuteError(`result type ${type} is not allowed in a multiRead`);
  }
}

function readMultiResult(type: number, reader: JuteReader): TxnResult {
  switch (type) {
    case OpCode.create:
      return successResult(type, reader.string(), null);
    case OpCode.create2:
      return successResult(type, reader.string(), readStat(reader));
    case OpCode.setData:
      return successResult(type, null, readStat(reader));
    case OpCode.delete:
    case OpCode.check:
      return successResult(type, null, null);
    case OpCode.error:
      return errorResult(reader.int());
    default:
      throw new JuteError(`result type ${type} is not allowed in a multi`);
  }
}
