/**
 * The client port handshake: the first frame in each direction, without a request or reply header.
 * Clients before 3.4 omit the last field, readOnly, and a server includes it only if the client
 * did.
 */
import { NO_SESSION, type SessionId } from '../../core/session-id.ts';
import type { Zxid } from '../../core/zxid.ts';
import { JuteReader } from './reader.ts';
import { REFUSAL_MARKER, type Refusal, readRefusal, writeRefusalBody } from './refusal.ts';
import { JuteWriter } from './writer.ts';

export const PASSWORD_BYTES = 16;
/** "rply". It follows a request's last field, and replaces the response's protocol version. */
const REPLAY_MARKER = 0x72706c79;
/** "inhr". It follows the replay marker in a request. A response combines both by XOR. */
const INHERITANCE_MARKER = 0x696e6872;
const BOTH_MARKERS = REPLAY_MARKER ^ INHERITANCE_MARKER;
/** Leaves space for the markers of later versions. */
const MARKERS_MAX = 16;

export interface ConnectRequest {
  /** 0 in every client so far. */
  readonly protocolVersion: number;
  /** A server that is behind this zxid must reject the client. */
  readonly lastZxidSeen: Zxid;
  readonly timeoutMs: number;
  /** NO_SESSION to create a new session. */
  readonly session: SessionId;
  /** Null is accepted, as by ZooKeeper; a client without a session sends 16 zero bytes. */
  readonly password: Uint8Array | null;
  /** The client accepts a server that has lost its quorum. False when the field is absent. */
  readonly readOnly: boolean;
  readonly hasReadOnly: boolean;
  /** Picket only: the client asks about interrupted writes (replay.ts). Needs `hasReadOnly`. */
  readonly wantsReplay?: boolean;
  /** Picket only: the client asks whether it may send `INHERITED_ACL`. Needs `wantsReplay`. */
  readonly wantsInheritance?: boolean;
  /** Picket only: the client can read a `refusal`. Needs `hasReadOnly`. */
  readonly wantsRefusal?: boolean;
}

export interface ConnectResponse {
  /** The negotiated timeout; 0 means that the session is invalid. */
  readonly timeoutMs: number;
  readonly session: SessionId;
  readonly password: Uint8Array | null;
  readonly readOnly: boolean;
  /** Whether to write the field: true if and only if the request had it. */
  readonly hasReadOnly: boolean;
  /** Only in response to `wantsReplay`: every running server supports it. */
  readonly canReplay?: boolean;
  /** Only in response to `wantsInheritance`: every leader of this connection resolves it. */
  readonly inheritsAcls?: boolean;
  /** Only in response to `wantsRefusal`: a closed ensemble has not admitted the connection yet. */
  readonly refusal?: Refusal | undefined;
}

/** Decodes a frame without its length prefix. Ignores trailing bytes, as ZooKeeper does. */
export function decodeConnectRequest(frame: Buffer): ConnectRequest {
  const reader = new JuteReader(frame);
  const protocolVersion = reader.int();
  const lastZxidSeen = reader.long();
  const timeoutMs = reader.int();
  const session = reader.session();
  const password = reader.bufferOrNull();
  const hasReadOnly = reader.remaining > 0;
  const readOnly = hasReadOnly && reader.lenientBoolean();
  const markers: number[] = [];
  while (reader.remaining >= 4 && markers.length < MARKERS_MAX) markers.push(reader.int());
  const wantsReplay = markers[0] === REPLAY_MARKER;
  const wantsInheritance = markers.includes(INHERITANCE_MARKER);
  const wantsRefusal = markers.includes(REFUSAL_MARKER);
  const request = { protocolVersion, lastZxidSeen, timeoutMs, session, password, readOnly };
  const wishes = {
    ...(wantsReplay && { wantsReplay }),
    ...(wantsInheritance && { wantsInheritance }),
    ...(wantsRefusal && { wantsRefusal }),
  };
  return { ...request, hasReadOnly, ...wishes };
}

/** The result includes the length prefix. */
export function encodeConnectRequest(request: ConnectRequest): Buffer {
  const writer = new JuteWriter(64);
  const start = writer.reserveInt();
  writer.int(request.protocolVersion).long(request.lastZxidSeen).int(request.timeoutMs);
  writer.session(request.session).buffer(request.password);
  if (request.hasReadOnly) writer.boolean(request.readOnly);
  if (request.wantsReplay) writer.int(REPLAY_MARKER);
  if (request.wantsReplay && request.wantsInheritance) writer.int(INHERITANCE_MARKER);
  if (request.wantsRefusal) writer.int(REFUSAL_MARKER);
  return writer.patchInt(start, writer.length - 4).take();
}

/** The result includes the length prefix. */
export function encodeConnectResponse(response: ConnectResponse): Buffer {
  const writer = new JuteWriter(64);
  const start = writer.reserveInt();
  const replay = response.canReplay ? REPLAY_MARKER : 0;
  writer.int(replay ^ (response.inheritsAcls ? INHERITANCE_MARKER : 0));
  writer.int(response.timeoutMs).session(response.session).buffer(response.password);
  if (response.hasReadOnly) writer.boolean(response.readOnly);
  if (response.refusal) writeRefusalBody(writer, response.refusal);
  return writer.patchInt(start, writer.length - 4).take();
}

/** The response for an expired or unknown session, or a wrong password. */
export function encodeConnectRefusal(hasReadOnly: boolean, readOnly = false): Buffer {
  const password = new Uint8Array(PASSWORD_BYTES);
  return encodeConnectResponse({
    timeoutMs: 0,
    session: NO_SESSION,
    password,
    readOnly,
    hasReadOnly,
  });
}

/** Decodes a frame without its length prefix. The password is not copied. Throws JuteError. */
export function decodeConnectResponse(frame: Buffer): ConnectResponse {
  const reader = new JuteReader(frame);
  const version = reader.int();
  const canReplay = version === REPLAY_MARKER || version === BOTH_MARKERS;
  const inheritsAcls = version === INHERITANCE_MARKER || version === BOTH_MARKERS;
  const timeoutMs = reader.int();
  const session = reader.session();
  const password = reader.bufferOrNull();
  const hasReadOnly = reader.remaining > 0;
  const readOnly = hasReadOnly && reader.boolean();
  const refusal = readRefusal(reader);
  reader.finish('ConnectResponse');
  const extensions = {
    ...(canReplay && { canReplay }),
    ...(inheritsAcls && { inheritsAcls }),
    ...(refusal && { refusal }),
  };
  return { timeoutMs, session, password, readOnly, hasReadOnly, ...extensions };
}
