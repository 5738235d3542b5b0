/** The rules for the host agent's keys: when it is needed, and which port it may use. */
import type { PeerConfig } from '../peer-config.ts';
import type { Settings } from '../settings.ts';

/** The keys on which `needsFullAgent` depends. */
export function isAgentKey(key: string): boolean {
  return /^picket\.(host\.agent|ups|mainsLost|supervisor\.port|power\..*)$/.test(key);
}

/** Whether zoo.cfg names a UPS, a supervisor or a relay, which only the full host agent can use. */
export function hasAgentDevices({ supplies, supervisorPort, power }: PeerConfig): boolean {
  return (supplies.ups ?? supplies.mainsLost ?? supervisorPort) !== undefined || power.size > 0;
}

/** If not, the sensor loop can replace it. */
export function needsFullAgent(config: PeerConfig): boolean {
  return config.host.agent === 'always' || hasAgentDevices(config);
}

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
  // Only warn, because existing files with this conflict must still load.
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
