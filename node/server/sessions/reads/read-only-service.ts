/**
 * The `Upstream` in read-only mode. All sessions are local, and nothing is proposed or journaled.
 */

import { isClientOpCode } from '../../../common/jute/requests.ts';
import { invariant } from '../../../core/invariant.ts';
import { OpCode } from '../../../core/request/op-code.ts';
import type { SessionId } from '../../../core/session-id.ts';
import type { LocalSessions } from '../local-sessions.ts';
import type { Downstream, Upstream } from '../upstream.ts';
import { READS } from './read-request.ts';

/** The requests that are served without a leader. */
const SERVED: ReadonlySet<number> = new Set<number>([
  ...READS,
  ...[OpCode.ping, OpCode.auth, OpCode.closeSession],
]);

/** Op codes that clients may not send. In read-only mode they get NotReadOnly like any write. */
const INTERNAL_WRITES: ReadonlySet<number> = new Set<OpCode>([
  ...[OpCode.check, OpCode.deleteContainer],
]);

/** Whether this op code is rejected with NotReadOnly, regardless of the request body. */
export function isRefusedReadOnly(opCode: number): boolean {
  if (INTERNAL_WRITES.has(opCode)) return true;
  return isClientOpCode(opCode) && !SERVED.has(opCode);
}

export class ReadOnlyService implements Upstream {
  readonly sessions: LocalSessions;
  private readonly clients: Downstream;

  constructor(clients: Downstream, sessions: LocalSessions) {
    this.clients = clients;
    this.sessions = sessions;
  }

  request(_session: SessionId, _cxid: number, opCode: number): void {
    invariant(false, 'a read-only server never proposes', { opCode });
  }

  sync(): void {
    invariant(false, 'a read-only server never syncs', {});
  }

  /** Always fails: only local sessions are valid without a leader, and they are not revalidated. */
  revalidate(session: SessionId): void {
    this.clients.revalidated(session, false);
  }

  touch(): void {}
}
