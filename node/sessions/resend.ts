/**
 * Sends the waiting requests of a session to a new leader, with the same cxids and in the same
 * order. The new leader's history does not hold them, so they have not happened and never would.
 */
import { OpCode } from '../core/request/op-code.ts';
import type { ClientSession } from './client-session.ts';
import type { SessionHost } from './session-host.ts';

/**
 * Resends a session's pending requests to a new leader, in order and with the same cxids, and
 * returns their number. They are not in the new leader's history, so they never took effect and
 * never will.
 */
export function resend(session: ClientSession, host: SessionHost): number {
  let sent = 0;
  // Iterate over a copy: a synchronous reply removes its request from the queue.
  for (const item of [...session.waiting()]) {
    const { upstream } = host;
    if (upstream === null || session.isGone) break;
    if (item.kind === 'write') {
      // A local session whose upgrade was lost must be upgraded again.
      host.admitWrite(session, item.opCode, item.body);
      item.isResent = true;
      upstream.request(session.id, item.xid, item.opCode, item.body, item.ids);
    } else if (item.kind === 'sync') {
      host.awaitSync(session);
      upstream.sync(session.id, item.xid, item.body, item.ids);
    } else continue;
    sent += 1;
  }
  return sent;
}

/**
 * Describes a write that this session sent to two leaders that were both lost; null if there is
 * none. The write may have caused the failures, so it must not reach a third leader. Its client is
 * disconnected instead, which signals that the outcome is unknown.
 */
export function lostTwice(session: ClientSession): string | null {
  for (const item of session.waiting()) {
    if (item.kind !== 'write' || item.isResent !== true) continue;
    const [name] = Object.entries(OpCode).find(([, code]) => code === item.opCode) ?? ['write'];
    return `${name} of ${item.body.length} bytes`;
  }
  return null;
}
