/** Asks a server on loopback what it is, with the four-letter word `srvr`. */
import { askWord } from '../../client/four-letter-word.ts';

export interface ServerState {
  /** Also true for a server without a quorum. */
  readonly isAnswering: boolean;
  /** leader, follower, observer or standalone; undefined while it does not serve or answer. */
  readonly mode: string | undefined;
}

export async function askState(port: number, timeoutMs: number): Promise<ServerState> {
  const answer = await askWord('srvr', { host: '127.0.0.1', port, timeoutMs });
  return { isAnswering: answer !== '', mode: /^Mode: (\w+)$/m.exec(answer)?.[1] };
}

/** Picket or ZooKeeper, in words; undefined for another program. */
export async function askProduct(port: number, timeoutMs: number): Promise<string | undefined> {
  const answer = await askWord('srvr', { host: '127.0.0.1', port, timeoutMs });
  if (/^Zookeeper version: \S+-picket-/.test(answer)) return 'another Picket peer';
  const version = /^Zookeeper version: ([\d.]{1,16})/.exec(answer)?.[1];
  if (version !== undefined) return `ZooKeeper ${version}`;
  return answer.startsWith('This ZooKeeper') ? 'a ZooKeeper or Picket without a quorum' : undefined;
}
