/**
 * Encodes and decodes requests: a header (xid, op code) followed by a record. A table maps each
 * supported op code to its decoder. Client input is parsed as in ZooKeeper: trailing bytes are
 * ignored, and any nonzero byte is true.
 */
import { assertNever } from '../../core/invariant.ts';
import { OpCode } from '../../core/request/op-code.ts';
import type {
  CheckRequest,
  CreateRequest,
  DeleteRequest,
  MultiOp,
  MultiReadOp,
  ReconfigRequest,
  Request,
  SetDataRequest,
  SetWatchesRequest,
  WatchKindRequest,
} from '../../core/request/requests.ts';
import { JuteError, UnknownOpCodeError } from './errors.ts';
import type { JuteReader } from './reader.ts';
import { readAclList, readStrings, writeAclList, writeStrings } from './records.ts';
import type { JuteWriter } from './writer.ts';

export interface RequestHeader {
  /** The client's request sequence number, or one of `Xid`. */
  readonly xid: number;
  /** An op code, possibly unknown. */
  readonly type: number;
}

export function decodeRequestHeader(reader: JuteReader): RequestHeader {
  return { xid: reader.int(), type: reader.int() };
}

/** "part". It precedes the cursor of a `getChildren`. */
const PART_MARKER = 0x70617274;
/** "mybd". It follows a `whoAmI`. */
const BOARD_MARKER = 0x6d796264;
/** "same". After a write's last field, it precedes an operation's index and its `ExpectedStat`. */
const EXPECTED_MARKER = 0x73616d65;
const EXPECTED_BYTES = 24;

type Decode<T> = (reader: JuteReader) => T;

const CREATE_AND_DELETE: readonly (readonly [number, Decode<CreateRequest | DeleteRequest>])[] = [
  [OpCode.create, (reader) => readCreate(OpCode.create, reader)],
  [OpCode.create2, (reader) => readCreate(OpCode.create2, reader)],
  [OpCode.createContainer, (reader) => readCreate(OpCode.createContainer, reader)],
  [OpCode.createTtl, (reader) => readCreate(OpCode.createTtl, reader)],
  [OpCode.delete, readDelete],
];

/** The operations allowed in a multi. They use the same records as standalone requests. */
const MULTI_OPS = new Map<number, Decode<MultiOp>>([
  ...CREATE_AND_DELETE,
  [OpCode.setData, (reader) => readSetData(reader, readPath)],
  [OpCode.check, readCheck],
]);

const MULTI_READ_OPS = new Map<number, Decode<MultiReadOp>>([
  [OpCode.getData, (reader) => readPathWatch(OpCode.getData, reader)],
  [OpCode.getChildren, (reader) => readPathWatch(OpCode.getChildren, reader)],
]);

const REQUESTS = new Map<number, Decode<Request>>([
  ...CREATE_AND_DELETE,
  [OpCode.setData, (reader) => readSetData(reader, readPathOrEmpty)],
  [OpCode.setAcl, readSetAcl],
  [OpCode.multi, readMulti],
  [OpCode.createSession, (reader) => ({ type: OpCode.createSession, timeoutMs: reader.int() })],
  [OpCode.closeSession, () => ({ type: OpCode.closeSession })],
  [OpCode.reconfig, readReconfig],
  [OpCode.exists, (reader) => readPathWatch(OpCode.exists, reader)],
  [OpCode.getData, (reader) => readPathWatch(OpCode.getData, reader)],
  [OpCode.getChildren, readGetChildren],
  [OpCode.getChildren2, (reader) => readPathWatch(OpCode.getChildren2, reader)],
  [OpCode.getAcl, (reader) => ({ type: OpCode.getAcl, path: readPath(reader) })],
  [OpCode.setWatches, (reader) => readSetWatches(OpCode.setWatches, reader)],
  [OpCode.setWatches2, (reader) => readSetWatches(OpCode.setWatches2, reader)],
  [OpCode.addWatch, readAddWatch],
  [OpCode.removeWatches, (reader) => readWatchKind(OpCode.removeWatches, reader)],
  [OpCode.checkWatches, (reader) => readWatchKind(OpCode.checkWatches, reader)],
  [OpCode.getEphemerals, (reader) => ({ type: OpCode.getEphemerals, prefix: reader.string() })],
  [OpCode.getAllChildrenNumber, readGetAllChildrenNumber],
  [OpCode.whoAmI, readWhoAmI],
  [OpCode.multiRead, readMultiRead],
  [OpCode.sync, (reader) => ({ type: OpCode.sync, path: readPath(reader) })],
  [OpCode.ping, () => ({ type: OpCode.ping })],
  [OpCode.auth, readAuth],
]);

/**
 * Decodes the record after the header and ignores trailing bytes. `data` and `auth` are views of
 * the frame. Throws UnknownOpCodeError for an unsupported op code and JuteError for a malformed
 * body. It also decodes requests forwarded by peers; use `isClientOpCode` to check client requests.
 */
