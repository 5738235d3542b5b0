/**
 * Renewals: sync probes with the xid `Xid.renewal`. They bypass admission control and the session's
 * queue, and so wait for no disk. One that the leader cannot or does not confirm is handled as an
 * ordinary sync, which is also what other servers do. docs/reference/consistency.md has the
 * safety argument.
 */

import { JuteWriter } from '../../common/jute/writer.ts';
import { Xid } from '../../common/jute/xids.ts';
import { int32At } from '../../core/int32.ts';
import { OpCode } from '../../core/request/op-code.ts';
import { SYNC_PROBE_PATH } from '../../core/request/sync-probe.ts';
import type { ClientSession } from './client-session.ts';
import type { SessionHost } from './session-host.ts';

const FRAME = new JuteWriter().int(Xid.renewal).int(OpCode.sync).string(SYNC_PROBE_PATH).take();

export class Renewals {
  private readonly host: SessionHost;
  /** The id keeps the response for an earlier connection from confirming a later renewal. */
  private readonly pending = new WeakMap<ClientSession, { id: number; startMs: number }>();
  private lastId = 0;

  constructor(host: SessionHost) {
    this.host = host;
  }

  /** False if the frame is an ordinary request. */
  accept(session: ClientSession, frame: Buffer): boolean {
    if (frame.length !== FRAME.length || int32At(frame, 0) !== Xid.renewal) return false;
    if (!frame.equals(FRAME) || !session.mayRenew || this.pending.has(session)) return false;
    this.lastId = (this.lastId + 1) | 0;
    session.renewsItself = true;
    session.isOptedIn = true;
    session.lastRequestAtMs = this.host.nowMs();
    this.pending.set(session, { id: this.lastId, startMs: session.lastRequestAtMs });
    this.host.touch(session);
    this.forward(session);
    return true;
  }

  /** Sends the session's renewal, if it has one, to the current leader. */
  forward(session: ClientSession): void {
    const { upstream } = this.host;
    const id = this.pending.get(session)?.id;
    if (id === undefined || upstream === null) return;
    if (upstream.renew?.(session.id, id) !== true) this.complete(session, id, false);
  }

  complete(session: ClientSession, id: number, isConfirmed: boolean): void {
    const renewal = this.pending.get(session);
    if (renewal?.id !== id) return;
    this.pending.delete(session);
    if (isConfirmed) return session.confirmRenewal(renewal.startMs);
    // Deferred, because a sync may propose, which must not happen inside `ZabPeer.step`.
    this.host.timers.afterIteration(() => {
      if (!session.isDisconnected) this.host.admission.submit(session, FRAME);
    });
  }
}
