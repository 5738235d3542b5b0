/** Queries a local server with the four-letter word `srvr`. */
import { parseMode, sendFourLetterWord } from '../../client/four-letter-word.ts';

export interface ServerState {
  /** Also true for a server without a quorum. */
  readonly isResponding: boolean;
  /** leader, follower, observer or standalone; undefined if not serving or unreachable. */
  readonly mode: string | undefined;
}

export async function queryState(port: number, timeoutMs: number): Promise<ServerState> {
  const response = await sendFourLetterWord('srvr', { host: '127.0.0.1', port, timeoutMs });
  return { isResponding: response !== '', mode: parseMode(response) };
}

/** Describes the Picket or ZooKeeper server on the port; undefined for any other program. */
export async function identifyProduct(
  port: number,
  timeoutMs: number,
): Promise<string | undefined> {
  const response = await sendFourLetterWord('srvr', { host: '127.0.0.1', port, timeoutMs });
  if (/^Zookeeper version: \S+-picket-/.test(response)) return 'another Picket server';
  const version = /^Zookeeper version: ([\d.]{1,16})/.exec(response)?.[1];
  if (version !== undefined) return `ZooKeeper ${version}`;
  return response.startsWith('This ZooKeeper')
    ? 'a ZooKeeper or Picket server without a quorum'
    : undefined;
}
