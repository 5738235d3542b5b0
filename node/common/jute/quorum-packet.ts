/**
 * QuorumPacket, the only record on the quorum port (2888), and the messages that it carries:
 *
 *   int type · long zxid · buffer data · vector<Id> authinfo
 *
 * PING and REVALIDATE have a different meaning in each direction, so there is one decoder per
 * sender. Picket peers may append extension fields to FOLLOWERINFO, OBSERVERINFO and LEADERINFO.
 * Apache ZooKeeper ignores these fields.
 *
 * The data of Picket's digest and successor packets is one CBOR map; unknown keys are ignored.
 * These packets are sent only to peers that have announced support.
 */

import { assertNever } from '../../core/invariant.ts';
import type { Id } from '../../core/tree/acl/acl.ts';
import { PacketType, type SessionTouch, type ZabMessage } from '../../core/zab/messages.ts';
import { counterOf, epochOf, makeZxid, type Zxid } from '../../core/zxid.ts';
import { decodeCbor, encodeCbor } from '../formats/cbor.ts';
import { fieldOf, isInteger } from '../formats/json.ts';
import {
  decodeBoardBody,
  decodeBoardsBody,
  encodeBoardBody,
  encodeBoardsBody,
} from './board-body.ts';
import { JuteError } from './errors.ts';
import { JuteReader } from './reader.ts';
import { readIds, writeIds } from './records.ts';
import { decodeTrailer, encodeTrailer } from './trailer.ts';
import type { JuteWriter } from './writer.ts';
import { readZxid } from './zxid-field.ts';

/** The zxid of packets that do not refer to a transaction. */
const NO_ZXID = -1;
const NO_DATA = new Uint8Array(0);
const DIGEST_BYTES = 8;
/** The session, cxid and op code. */
const REQUEST_HEADER_BYTES = 16;

/**
 * Appends the packet for `message` and returns the writer. For a snap message this is only the
 * packet; `snapshotChunks` produces the tree that follows.
 */
export function encodeMessage(writer: JuteWriter, message: ZabMessage): JuteWriter {
  switch (message.type) {
    case 'learnerInfo': {
      const type = message.isObserver ? PacketType.observerInfo : PacketType.followerInfo;
      const trailer = encodeTrailer(message);
      writeHeader(writer, type, makeZxid(message.acceptedEpoch, 0)).int(20 + trailer.length);
      writer.long(message.sid).int(message.protocolVersion).long(message.configVersion);
      return writeNullIds(writer.raw(trailer));
    }
    case 'leaderInfo': {
      const trailer = encodeTrailer(message);
      writeHeader(writer, PacketType.leaderInfo, makeZxid(message.epoch, 0)).int(
        4 + trailer.length,
      );
      return writeNullIds(writer.int(message.protocolVersion).raw(trailer));
    }
    case 'ackEpoch':
      writeHeader(writer, PacketType.ackEpoch, message.lastZxid).int(4);
      return writeNullIds(writer.int(message.currentEpoch));
    case 'diff':
    case 'trunc':
    case 'snap':
    case 'ack':
    case 'commit':
    case 'succeed':
      return writePacket(writer, PacketType[message.type], message.zxid, null);
    case 'proposal':
      for (const { zxid, txn } of message.batch ?? [message]) {
        writePacket(writer, PacketType.proposal, zxid, txn);
      }
      return writer;
    case 'inform':
      return writePacket(writer, PacketType.inform, message.zxid, message.txn);
    case 'newLeader': {
      const config = message.config === '' ? null : Buffer.from(message.config, 'utf8');
      return writePacket(writer, PacketType.newLeader, makeZxid(message.epoch, 0), config);
    }
    case 'progress':
      writeHeader(writer, PacketType.progress, NO_ZXID).int(4);
      return writeNullIds(writer.int(message.storedPercent));
    case 'replay':
      return writePacket(writer, PacketType.replay, Number(message.isSupported), null);
    case 'relax':
      return writePacket(writer, PacketType.relax, message.intervalMs, null);
    case 'lag':
      return writePacket(writer, PacketType.lag, message.zxid, null);
    case 'upToDate':
      return writePacket(writer, PacketType.upToDate, NO_ZXID, null);
    case 'ping':
      return encodePing(writer, message.zxid, message.sessions);
    case 'revalidate':
      writeHeader(writer, PacketType.revalidate, NO_ZXID).int(12);
      return writeNullIds(writer.session(message.session).int(message.timeoutMs));
    case 'revalidated':
      // ZooKeeper learners ignore this zxid.
      writeHeader(writer, PacketType.revalidate, message.lastZxid ?? NO_ZXID).int(9);
      return writeNullIds(writer.session(message.session).boolean(message.isValid));
    case 'renew':
      writeHeader(writer, PacketType.renew, NO_ZXID).int(12);
      return writeNullIds(writer.session(message.session).int(message.id));
    case 'renewed':
      writeHeader(writer, PacketType.renew, NO_ZXID).int(13);
      return writeNullIds(writer.session(message.session).int(message.id).boolean(message.isValid));
    case 'request':
      writeHeader(writer, PacketType.request, NO_ZXID).int(
        REQUEST_HEADER_BYTES + message.body.length,
      );
      writer.session(message.session).int(message.cxid).int(message.opCode).sharedRaw(message.body);
      writeIds(writer, message.ids);
      return writer;
    case 'sync':
      return writePacket(writer, PacketType.sync, 0, null);
    case 'digest':
      return writePacket(writer, PacketType.digest, message.zxid, encodeDigestBody(message.digest));
    case 'diverged':
      return writePacket(
        writer,
        PacketType.diverged,
        message.zxid,
        encodeDigestBody(message.digest),
      );
    case 'successor': {
      const zxid = makeZxid(message.epoch, 0);
      return writePacket(writer, PacketType.successor, zxid, encodeSuccessorBody(message.sid));
    }
    case 'board':
      return writePacket(writer, PacketType.board, NO_ZXID, encodeBoardBody(message.report));
    case 'boards':
      return writePacket(writer, PacketType.boards, NO_ZXID, encodeBoardsBody(message));
    case 'ensemble':
    case 'timeout':
      return writePacket(writer, PacketType[message.type], NO_ZXID, encodeTrailer(message));
    case 'activate': {
      const { txn } = message;
      const type = txn === null ? PacketType.commitAndActivate : PacketType.informAndActivate;
      writeHeader(writer, type, message.zxid).int(8 + (txn?.length ?? 0));
      return writeNullIds(writer.long(message.designatedLeader).raw(txn ?? NO_DATA));
    }
    default:
      return assertNever(message, 'message');
  }
}

