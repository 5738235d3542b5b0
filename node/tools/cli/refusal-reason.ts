/**
 * Finds out why a server refuses a session. Like ZooKeeper, a server without a quorum just closes
 * the connection, so the reason must be requested with `srvr`.
 */

import { ZooKeeperError } from '../../client/session/client-error.ts';
import { sendFourLetterWord } from '../../client/session/four-letter-word.ts';
import { parseSrvr } from '../../client/session/srvr-response.ts';
import type { Endpoint } from '../../client/session/transport.ts';
import { parseFields } from '../../common/formats/json.ts';
import { printable } from '../../core/printable.ts';

const TIMEOUT_MS = 1000;
const REASON_LENGTH_MAX = 400;

/** Resolves to the server's explanation if it has one, otherwise to the message of `failure`. */
export async function queryRefusalReason(
  server: Endpoint,
  failure: Error,
  signal = new AbortController().signal,
): Promise<string> {
  // The error of a failed handshake or login already states the reason.
  if (failure instanceof ZooKeeperError) return failure.message;
  // The connection was never accepted, so there is no server to query.
  if ('syscall' in failure && failure.syscall !== 'read' && failure.syscall !== 'write') {
    return failure.message;
  }
  const request = { ...server, timeoutMs: TIMEOUT_MS, signal };
  const response = await sendFourLetterWord('srvr', request);
  const { kind, mode, reason } = parseSrvr(Buffer.from(response, 'latin1').toString());
  if (mode === 'read-only') {
    return 'the server has no quorum and accepts only read-only clients';
  }
  if (kind !== 'notServing') return failure.message;
  // A server that is too far behind has a leader.
  const { leaderSid } = parseFields(reason ? await sendFourLetterWord('brds', request) : '');
  const detail = reason === undefined ? '' : ` (${printable(reason.slice(0, REASON_LENGTH_MAX))})`;
  const state = typeof leaderSid === 'number' ? 'is not serving' : 'has no quorum';
  return `the server ${state}${detail}`;
}
