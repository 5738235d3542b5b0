/**
 * The HTTP keys: ZooKeeper's `admin.*`, the web UI and the service registry. An invalid `admin.*`
 * value is only a warning, because existing files must still load. The fallback value never
 * exposes more than the default does.
 */
import { isIP } from 'node:net';
import type { Settings } from '../settings.ts';
import {
  type HttpsConfig,
  type HttpsPort,
  readAdminHttps,
  readRegistryHttps,
  type ServerTls,
} from './https-keys.ts';
import { HOST_NAME } from './key-formats.ts';
import type { PicketValues } from './picket-keys.ts';

export interface HttpConfig {
  /** Undefined if the AdminServer and the web UI are disabled. */
  readonly admin: AdminConfig | undefined;
  /** Additional host names under which browsers reach this server. */
  readonly names: readonly string[];
  /** The proxies whose visitors a closed ensemble admits without a login. */
  readonly admittedProxies: readonly string[];
  /** The service registry's plain and secure port. Without either, it is disabled. */
  readonly isosPort: number | undefined;
  readonly isosHttps: HttpsPort | undefined;
}

export interface AdminConfig {
  /** The address that serves the commands in addition to loopback, if any. */
  readonly address: string | undefined;
  /** 0 lets the operating system choose. */
  readonly port: number;
  /** The path of the commands, with a leading slash and without a trailing one. */
  readonly commandUrl: string;
  /** 0 disables the idle timeout. */
  readonly idleTimeoutMs: number;
  readonly isSnapshotEnabled: boolean;
  /** Minimum time between the starts of two snapshots. */
  readonly snapshotIntervalMs: number;
  readonly page: PageMode;
  readonly https: HttpsConfig | undefined;
}

/**
 * Who can reach the web UI. `local` allows loopback only. `read` also allows read-only access from
 * the network, and `write` allows full access from the network.
 */
export type PageMode = PicketValues['picket.page'];

const PORTS = { fallback: 8080, min: 0, max: 65_535 };
const MILLISECONDS = { min: 0, max: 2_000_000_000 };

export function readHttp(settings: Settings, keys: PicketValues, tls: ServerTls): HttpConfig {
  const isosPort = keys['picket.isos.port'];
  return {
    admin: readAdmin(settings, keys['picket.page'], tls),
    names: keys['picket.http.names'],
    admittedProxies: keys['picket.http.admittedProxies'],
    isosPort: isosPort === 0 ? undefined : isosPort,
    isosHttps: readRegistryHttps(settings, keys, tls.client),
  };
}

export function isOnNetwork(page: PageMode): boolean {
  return page === 'read' || page === 'write';
}

function readAdmin(settings: Settings, page: PageMode, tls: ServerTls): AdminConfig | undefined {
  if (!settings.flag('admin.enableServer', true)) {
    if (isOnNetwork(page))
      settings.warn('picket.page', 'has no effect without admin.enableServer=true');
    return undefined;
  }
  const https = readAdminHttps(settings, tls);
  const duration = (key: string, fallback: number): number =>
    settings.lenientInteger(key, { ...MILLISECONDS, fallback });
  return {
    address: https?.tls.problems.length ? undefined : readAddress(settings),
    port: settings.lenientInteger('admin.serverPort', PORTS, 'a port'),
    commandUrl: readCommandUrl(settings),
    idleTimeoutMs: duration('admin.idleTimeout', 30_000),
    isSnapshotEnabled: settings.flag('admin.snapshot.enabled', true),
    // ZooKeeper's documented default is five minutes, but backup scripts rely on the real 0.3 s.
    snapshotIntervalMs: duration('admin.rateLimiterIntervalInMS', 300),
    page,
    https,
  };
}

function readAddress(settings: Settings): string | undefined {
  const key = 'admin.serverAddress';
  const address = settings.text(key)?.replace(/^\[(.*)\]$/, '$1');
  if (address === undefined || isIP(address) !== 0) return address;
  // Accept a host name, but not a number such as 0, which the resolver reads as an address.
  if (HOST_NAME.test(address) && !/^(0x|[\d.]+$)/i.test(address)) return address;
  settings.warn(key, 'is not an address or host name, so the commands are served on loopback only');
  return undefined;
}

function readCommandUrl(settings: Settings): string {
  const key = 'admin.commandURL';
  const url = settings.text(key)?.replace(/\/$/, '') ?? '/commands';
  if (/^(\/[\w~-][\w.~-]*)+$/.test(url)) return url;
  settings.warn(key, 'is not a path such as /commands, so the commands stay at /commands');
  return '/commands';
}