/** Without sessions, the data is empty rather than null: a ZooKeeper leader has no null check. */
function encodePing(writer: JuteWriter, zxid: Zxid, sessions: readonly SessionTouch[]): JuteWriter {
  writeHeader(writer, PacketType.ping, zxid).int(12 * sessions.length);
  for (const touch of sessions) writer.session(touch.session).int(touch.timeoutMs);
  return writeNullIds(writer);
}

function writePacket(
  writer: JuteWriter,
  type: number,
  zxid: Zxid,
  data: Uint8Array | null,
): JuteWriter {
  return writeNullIds(writeHeader(writer, type, zxid).sharedBuffer(data));
}

function writeHeader(writer: JuteWriter, type: number, zxid: Zxid): JuteWriter {
  return writer.int(type).long(zxid);
}

function writeNullIds(writer: JuteWriter): JuteWriter {
  return writer.int(-1);
}

/** Decodes one packet from a learner. Byte arrays in the message are views of `bytes`. */
export function decodeFromLearner(bytes: Buffer, start = 0, end = bytes.length): ZabMessage {
  const packet = new JuteReader(bytes, start, end);
  if (packet.peekInt() === PacketType.request) return readRequest(packet);
  const { type, zxid, data } = readPacket(packet);
  switch (type) {
    case PacketType.followerInfo:
    case PacketType.observerInfo: {
      const reader = dataReader(data, 'FOLLOWERINFO');
      return {
        type: 'learnerInfo',
        isObserver: type === PacketType.observerInfo,
        acceptedEpoch: parseEpoch(zxid, 'FOLLOWERINFO'),
        sid: reader.long(),
        protocolVersion: reader.remaining > 0 ? reader.int() : 1,
        configVersion: reader.remaining > 0 ? readZxid(reader, 'config version') : 0,
        ...decodeTrailer(reader.rest()),
      };
    }
    case PacketType.ackEpoch: {
      const currentEpoch = dataReader(data, 'ACKEPOCH').int();
      if (currentEpoch < -1) throw new JuteError(`currentEpoch ${currentEpoch} is negative`);
      return { type: 'ackEpoch', lastZxid: zxid, currentEpoch };
    }
    case PacketType.ack:
      return { type: 'ack', zxid };
    case PacketType.ping:
      return { type: 'ping', zxid, sessions: readSessionTouches(data) };
    case PacketType.revalidate: {
      const reader = dataReader(data, 'REVALIDATE');
      const session = reader.session();
      const timeoutMs = reader.int();
      reader.finish('REVALIDATE');
      return { type: 'revalidate', session, timeoutMs };
    }
    case PacketType.renew: {
      const reader = dataReader(data, 'RENEW');
      return { type: 'renew', session: reader.session(), id: reader.int() };
    }
    case PacketType.progress: {
      const storedPercent = dataReader(data, 'PROGRESS').int();
      if (!isInteger(storedPercent, 0, 100)) throw new JuteError('PROGRESS has no percentage');
      return { type: 'progress', storedPercent };
    }
    case PacketType.digest:
      return { type: 'digest', zxid, digest: decodeDigestBody(requireData(data, 'digest packet')) };
    case PacketType.board:
      return { type: 'board', report: decodeBoardBody(requireData(data, 'board report')) };
    case PacketType.ensemble:
      return decodeEnsemble(data);
    case PacketType.lag:
      return { type: 'lag', zxid };
    case PacketType.timeout:
      return decodeTimeout(data);
    default:
      throw new JuteError(`a learner does not send packets of type ${type}`);
  }
}

