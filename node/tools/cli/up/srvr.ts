/** Queries a local server with the four-letter word `srvr`. */
import { sendFourLetterWord } from '../../../client/session/four-letter-word.ts';
import { parseSrvr } from '../../../client/session/srvr-response.ts';

export interface ServerState {
  /** Also true for a server without a quorum. */
  readonly isResponding: boolean;
  /** leader, follower, observer or standalone; undefined if not serving or unreachable. */
  readonly mode: string | undefined;
}

export async function queryState(port: number, timeoutMs: number): Promise<ServerState> {
  const response = await sendFourLetterWord('srvr', { host: '127.0.0.1', port, timeoutMs });
  return { isResponding: response !== '', mode: parseSrvr(response).mode };
}

/** Describes the Picket or ZooKeeper server on the port; undefined for any other program. */
export async function identifyProduct(
  port: number,
  timeoutMs: number,
): Promise<string | undefined> {
  const response = await sendFourLetterWord('srvr', { host: '127.0.0.1', port, timeoutMs });
  const { kind, software } = parseSrvr(response);
  if (software?.product === 'Picket') return 'another Picket server';
  if (software !== undefined) return `ZooKeeper ${software.version}`;
  return kind === 'notServing' ? 'a ZooKeeper or Picket server without a quorum' : undefined;
}
