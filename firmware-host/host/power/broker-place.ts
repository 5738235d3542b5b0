/** Detects a relay that is switched through an MQTT broker on the board that it powers. */
import type { PeerConfig } from '../../../node/config/peer-config.ts';
import { isLoopback, type Names, systemNames } from '../../../node/net/names.ts';

/** Returns that broker's URL, or null if the relay uses no broker or one on another machine. */
export async function brokerOnBoard(
  { power, servers }: Pick<PeerConfig, 'power' | 'servers'>,
  sid: number,
  names: Pick<Names, 'lookUp'> = systemNames,
): Promise<string | null> {
  const line = power.get(sid);
  const server = servers.find((each) => each.sid === sid);
  if (line === undefined || server === undefined) return null;
  if (!('access' in line) || line.access.topic === undefined) return null;
  const { url } = line.access;
  const hosts = [new URL(url).hostname.replace(/^\[|\]$/g, ''), server.host];
  const [broker = [], board = []] = await Promise.all(
    hosts.map((host) => names.lookUp(host).catch((): readonly string[] => [host])),
  );
  // A loopback address refers to this host agent's board, which stays up.
  return broker.some((address) => !isLoopback(address) && board.includes(address)) ? url : null;
}