export function decodeRequest(opCode: number, reader: JuteReader): Request {
  const decode = REQUESTS.get(opCode);
  if (decode === undefined) throw new UnknownOpCodeError(opCode);
  const request = decode(reader);
  while (reader.remaining >= EXPECTED_BYTES && reader.int() === EXPECTED_MARKER) {
    const op = operationsOf(request)[reader.int()];
    const expected = { czxid: reader.long(), version: reader.int(), aversion: reader.int() };
    if (op !== undefined) Object.assign(op, { expected });
  }
  return request;
}

/** Excludes createSession, which from a client would create a session without an owner. */
export function isClientOpCode(opCode: number): boolean {
  return opCode !== OpCode.createSession && REQUESTS.has(opCode);
}

/**
 * Appends the header and record as one length-prefixed frame. An `ExpectedStat` is left out if it
 * would exceed `bytesMax`, so that the largest values can still be written.
 */
export function encodeRequestFrame(
  writer: JuteWriter,
  xid: number,
  request: Request,
  bytesMax = Number.POSITIVE_INFINITY,
): void {
  const start = writer.reserveInt();
  writer.int(xid).int(request.type);
  encodeRequest(writer, request);
  if (request.type === OpCode.multi || 'expected' in request)
    writeExpected(writer, request, start + 4 + bytesMax);
  writer.patchInt(start, writer.length - start - 4);
}

/** Appends only the record, as it appears after a request header or in a REQUEST packet. */
export function encodeRequest(writer: JuteWriter, request: Request): void {
  switch (request.type) {
    case OpCode.create:
    case OpCode.create2:
    case OpCode.createContainer:
    case OpCode.createTtl:
    case OpCode.delete:
    case OpCode.setData:
      writeOp(writer, request);
      return;
    case OpCode.setAcl:
      writer.string(request.path);
      writeAclList(writer, request.acl);
      writer.int(request.version);
      return;
    case OpCode.multi:
      for (const op of request.ops) {
        writer.int(op.type).boolean(false).int(-1);
        writeOp(writer, op);
      }
      writer.int(-1).boolean(true).int(-1);
      return;
    case OpCode.createSession:
      writer.int(request.timeoutMs);
      return;
    case OpCode.exists:
    case OpCode.getData:
    case OpCode.getChildren:
    case OpCode.getChildren2:
      writer.string(request.path).boolean(request.watch);
      if (request.cursor !== undefined) writer.int(PART_MARKER).string(request.cursor);
      return;
    case OpCode.getAcl:
    case OpCode.getAllChildrenNumber:
    case OpCode.sync:
      writer.string(request.path);
      return;
    case OpCode.setWatches:
    case OpCode.setWatches2:
      writeSetWatches(writer, request);
      return;
    case OpCode.addWatch:
      writer.string(request.path).int(request.mode);
      return;
    case OpCode.removeWatches:
    case OpCode.checkWatches:
      writer.string(request.path).int(request.watcherType);
      return;
    case OpCode.getEphemerals:
      writer.string(request.prefix);
      return;
    case OpCode.multiRead:
      writeMultiRead(writer, request.ops);
      return;
    case OpCode.reconfig:
      writeReconfig(writer, request);
      return;
    case OpCode.auth:
      writer.int(0).string(request.scheme).buffer(request.auth);
      return;
    case OpCode.whoAmI:
      if (request.asksBoard) writer.int(BOARD_MARKER);
      return;
    case OpCode.closeSession:
    case OpCode.ping:
      return;
    default:
      assertNever(request, 'request');
  }
}

function operationsOf(request: Request): readonly (Request | MultiOp)[] {
  return request.type === OpCode.multi ? request.ops : [request];
}

function writeExpected(writer: JuteWriter, request: Request, lengthMax: number): void {
  for (const [index, op] of operationsOf(request).entries()) {
    if (!('expected' in op) || !op.expected || writer.length + EXPECTED_BYTES > lengthMax) continue;
    const { czxid, version, aversion } = op.expected;
    writer.int(EXPECTED_MARKER).int(index).long(czxid).int(version).int(aversion);
  }
}

function writeMultiRead(writer: JuteWriter, ops: readonly MultiReadOp[]): void {
  for (const { type, path, watch } of ops) {
    writer.int(type).boolean(false).int(-1).string(path).boolean(watch);
  }
  writer.int(-1).boolean(true).int(-1);
}

function writeReconfig(writer: JuteWriter, request: ReconfigRequest): void {
  writer.string(request.joiningServers).string(request.leavingServers);
  writer.string(request.newMembers).long(request.configVersion);
}

function writeSetWatches(writer: JuteWriter, request: SetWatchesRequest): void {
  writer.long(request.relativeZxid);
  writeStrings(writer, request.dataWatches);
  writeStrings(writer, request.existWatches);
  writeStrings(writer, request.childWatches);
  if (request.type === OpCode.setWatches) return;
  writeStrings(writer, request.persistentWatches);
  writeStrings(writer, request.recursiveWatches);
}

