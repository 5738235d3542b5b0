/**
 * Checks the ports as a server start would. A duplicate port number is an error in the file. A port
 * in use or a missing address depends on the state of this machine, so it is only a warning.
 */
import net from 'node:net';
import { setTimeout as delay } from 'node:timers/promises';
import { METRICS_HTTPS_KEY, REGISTRY_HTTPS_KEY } from '../../../common/config/keys/https-keys.ts';
import type { ConfigReadResult } from '../../../common/config/load-config.ts';
import { localNames } from '../../../common/config/local-names.ts';
import type { PeerConfig } from '../../../common/config/peer-config.ts';
import { errorCode } from '../../../core/system-error.ts';
import { isAnyAddress } from '../../../core/zab/membership/client-address.ts';
import { findListenAddress, type ListenAddress } from '../../../server/net/listen-address.ts';
import { isLoopback, type NameResolver } from '../../../server/net/names.ts';

const LOOKUP_TIMEOUT_MS = 2000;

export interface LocalPort {
  readonly purpose: string;
  readonly port: number;
  /** Empty for all addresses. */
  readonly host: string;
  /** The keys that set the port and the host. */
  readonly portKey: string;
  readonly hostKey: string;
  /** The server starts even if it cannot open this port. */
  readonly isOptional?: boolean;
}

export function checkPortNumbers(readResult: ConfigReadResult): void {
  const { config, settings } = readResult;
  const ports = listLocalPorts(readResult);
  for (const [index, { port, host, portKey, isOptional }] of ports.entries()) {
    const other = ports
      .slice(0, index)
      .find((it) => it.port === port && (it.host === host || it.host === '' || host === ''));
    if (other === undefined) continue;
    const conflict = describePortConflict(other.purpose, port);
    if (isOptional) settings.warn(portKey, conflict);
    else settings.problem(portKey, conflict);
  }
  if (config.clusterKeyFile !== undefined && config.http.isosPort === config.host.port) {
    settings.warn('picket.isos.port', describePortConflict('host', config.host.port));
  }
}

function describePortConflict(purpose: string, port: number): string {
  return `${port} is also the ${purpose} port; use different port numbers`;
}

/** Opens each port briefly, unless the server for this file is running and holds them. */
export async function probePorts(
  readResult: ConfigReadResult,
  isServerRunning: boolean,
  names?: NameResolver,
): Promise<void> {
  const { config, settings } = readResult;
  const otherHosts = config.servers.filter(({ sid }) => sid !== config.sid).map(({ host }) => host);
  const addresses = new Map<string, ListenAddress>();
  for (const { purpose, port, host, portKey, hostKey } of listLocalPorts(readResult)) {
    const isJoinable = config.reconfigEnabled && purpose === 'quorum';
    const resolved =
      addresses.get(host) ?? (await resolveListenAddress(host, otherHosts, isJoinable, names));
    addresses.set(host, resolved);
    if (!resolved.isAvailable) {
      const hint = hostKey === `server.${config.sid}` ? myIdHint(config) : '';
      settings.warn(hostKey, `${resolved.reason}; a start would wait for it${hint}`, {
        code: 'address-unavailable',
        host,
      });
      continue;
    }
    if (resolved.warning !== undefined) {
      settings.warn(hostKey, resolved.warning, { code: 'name-is-loopback', host });
    }
    const code = isServerRunning ? undefined : await listenErrorCode(resolved.address, port);
    if (code === undefined) continue;
    const subject = `the ${purpose} port ${port}`;
    if (code === 'EADDRINUSE') {
      settings.warn(portKey, `${subject} is taken now`, { code: 'port-in-use', port });
    } else {
      settings.warn(portKey, `${subject} cannot be opened by this user (${code})`, {
        code: 'port-denied',
      });
    }
  }
}

/** Hints that the SD card was cloned if `server.N` names this machine but `myid` is not N. */
function myIdHint({ servers, sid }: PeerConfig): string {
  const localHosts = localNames().filter((name) => !isLoopback(name));
  const other = servers.find((it) => it.sid !== sid && localHosts.includes(it.host));
  if (other === undefined) return '';
  return `; myid is ${sid}, but server.${other.sid} names this machine: was the SD card cloned?`;
}

