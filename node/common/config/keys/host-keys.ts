/** The `picket.host.*` keys: the host agent's port, and the command that shuts down the board. */
import type { HostConfig, PeerConfig } from '../peer-config.ts';
import type { Settings } from '../settings.ts';

const HOST_PORT_DEFAULT = 4888;
const POWEROFF_DEFAULT = 'systemctl poweroff';
const PORT_MAX = 65_535;

export function readHost(settings: Settings, isTrial: boolean): HostConfig {
  const range = { fallback: HOST_PORT_DEFAULT, min: 1, max: PORT_MAX };
  const port = settings.integer('picket.host.port', range, 'a port');
  if (settings.get('picket.host.port') !== undefined && !settings.get('picket.cluster.keyFile')) {
    settings.warn('picket.host.port', 'has no effect without picket.cluster.keyFile');
  }
  const key = 'picket.host.poweroff';
  // No default with picket.trial, which `picket up` sets: never power off a user's workstation.
  const text = settings.text(key) ?? (isTrial ? '' : POWEROFF_DEFAULT);
  const poweroff = text.split(/\s+/).filter((word) => word !== '');
  if (poweroff.length === 0 && settings.text(key) !== undefined) {
    settings.problem(key, `must be a program with its arguments, like ${POWEROFF_DEFAULT}`);
  }
  return { port, poweroff };
}

/** Without a cluster key the port is never opened, so it cannot conflict. */
export function checkHostPort(
  settings: Settings,
  { clientPort, secureClientPort, clusterKeyFile, host, servers, sid }: PeerConfig,
): void {
  const self = servers.find((server) => server.sid === sid);
  const ports = [clientPort, self?.quorumPort, self?.electionPort];
  const key = 'picket.host.port';
  if (clusterKeyFile === undefined) return;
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
