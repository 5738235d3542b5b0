/**
 * Why a server accepts no session. One without a quorum just closes the connection, as ZooKeeper
 * does, so the reason has to be requested with `srvr`.
 */
import type { HostPort } from '../client/connect-string.ts';
import { askWord } from '../client/four-letter-word.ts';
import { printable } from '../core/printable.ts';

const TIMEOUT_MS = 1000;
const REASON_LENGTH_MAX = 400;

/** The message of `failure`, unless the server has a better explanation. */
export async function refusalReason(
  server: HostPort,
  failure: Error,
  signal = new AbortController().signal,
): Promise<string> {
  // Nothing has accepted the connection, so nothing can be asked.
  if ('syscall' in failure && failure.syscall !== 'read' && failure.syscall !== 'write') {
    return failure.message;
  }
  const answer = await askWord('srvr', { ...server, timeoutMs: TIMEOUT_MS, signal });
  if (/^Mode: read-only$/m.test(answer)) {
    return 'the server has no quorum and accepts only read-only clients';
  }
  if (!answer.includes('not currently serving requests')) return failure.message;
  const [, reason] = /^Reason: (.+)$/m.exec(Buffer.from(answer, 'latin1').toString()) ?? [];
  const detail = reason === undefined ? '' : ` (${printable(reason.slice(0, REASON_LENGTH_MAX))})`;
  return `the server has no quorum${detail}`;
}
