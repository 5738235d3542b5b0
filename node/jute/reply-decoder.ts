/**
 * Decodes replies on the client; the counterpart of `replies.ts`. If `err` is 0, the header is
 * followed by the record for the request's op code. Each body decoder reads to the end of the frame
 * and throws JuteError if the record is malformed.
 */
import { OpCode } from '../core/request/op-code.ts';
import type { AclList, Id } from '../core/tree/acl/acl.ts';
import type { Stat } from '../core/tree/stat.ts';
import type { Data } from '../core/tree/txn.ts';
import { done, failed, type TxnResult } from '../core/tree/txn-result.ts';
import type { Zxid } from '../core/zxid.ts';
import { JuteError } from './errors.ts';
import type { JuteReader } from './reader.ts';
import { readAclList, readIds, readStat, readStrings } from './records.ts';
import type { ReadResult } from './replies.ts';

export interface ReplyHeader {
  /** The xid of the request, or one of `Xid`. */
  readonly xid: number;
  /** The last zxid the server had applied; in an event, the zxid of the change that fired it. */
  readonly zxid: Zxid;
  /** An error code; no record follows unless it is 0. */
  readonly err: number;
}
export interface Created {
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

/** Reads the header and leaves the reader at the record. */
export function decodeReplyHeader(reader: JuteReader): ReplyHeader {
  const xid = reader.int();
  const zxid = reader.long();
  const err = reader.int();
  return { xid, zxid, err };
}

/** A reply that is only a header: delete, ping, auth, setWatches, closeSession, any error. */
export function decodeEmptyReply(reader: JuteReader): void {
  reader.finish('reply');
}

/** create, sync. */
export function decodePathReply(reader: JuteReader): string {
  const path = reader.string();
  reader.finish('CreateResponse');
  return path;
}

/** create2, createContainer, createTtl. */
export function decodeCreate2Reply(reader: JuteReader): Created {
  const path = reader.string();
  const stat = readStat(reader);
  reader.finish('Create2Response');
  return { path, stat };
}

/** exists, setData, setAcl. */
export function decodeStatReply(reader: JuteReader): Stat {
  const stat = readStat(reader);
  reader.finish('reply with a Stat');
  return stat;
}

export function decodeGetDataReply(reader: JuteReader): NodeData {
  const data = reader.bufferOrNull();
  const stat = readStat(reader);
  reader.finish('GetDataResponse');
  return { data, stat };
}

export function decodeGetAclReply(reader: JuteReader): NodeAcl {
  const acl = readAclList(reader) ?? [];
  const stat = readStat(reader);
  reader.finish('GetACLResponse');
  return { acl, stat };
}

export function decodeGetChildrenReply(reader: JuteReader): string[] {
  const children = readStrings(reader);
  reader.finish('GetChildrenResponse');
  return children;
}

export function decodeGetChildren2Reply(reader: JuteReader): NodeChildren {
  const children = readStrings(reader);
  const stat = readStat(reader);
  reader.finish('GetChildren2Response');
  return { children, stat };
}

/** getEphemerals. */
export function decodePathsReply(reader: JuteReader): string[] {
  const paths = readStrings(reader);
  reader.finish('GetEphemeralsResponse');
  return paths;
}

/** getAllChildrenNumber; addWatch, whose record is an ErrorResponse of 0. */
export function decodeIntReply(reader: JuteReader): number {
  const value = reader.int();
  reader.finish('reply with a number');
  return value;
}

export function decodeWhoAmIReply(reader: JuteReader): Id[] {
  const users = readIds(reader);
  reader.finish('WhoAmIResponse');
  return users;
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
  const results: TxnResult[] = [];
  for (;;) {
    const type = reader.int();
    const isDone = reader.boolean();
    reader.int();
    if (isDone) break;
    results.push(readMultiResult(type, reader));
  }
  reader.finish('multi response');
  return results;
}

/** One result for each operation, errors included. */
export function decodeMultiReadReply(reader: JuteReader): ReadResult[] {
  const results: ReadResult[] = [];
  for (;;) {
    const type = reader.int();
    const isDone = reader.boolean();
    reader.int();
    if (isDone) break;
    results.push(readMultiReadResult(type, reader));
  }
  reader.finish('multiRead response');
  return results;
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
      return done(type, reader.string(), null);
    case OpCode.create2:
      return done(type, reader.string(), readStat(reader));
    case OpCode.setData:
      return done(type, null, readStat(reader));
    case OpCode.delete:
    case OpCode.check:
      return done(type, null, null);
    case OpCode.error:
      return failed(reader.int());
    default:
      throw new JuteError(`result type ${type} is not allowed in a multi`);
  }
}
