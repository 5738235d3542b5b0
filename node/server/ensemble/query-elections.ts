/** Asks a server for the records of its last elections. */

import { sendFourLetterWord } from '../../client/session/four-letter-word.ts';
import type { Endpoint } from '../../client/session/transport.ts';
import type { ElectionSource } from '../../core/elections/election-story.ts';
import { decodeElections } from '../admin/events/election-format.ts';
import { HISTORY_BYTES_MAX } from '../admin/events/event-format.ts';

const TIMEOUT_MS = 1500;

/** Another server at the address of `sid` counts as no response. */
export async function queryElections(
  sid: number,
  server: Endpoint,
  signal: AbortSignal = AbortSignal.timeout(TIMEOUT_MS),
): Promise<ElectionSource> {
  const request = { ...server, timeoutMs: TIMEOUT_MS, bytesMax: HISTORY_BYTES_MAX, signal };
  let isConnected = false;
  const onConnect = (): void => {
    isConnected = true;
  };
  const response = await sendFourLetterWord('hist', { ...request, onConnect });
  const records = decodeElections(sid, Buffer.from(response, 'latin1').toString('utf8'));
  if (records !== null) return records;
  if (response !== '' || !isConnected) return 'noResponse';
  // ZooKeeper closes the connection after a word that it does not know, but so does a crash.
  const srvr = await sendFourLetterWord('srvr', request);
  return srvr === '' ? 'noResponse' : 'unsupported';
}
