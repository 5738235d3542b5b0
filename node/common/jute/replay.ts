/**
 * Picket's extension for interrupted writes: see docs/reference/consistency.md. The request is a
 * multi whose check fails, which any server can commit. The stored replies replace its result.
 */
import { OpCode } from '../../core/request/op-code.ts';
import type { Request } from '../../core/request/requests.ts';
import type { Zxid } from '../../core/zxid.ts';
import type { JuteReader } from './reader.ts';
import { beginFrame, finishFrame } from './replies.ts';
import type { JuteWriter } from './writer.ts';
import { Xid } from './xids.ts';

const PATH_PREFIX = '/zookeeper/picket/replay/';
/** The MultiHeader and the length of the path. */
const PATH_OFFSET = 13;
const ZXID_DIGITS = 16;
/** Where an ordinary response has the type of its first result, which is never this one. */
const REPLAY_TYPE = OpCode.multi;

/** Asks for the replies to the session's transactions after this zxid. */
export function replayRequest(sinceZxid: Zxid): Request {
  const path = PATH_PREFIX + sinceZxid.toString(16).padStart(ZXID_DIGITS, '0');
  return { type: OpCode.multi, ops: [{ type: OpCode.check, path, version: -1 }] };
}

/** The zxid of a replay request; undefined for any other multi. */
export function parseReplayRequest(body: Buffer): Zxid | undefined {
  const path = body.toString('latin1', PATH_OFFSET, PATH_OFFSET + PATH_PREFIX.length + ZXID_DIGITS);
  if (!path.startsWith(PATH_PREFIX)) return undefined;
  const zxid = Number(`0x${path.slice(PATH_PREFIX.length)}`);
  return Number.isSafeInteger(zxid) ? zxid : undefined;
}

export function writeReplay(
  writer: JuteWriter,
  xid: number,
  zxid: Zxid,
  replies: readonly Buffer[],
): void {
  const start = beginFrame(writer, xid, zxid, 0);
  writer.int(REPLAY_TYPE).vector(replies, (_, reply) => writer.buffer(reply));
  finishFrame(writer, start);
}

/** The reply frames by xid; undefined if the server cannot be sure that it has them all. */
export function decodeReplay(body: JuteReader): Map<number, Buffer> | undefined {
  if (body.int() !== REPLAY_TYPE) return undefined;
  const replies = new Map<number, Buffer>();
  for (let count = body.int(); count > 0; count -= 1) {
    const frame = body.bufferOrNull();
    if (frame !== null) replies.set(frame.readInt32BE(0), frame);
  }
  return replies;
}

/** Updates what the handshake has announced. It is a ping reply with one or two more bytes. */
export function writeReplayNotice(
  writer: JuteWriter,
  canReplay: boolean,
  inheritsAcls = false,
): void {
  const start = beginFrame(writer, Xid.ping, -1, 0);
  writer.boolean(canReplay);
  if (inheritsAcls) writer.boolean(true);
  finishFrame(writer, start);
}
