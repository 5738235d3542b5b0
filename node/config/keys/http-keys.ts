/**
 * The keys of the HTTP ports: ZooKeeper's `admin.*`, the page and the registry. A mistake in
 * `admin.*` is only a warning and never opens more than the default does, because earlier versions
 * started with any value there.
 */
import { isIP } from 'node:net';
import type { Settings } from '../settings.ts';

export interface HttpConfig {
  /** Undefined: neither commands nor page. */
  readonly admin: AdminConfig | undefined;
  /** Further host names by which browsers reach this peer. */
  readonly names: readonly string[];
  /** Undefined: no registry. */
  readonly isosPort: number | undefined;
}

export interface AdminConfig {
  /** Where the commands answer besides loopback; undefined: on loopback only. */
  readonly address: string | undefined;
  /** 0: the system chooses. */
  readonly port: number;
  /** The path of the commands, with a leading slash and without a trailing one. */
  readonly commandUrl: string;
  /** 0: idle connections stay. */
  readonly idleTimeoutMs: number;
  readonly isSnapshotEnabled: boolean;
  /** From the start of one snapshot to that of the next, at least. */
  readonly snapshotIntervalMs: number;
  readonly page: PageMode;
}

/** local: on loopback only; read and write: on the network too, and with `read` nobody changes. */
export type PageMode = (typeof PAGE_MODES)[number];

const PAGE_MODES = ['off', 'local', 'read', 'write'] as const;
const HOST_NAME = /^[\w-]+(\.[\w-]+)*\.?$/;
const TLS_KEYS = ['admin.forceHttps', 'admin.needClientAuth', 'admin.portUnification'];
const PORTS = { fallback: 8080, min: 0, max: 65_535 };
const MILLISECONDS = { min: 0, max: 2_000_000_000 };

export function readHttp(settings: Settings): HttpConfig {
  const isosPort = settings.integer('picket.isos.port', { ...PORTS, fallback: 0 }, 'a port');
  return {
    admin: readAdmin(settings),
    names: readNames(settings),
    isosPort: isosPort === 0 ? undefined : isosPort,
  };
}

export function isOnNetwork(page: PageMode): boolean {
  return page === 'read' || page === 'write';
}

function readAdmin(settings: Settings): AdminConfig | undefined {
  const page = readPage(settings);
  const isPageOpen = isOnNetwork(page);
  if (!settings.flag('admin.enableServer', true)) {
    if (isPageOpen) settings.warn('picket.page', 'has no effect without admin.enableServer=true');
    return undefined;
  }
  const tlsKeys = TLS_KEYS.filter((key) => !/^(false|no)$/i.test(settings.text(key) ?? 'false'));
  for (const key of tlsKeys) {
    settings.warn(key, 'Picket has no TLS yet, so the AdminServer answers on loopback only');
    if (!isPageOpen) continue;
    settings.problem('picket.page', `would open plain HTTP, but ${key} asks for TLS; remove one`);
  }
  const duration = (key: string, fallback: number): number =>
    settings.lenientInteger(key, { ...MILLISECONDS, fallback });
  return {
    address: tlsKeys.length > 0 ? undefined : readAddress(settings),
    port: settings.lenientInteger('admin.serverPort', PORTS, 'a port'),
    commandUrl: readCommandUrl(settings),
    idleTimeoutMs: duration('admin.idleTimeout', 30_000),
    isSnapshotEnabled: settings.flag('admin.snapshot.enabled', true),
    // ZooKeeper documents five minutes but waits 0.3 s, and backup scripts have come to rely on it.
    snapshotIntervalMs: duration('admin.rateLimiterIntervalInMS', 300),
    page,
  };
}

function readPage(settings: Settings): PageMode {
  const text = settings.text('picket.page') ?? 'local';
  const mode = PAGE_MODES.find((it) => it === text);
  if (mode === undefined) settings.problem('picket.page', 'must be off, local, read or write');
  return mode ?? 'local';
}

function readAddress(settings: Settings): string | undefined {
  const key = 'admin.serverAddress';
  const address = settings.text(key)?.replace(/^\[(.*)\]$/, '$1');
  if (address === undefined || isIP(address) !== 0) return address;
  // The resolver would take a number such as 0 for an address.
  if (HOST_NAME.test(address) && !/^(0x|[\d.]+$)/i.test(address)) return address;
  settings.warn(key, 'is no address or host name, so the commands answer on loopback only');
  return undefined;
}

function readCommandUrl(settings: Settings): string {
  const key = 'admin.commandURL';
  const url = settings.text(key)?.replace(/\/$/, '') ?? '/commands';
  if (/^(\/[\w~-][\w.~-]*)+$/.test(url)) return url;
  settings.warn(key, 'is no path such as /commands, so the commands stay at /commands');
  return '/commands';
}

function readNames(settings: Settings): string[] {
  const key = 'picket.http.names';
  const names = (settings.text(key) ?? '').split(/[\s,]+/).filter((name) => name !== '');
  if (!names.every((name) => HOST_NAME.test(name))) {
    settings.problem(key, 'must be host names with commas between them, without scheme or port');
  }
  return names;
}
