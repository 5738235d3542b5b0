/** Checks the host agent's port against the other keys. */
import type { PeerConfig } from '../peer-config.ts';
import type { Settings } from '../settings.ts';

/** Without a cluster key the port is never opened, so it cannot conflict. */
export function checkHostPort(
  settings: Settings,
  { clientPort, secureClientPort, clusterKeyFile, host, servers, sid }: PeerConfig,
): void {
  const self = servers.find((server) => server.sid === sid);
  const ports = [clientPort, self?.quorumPort, self?.electionPort];
  const key = 'picket.host.port';
  if (clusterKeyFile === undefined) {
    if (settings.get(key)) settings.warn(key, 'has no effect without picket.cluster.keyFile');
    return;
  }
  // Only warn: Picket 0.2.0 ignored secureClientPort, and a zoo.cfg that it accepted must load.
  if (secureClientPort === host.port)
    settings.warn('secureClientPort', `is also the host agent's port (${key}); use another port`);
  if (!ports.includes(host.port)) return;
  const conflict =
    'also the client, quorum or election port of this server; give the host agent a different port';
  // A conflict with the default is only a warning: the user may not know that this key exists.
  if (settings.get(key) === undefined)
    settings.warn(key, `defaults to ${host.port}, which is ${conflict}`);
  else settings.problem(key, `is ${conflict}`);
}