/**
 * Decodes one packet from a leader. A snap message has a null `image`, because the snapshot follows
 * the packet in the stream and is read separately.
 */
export function decodeFromLeader(bytes: Buffer, start = 0, end = bytes.length): ZabMessage {
  const { type, zxid, data } = readPacket(new JuteReader(bytes, start, end));
  switch (type) {
    case PacketType.leaderInfo: {
      const epoch = parseEpoch(zxid, 'LEADERINFO');
      const reader = dataReader(data, 'LEADERINFO');
      const protocolVersion = reader.int();
      return { type: 'leaderInfo', epoch, protocolVersion, ...decodeTrailer(reader.rest()) };
    }
    case PacketType.diff:
      return { type: 'diff', zxid };
    case PacketType.trunc:
      return { type: 'trunc', zxid };
    case PacketType.snap:
      return { type: 'snap', zxid, image: null };
    case PacketType.proposal:
      return { type: 'proposal', zxid, txn: requireData(data, 'PROPOSAL') };
    case PacketType.commit:
      return { type: 'commit', zxid };
    case PacketType.inform:
      return { type: 'inform', zxid, txn: requireData(data, 'INFORM') };
    case PacketType.newLeader: {
      const config = data === null ? '' : data.toString('utf8');
      return { type: 'newLeader', epoch: parseEpoch(zxid, 'NEWLEADER'), config };
    }
    case PacketType.upToDate:
      return { type: 'upToDate' };
    case PacketType.ping:
      return { type: 'ping', zxid, sessions: [] };
    case PacketType.revalidate: {
      const reader = dataReader(data, 'REVALIDATE');
      const session = reader.session();
      const isValid = reader.boolean();
      reader.finish('REVALIDATE');
      return { type: 'revalidated', session, isValid, ...(zxid < 0 ? {} : { lastZxid: zxid }) };
    }
    case PacketType.renew: {
      const reader = dataReader(data, 'RENEW');
      const session = reader.session();
      return { type: 'renewed', session, id: reader.int(), isValid: reader.boolean() };
    }
    case PacketType.sync:
      return { type: 'sync' };
    case PacketType.commitAndActivate: {
      const reader = dataReader(data, 'COMMITANDACTIVATE');
      const designatedLeader = reader.long();
      reader.finish('COMMITANDACTIVATE');
      return { type: 'activate', zxid, designatedLeader, txn: null };
    }
    case PacketType.informAndActivate: {
      const reader = dataReader(data, 'INFORMANDACTIVATE');
      return { type: 'activate', zxid, designatedLeader: reader.long(), txn: reader.rest() };
    }
    case PacketType.successor: {
      const sid = decodeSuccessorBody(requireData(data, 'SUCCESSOR'));
      return { type: 'successor', sid, epoch: parseEpoch(zxid, 'SUCCESSOR') };
    }
    case PacketType.succeed:
      return { type: 'succeed', zxid };
    case PacketType.diverged:
      return {
        type: 'diverged',
        zxid,
        digest: decodeDigestBody(requireData(data, 'divergence verdict')),
      };
    case PacketType.replay:
      return { type: 'replay', isSupported: zxid === 1 };
    case PacketType.relax:
      return { type: 'relax', intervalMs: Math.max(0, zxid) };
    case PacketType.boards:
      return { type: 'boards', ...decodeBoardsBody(requireData(data, 'board summary')) };
    case PacketType.ensemble:
      return decodeEnsemble(data);
    case PacketType.lag:
      return { type: 'lag', zxid };
    case PacketType.timeout:
      return decodeTimeout(data);
    default:
      throw new JuteError(`a leader does not send packets of type ${type}`);
  }
}

