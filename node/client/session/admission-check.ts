/**
 * Holds back the handshake of a connection that a closed ensemble has not admitted yet, until a
 * request shows whether its logins admit it. Other connections pay nothing.
 */
import type { ConnectResponse } from '../../common/jute/connect.ts';
import { JuteReader } from '../../common/jute/reader.ts';
import { readRefusal } from '../../common/jute/refusal.ts';
import { decodeReplyHeader } from '../../common/jute/reply-decoder.ts';
import { Xid } from '../../common/jute/xids.ts';
import { ErrorCode } from '../../core/request/error-code.ts';
import { OpCode } from '../../core/request/op-code.ts';
import type { Request } from '../../core/request/requests.ts';
import { RefusedError } from './client-error.ts';
import type { ConnectionEvents, ServerConnection } from './server-connection.ts';

export interface AdmissionContext {
  readonly isResuming: boolean;
  connection(): ServerConnection;
  logins(): readonly Request[];
  send(xid: number, request: Request): void;
}

/** No other request is in flight, so any ordinary xid will do. */
const PROBE_XID = 1;
const PROBE: Request = { type: OpCode.exists, path: '/', watch: false };

/** A refusal ends the connection with a RefusedError. */
export function withAdmissionCheck(
  events: ConnectionEvents,
  { isResuming, connection, logins, send }: AdmissionContext,
): ConnectionEvents {
  let held: ConnectResponse | undefined;
  return {
    onHandshake(response) {
      if (response.refusal === undefined) return events.onHandshake(response);
      held = response;
      for (const login of logins()) send(Xid.auth, login);
      send(PROBE_XID, PROBE);
    },
    onFrame(frame) {
      const response = held;
      if (response === undefined) return events.onFrame(frame);
      const body = new JuteReader(frame);
      const { xid, err } = decodeReplyHeader(body);
      if (xid === Xid.auth && err !== 0) return events.onFrame(frame);
      if (xid !== PROBE_XID) return;
      held = undefined;
      const refusal = err === ErrorCode.noAuth ? readRefusal(body) : undefined;
      if (refusal === undefined) events.onHandshake(response);
      else connection().end(new RefusedError(connection().server, refusal));
    },
    onEnd(reason) {
      // A server refuses an existing session by closing its connection.
      if (!isResuming || held?.refusal === undefined) return events.onEnd(reason);
      const refusal = { ...held.refusal, hasLogin: logins().length > 0 };
      events.onEnd(new RefusedError(connection().server, refusal));
    },
  };
}