export function listLocalPorts({ config, settings, ownSid }: ConfigReadResult): LocalPort[] {
  const { clientPort, clientPortAddress = '', metrics, http } = config;
  const self = config.servers.find(({ sid }) => sid === ownSid);
  const serverLineKeys = { portKey: `server.${ownSid}`, hostKey: `server.${ownSid}` };
  const ports: LocalPort[] = [];
  if (self !== undefined && config.mode === 'replicated') {
    const host = config.quorumListenOnAllIps ? '' : self.host;
    ports.push({ purpose: 'quorum', port: self.quorumPort, host, ...serverLineKeys });
    ports.push({ purpose: 'election', port: self.electionPort, host, ...serverLineKeys });
  }
  const client =
    self?.clientPort === undefined
      ? { portKey: 'clientPort', hostKey: 'clientPortAddress' }
      : serverLineKeys;
  ports.push({ purpose: 'client', port: clientPort, host: clientPortAddress, ...client });
  ports.push({
    purpose: 'secure client',
    port: config.secureClientPort,
    host: config.secureClientPortAddress ?? '',
    portKey: 'secureClientPort',
    hostKey: 'secureClientPortAddress',
    isOptional: true,
  });
  if (metrics !== undefined) {
    const keys = { portKey: 'metricsProvider.httpPort', hostKey: 'metricsProvider.httpHost' };
    ports.push({ purpose: 'metrics', port: metrics.port ?? 0, host: metrics.host, ...keys });
    if (metrics.https?.allowsPlain === false) {
      const secure = { ...keys, portKey: METRICS_HTTPS_KEY, isOptional: true };
      ports.push({ purpose: 'metrics', port: metrics.https.port, host: metrics.host, ...secure });
    }
  }
  if (http.isosPort !== undefined) {
    const keys = { ...client, portKey: 'picket.isos.port', isOptional: true };
    ports.push({ purpose: 'registry', port: http.isosPort, host: clientPortAddress, ...keys });
  }
  if (http.isosHttps?.allowsPlain === false) {
    const keys = { ...client, portKey: REGISTRY_HTTPS_KEY, isOptional: true };
    ports.push({
      purpose: 'registry',
      port: http.isosHttps.port,
      host: clientPortAddress,
      ...keys,
    });
  }
  // The AdminServer's default port, 8080, is often in use. Check it only if it is configured, or
  // if the registry has the same port.
  const admin = { portKey: 'admin.serverPort', hostKey: 'admin.serverAddress' };
  const isConfigured = [...Object.values(admin), 'picket.page'].some((key) => settings.get(key));
  if (http.admin !== undefined && (isConfigured || http.admin.port === http.isosPort)) {
    const { port, address: host = '127.0.0.1' } = http.admin;
    ports.push({ purpose: 'admin', port, host, ...admin, isOptional: true });
  }
  return ports
    .filter(
      (it) => it.port > 0 && !settings.isInvalid(it.portKey) && !settings.isInvalid(it.hostKey),
    )
    .map((it) => (isAnyAddress(it.host) ? { ...it, host: '' } : it));
}

function resolveListenAddress(
  host: string,
  otherHosts: readonly string[],
  isJoinable: boolean,
  names?: NameResolver,
): Promise<ListenAddress> {
  const reason = `no name server answers for ${host}`;
  const timedOut: ListenAddress = { isAvailable: false, reason };
  return Promise.race([
    findListenAddress(host, otherHosts, names, null, isJoinable),
    delay(LOOKUP_TIMEOUT_MS, timedOut, { ref: false }),
  ]);
}

/** Resolves to the error code, or to undefined if the port can be opened. */
function listenErrorCode(host: string, port: number): Promise<string | undefined> {
  return new Promise((resolve) => {
    const server = net.createServer((socket) => socket.destroy());
    server.once('error', (error) => resolve(errorCode(error)));
    server.listen({ host, port }, () => server.close(() => resolve(undefined)));
  });
}