function decodeEnsemble(data: Buffer | null): ZabMessage {
  const { ensemble } = decodeTrailer(requireData(data, 'ensemble id packet'));
  if (!ensemble) throw new JuteError('ensemble id packet has no valid id');
  return { type: 'ensemble', ensemble };
}

function decodeTimeout(data: Buffer | null): ZabMessage {
  const { timeout } = decodeTrailer(requireData(data, 'timeout packet'));
  if (!timeout) throw new JuteError('timeout packet has no valid timeout');
  return { type: 'timeout', timeout };
}

interface Packet {
  readonly type: number;
  readonly zxid: Zxid;
  readonly data: Buffer | null;
}

function readPacket(reader: JuteReader): Packet {
  const type = reader.int();
  const zxid = readZxid(reader, 'packet zxid');
  const data = reader.bufferOrNull();
  readIds(reader);
  reader.finish('QuorumPacket');
  return { type, zxid, data };
}

function readRequest(reader: JuteReader): ZabMessage {
  reader.int();
  readZxid(reader, 'packet zxid');
  const bodyBytes = reader.int() - REQUEST_HEADER_BYTES;
  if (bodyBytes < 0) throw new JuteError('REQUEST without a complete header');
  const session = reader.session();
  const cxid = reader.int();
  const opCode = reader.int();
  const body = reader.raw(bodyBytes);
  const ids = readRequestIds(reader);
  reader.finish('QuorumPacket');
  return { type: 'request', session, cxid, opCode, body, ids };
}

/** Caches the last decoded auth ids, because consecutive forwarded requests often share them. */
let lastIds: { readonly bytes: Buffer; readonly ids: readonly Id[] } | null = null;

function readRequestIds(reader: JuteReader): readonly Id[] {
  if (lastIds !== null && reader.skip(lastIds.bytes)) return lastIds.ids;
  const start = reader.position;
  const ids = readIds(reader);
  lastIds = { bytes: reader.copySince(start), ids };
  return ids;
}

function dataReader(data: Buffer | null, name: string): JuteReader {
  return new JuteReader(requireData(data, name));
}

function requireData(data: Buffer | null, name: string): Buffer {
  if (data === null) throw new JuteError(`${name} without data`);
  return data;
}

function parseEpoch(zxid: Zxid, name: string): number {
  if (zxid < 0 || counterOf(zxid) !== 0) throw new JuteError(`${name} zxid is not (epoch, 0)`);
  return epochOf(zxid);
}

function readSessionTouches(data: Buffer | null): SessionTouch[] {
  const touches: SessionTouch[] = [];
  if (data === null) return touches;
  const reader = new JuteReader(data);
  while (reader.remaining > 0) {
    touches.push({ session: reader.session(), timeoutMs: reader.int() });
  }
  return touches;
}

/** `digest` is sixteen hexadecimal digits. */
export function encodeDigestBody(digest: string): Uint8Array {
  return encodeCbor({ digest: Buffer.from(digest, 'hex') });
}

export function decodeDigestBody(bytes: Uint8Array): string {
  const digest = readCborField(bytes, 'digest packet', 'digest');
  if (!(digest instanceof Uint8Array) || digest.length !== DIGEST_BYTES) {
    throw new JuteError('digest packet has no digest');
  }
  return Buffer.from(digest).toString('hex');
}

export function encodeSuccessorBody(sid: number): Uint8Array {
  return encodeCbor({ sid });
}

export function decodeSuccessorBody(bytes: Uint8Array): number {
  const sid = readCborField(bytes, 'successor packet', 'sid');
  if (!isInteger(sid)) throw new JuteError('successor packet has no sid');
  return sid;
}

function readCborField(bytes: Uint8Array, name: string, key: string): unknown {
  let item: unknown;
  try {
    item = decodeCbor(bytes);
  } catch {
    throw new JuteError(`${name} is not valid CBOR`);
  }
  return fieldOf(item, key);
}