function writeOp(writer: JuteWriter, op: MultiOp): void {
  switch (op.type) {
    case OpCode.create:
    case OpCode.create2:
    case OpCode.createContainer:
    case OpCode.createTtl:
      writer.string(op.path).buffer(op.data);
      writeAclList(writer, op.acl);
      writer.int(op.flags);
      if (op.type === OpCode.createTtl) writer.long(op.ttlMs);
      return;
    case OpCode.delete:
    case OpCode.check:
      writer.string(op.path).int(op.version);
      return;
    case OpCode.setData:
      writer.string(op.path).buffer(op.data).int(op.version);
      return;
    default:
      assertNever(op, 'operation of a multi');
  }
}

function readCreate(type: CreateRequest['type'], reader: JuteReader): CreateRequest {
  const path = readPath(reader);
  const data = reader.bufferOrNull();
  const acl = readAclList(reader);
  const flags = reader.int();
  const ttlMs = type === OpCode.createTtl ? reader.long() : 0;
  return { type, path, data, acl, flags, ttlMs };
}

/**
 * A null path is a marshalling error, as in ZooKeeper. For setData and setACL outside a multi,
 * ZooKeeper validates the path first and treats null like any other bad path, so these use
 * `readPathOrEmpty`.
 */
function readPath(reader: JuteReader): string {
  const path = reader.stringOrNull();
  if (path === null) throw new JuteError('path is null');
  return path;
}

function readPathOrEmpty(reader: JuteReader): string {
  return reader.string();
}

function readDelete(reader: JuteReader): DeleteRequest {
  return { type: OpCode.delete, path: readPath(reader), version: reader.int() };
}

function readCheck(reader: JuteReader): CheckRequest {
  return { type: OpCode.check, path: readPath(reader), version: reader.int() };
}

function readSetData(reader: JuteReader, decodePath: Decode<string>): SetDataRequest {
  const path = decodePath(reader);
  const data = reader.bufferOrNull();
  const version = reader.int();
  return { type: OpCode.setData, path, data, version };
}

function readSetAcl(reader: JuteReader): Request {
  const path = readPathOrEmpty(reader);
  const acl = readAclList(reader);
  const version = reader.int();
  return { type: OpCode.setAcl, path, acl, version };
}

function readReconfig(reader: JuteReader): Request {
  const joiningServers = reader.stringOrNull();
  const leavingServers = reader.stringOrNull();
  const newMembers = reader.stringOrNull();
  const configVersion = reader.long();
  return { type: OpCode.reconfig, joiningServers, leavingServers, newMembers, configVersion };
}

function readPathWatch<T extends OpCode>(type: T, reader: JuteReader) {
  return { type, path: readPath(reader), watch: reader.lenientBoolean() };
}

function readGetChildren(reader: JuteReader): Request {
  const request = readPathWatch(OpCode.getChildren, reader);
  if (reader.remaining < 8 || reader.int() !== PART_MARKER) return request;
  return { ...request, cursor: reader.string() };
}

function readWhoAmI(reader: JuteReader): Request {
  const asksBoard = reader.remaining >= 4 && reader.int() === BOARD_MARKER;
  return { type: OpCode.whoAmI, ...(asksBoard && { asksBoard }) };
}

function readSetWatches(type: SetWatchesRequest['type'], reader: JuteReader): Request {
  const relativeZxid = reader.long();
  const dataWatches = readStrings(reader);
  const existWatches = readStrings(reader);
  const childWatches = readStrings(reader);
  const hasPersistent = type === OpCode.setWatches2;
  const persistentWatches = hasPersistent ? readStrings(reader) : [];
  const recursiveWatches = hasPersistent ? readStrings(reader) : [];
  return {
    type,
    relativeZxid,
    dataWatches,
    existWatches,
    childWatches,
    persistentWatches,
    recursiveWatches,
  };
}

function readAddWatch(reader: JuteReader): Request {
  return { type: OpCode.addWatch, path: readPath(reader), mode: reader.int() };
}

function readWatchKind(type: WatchKindRequest['type'], reader: JuteReader): Request {
  return { type, path: readPath(reader), watcherType: reader.int() };
}

function readGetAllChildrenNumber(reader: JuteReader): Request {
  return { type: OpCode.getAllChildrenNumber, path: readPath(reader) };
}

/** AuthPacket: its first field, a type, is 0 in every client and is ignored. */
function readAuth(reader: JuteReader): Request {
  reader.int();
  return { type: OpCode.auth, scheme: reader.string(), auth: reader.bufferOrNull() };
}

function readMulti(reader: JuteReader): Request {
  return { type: OpCode.multi, ops: readOps(reader, MULTI_OPS, 'multi') };
}

function readMultiRead(reader: JuteReader): Request {
  return { type: OpCode.multiRead, ops: readOps(reader, MULTI_READ_OPS, 'multiRead') };
}

/** A MultiHeader (type, done, err) precedes each operation. One with `done` set ends the list. */
function readOps<T>(
  reader: JuteReader,
  decoders: ReadonlyMap<number, Decode<T>>,
  requestName: string,
): T[] {
  const ops: T[] = [];
  for (;;) {
    const type = reader.int();
    const isDone = reader.lenientBoolean();
    reader.int();
    if (isDone) return ops;
    const decode = decoders.get(type);
    if (decode === undefined)
      throw new JuteError(`op code ${type} is not allowed in a ${requestName}`);
    ops.push(decode(reader));
  }
}
