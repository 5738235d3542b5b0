/**
 * The keys `picket.host.*`, for the host of a board: where other hosts reach it, and how it shuts
 * the board down.
 */
import type { HostConfig, PeerConfig } from '../peer-config.ts';
import type { Settings } from '../settings.ts';

export const HOST_PORT_DEFAULT = 4888;
const POWEROFF_DEFAULT = 'systemctl poweroff';
const PORT_MAX = 65_535;

export function readHost(settings: Settings, isTrial: boolean): HostConfig {
  const range = { fallback: HOST_PORT_DEFAULT, min: 1, max: PORT_MAX };
  const port = settings.integer('picket.host.port', range, 'a port');
  if (settings.get('picket.host.port') !== undefined && !settings.get('picket.cluster.keyFile')) {
    settings.warn('picket.host.port', 'has no effect without picket.cluster.keyFile');
  }
  const key = 'picket.host.poweroff';
  // A trial runs on somebody's computer, which must not be shut down with one of its peers.
  const text = settings.text(key) ?? (isTrial ? '' : POWEROFF_DEFAULT);
  const poweroff = text.split(/\s+/).filter((word) => word !== '');
  if (poweroff.length === 0 && settings.text(key) !== undefined) {
    settings.problem(key, `must be a program with its arguments, like ${POWEROFF_DEFAULT}`);
  }
  return { port, poweroff };
}

/** Without a key the port stays closed, and may be that of anything. */
export function checkHostPort(
  settings: Settings,
  { clientPort, clusterKeyFile, host, servers, sid }: PeerConfig,
): void {
  const self = servers.find((server) => server.sid === sid);
  const ports = [clientPort, self?.quorumPort, self?.electionPort];
  if (clusterKeyFile === undefined || !ports.includes(host.port)) return;
  const key = 'picket.host.port';
  const what = 'the client, quorum or election port of this server too; give the host its own';
  // Nobody who has never heard of this key may lose a peer by it.
  if (settings.get(key) === undefined) settings.warn(key, `${host.port} unless set, is ${what}`);
  else settings.problem(key, `is ${what}`);
}
