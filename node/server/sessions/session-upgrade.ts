/**
 * Checks writes of local sessions, like ZooKeeper's checkUpgradeSession. Creating an ephemeral
 * requires a global session, so the session is upgraded first or the write is rejected. An
 * in-process session is upgraded on its first write of any kind, because a leader with local
 * sessions disabled would reject its writes.
 */

import { JuteError } from '../../common/jute/errors.ts';
import { JuteReader } from '../../common/jute/reader.ts';
import { decodeRequest } from '../../common/jute/requests.ts';
import { ErrorCode } from '../../core/request/error-code.ts';
import { OpCode } from '../../core/request/op-code.ts';
import { isEphemeralMode, type Request } from '../../core/request/requests.ts';
import type { SessionId } from '../../core/session-id.ts';
import { errorResult, type TxnResult } from '../../core/tree/txn-result.ts';
import type { LocalSessions } from './local-sessions.ts';
import type { Upstream } from './upstream.ts';

export interface LocalSessionRules {
  readonly sessions: LocalSessions;
  /** localSessionsUpgradingEnabled */
  readonly canUpgrade: boolean;
  readonly isInProcess?: boolean;
}

/**
 * Call before a write is sent upstream. Returns null if it can proceed, after sending any required
 * upgrade; otherwise returns the write's result. A closeSession of a local session gets here only
 * when it is resent to a new leader and the session's upgrade was lost with the old one. In that
 * case, the upgrade is sent again first.
 */
export function admitLocalWrite(
  rules: LocalSessionRules,
  upstream: Upstream,
  session: SessionId,
  opCode: number,
  body: Buffer,
): TxnResult | null {
  const { sessions, canUpgrade, isInProcess = false } = rules;
  if (!sessions.has(session)) return null;
  if (isInProcess || opCode === OpCode.closeSession) return upgrade(rules, upstream, session);
  const request = decodeCreateRequest(opCode, body);
  if (request === null || !createsEphemeral(request)) return null;
  if (!canUpgrade) return buildRejection(request);
  return upgrade(rules, upstream, session);
}

function upgrade({ sessions }: LocalSessionRules, upstream: Upstream, session: SessionId): null {
  const timeoutMs = sessions.upgrade(session);
  if (timeoutMs !== null) requestSession(upstream, session, timeoutMs);
  return null;
}

/** Sends a createSession request to the leader. */
export function requestSession(upstream: Upstream, session: SessionId, timeoutMs: number): void {
  const body = Buffer.alloc(4);
  body.writeInt32BE(timeoutMs);
  upstream.request(session, 0, OpCode.createSession, body, []);
}

/** Null if the op cannot create an ephemeral, or is malformed (the leader rejects it). */
function decodeCreateRequest(opCode: number, body: Buffer): Request | null {
  if (opCode !== OpCode.create && opCode !== OpCode.create2 && opCode !== OpCode.multi) return null;
  try {
    return decodeRequest(opCode, new JuteReader(body));
  } catch (error) {
    if (error instanceof JuteError) return null;
    throw error;
  }
}

function createsEphemeral(request: Request): boolean {
  if (request.type === OpCode.multi) return request.ops.some(isEphemeralCreate);
  return isEphemeralCreate(request);
}

/** Only create operations have flags. */
function isEphemeralCreate(op: { readonly type: number; readonly flags?: number }): boolean {
  return op.flags !== undefined && isEphemeralMode(op.flags);
}

/** The result that the leader would return: in a multi, the error is on the failing operation. */
function buildRejection(request: Request): TxnResult {
  if (request.type !== OpCode.multi) return errorResult(ErrorCode.ephemeralOnLocalSession);
  const failedAt = request.ops.findIndex(isEphemeralCreate);
  const results = request.ops.map((_, index) => {
    if (index === failedAt) return errorResult(ErrorCode.ephemeralOnLocalSession);
    return errorResult(index < failedAt ? ErrorCode.ok : ErrorCode.runtimeInconsistency);
  });
  return { type: OpCode.multi, err: 0, path: null, stat: null, results };
}
