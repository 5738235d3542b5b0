/** Queries a local server with the four-letter word `srvr`. */
import { parseMode, sendFourLetterWord } from '../../client/four-letter-word.ts';

export interface ServerState {
  /** Also true for a server without a quorum. */
  readonly isResponding: boolean;
  /** leader, follower, observer or standalone; undefined if not serving or unreachable. */
  readonly mode: string | undefined;
}

export async function queryState(port: number, timeoutMs: number): Promise<ServerState> {
  const answer = await sendFourLetterWord('srvr', { host: '127.0.0.1', port, timeoutMs });
  return { isResponding: answer !== '', mode: parseMode(answer) };
}

/** Describes the Picket or ZooKeeper server on the port; undefined for any other program. */
export async function identifyProduct(
  port: number,
  timeoutMs: number,
): Promise<string | undefined> {
  const answer = await sendFourLetterWord('srvr', { host: '127.0.0.1', port, timeoutMs });
  if (/^Zookeeper version: \S+-picket-/.test(answer)) return 'another Picket server';
  const version = /^Zookeeper version: ([\d.]{1,16})/.exec(answer)?.[1];
  if (version !== undefined) return `ZooKeeper ${version}`;
  return answer.startsWith('This ZooKeeper')
    ? 'a ZooKeeper or Picket server without a quorum'
    : undefined;
}
