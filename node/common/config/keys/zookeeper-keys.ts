/** ZooKeeper's keys for timeouts, the client listener and election, with ZooKeeper's defaults. */
import { isIP } from 'node:net';
import { isAnyAddress } from '../../../core/zab/membership/client-address.ts';
import { isHost } from '../../../core/zab/membership/server-line.ts';
import type { PeerConfig, ServerSpec } from '../peer-config.ts';
import type { Settings } from '../settings.ts';
import { normalizePunctuation } from '../text-file.ts';

const INT_MAX = 2 ** 31 - 1;
/** ZooKeeper treats any negative number as "no limit". */
const ANY_INT = { min: -INT_MAX - 1, max: INT_MAX };
const PORT = { fallback: 0, min: 0, max: 65_535 };
const TICKS = { min: 1, max: 1_000_000 };
const DEFAULT_INIT_LIMIT = 10;
const DEFAULT_SYNC_LIMIT = 5;

type Timeouts = Pick<
  PeerConfig,
  | 'tickTimeMs'
  | 'minSessionTimeoutMs'
  | 'maxSessionTimeoutMs'
  | 'initLimitTicks'
  | 'syncLimitTicks'
  | 'connectToLearnerMasterLimitTicks'
>;

export function readTimeouts(settings: Settings, isReplicated: boolean): Timeouts {
  const tickRange = { fallback: 3000, min: 1, max: Math.floor(INT_MAX / 20) };
  const tickTimeMs = settings.integer('tickTime', tickRange, 'milliseconds');
  const timeout = { fallback: -1, min: -1, max: INT_MAX };
  const min = settings.integer('minSessionTimeout', timeout, 'milliseconds (-1 for 2 ticks)');
  const max = settings.integer('maxSessionTimeout', timeout, 'milliseconds (-1 for 20 ticks)');
  const minSessionTimeoutMs = min === -1 ? tickTimeMs * 2 : min;
  const maxSessionTimeoutMs = max === -1 ? tickTimeMs * 20 : max;
  if (minSessionTimeoutMs > maxSessionTimeoutMs) {
    const key = min === -1 ? 'maxSessionTimeout' : 'minSessionTimeout';
    const comparison = `${minSessionTimeoutMs} > ${maxSessionTimeoutMs} ms`;
    settings.problem(
      key,
      `minSessionTimeout must not be larger than maxSessionTimeout (${comparison})`,
    );
  }
  const limit = (key: string, fallback: number): number => {
    // Only warn about invalid values, because a standalone ZooKeeper server ignores these limits.
    if (!isReplicated) return settings.lenientInteger(key, { ...TICKS, fallback }, 'ticks');
    if (settings.get(key) === undefined) {
      settings.warn(key, `is not set; ${fallback} ticks are assumed`);
    }
    return settings.integer(key, { ...TICKS, fallback }, 'ticks');
  };
  const initLimitTicks = limit('initLimit', DEFAULT_INIT_LIMIT);
  const syncLimitTicks = limit('syncLimit', DEFAULT_SYNC_LIMIT);
  const connect = settings.lenientInteger(
    'connectToLearnerMasterLimit',
    { fallback: 0, min: 0, max: TICKS.max },
    'ticks (0 for initLimit)',
  );
  const connectToLearnerMasterLimitTicks = connect === 0 ? initLimitTicks : connect;
  return {
    tickTimeMs,
    minSessionTimeoutMs,
    maxSessionTimeoutMs,
    initLimitTicks,
    syncLimitTicks,
    connectToLearnerMasterLimitTicks,
  };
}

/** As in ZooKeeper, a standalone server has no local sessions: it has no quorum traffic to save. */
export function readLocalSessions(
  settings: Settings,
  isReplicated: boolean,
): PeerConfig['localSessions'] {
  const isEnabled = settings.boolean('localSessionsEnabled', false);
  const isUpgrading = settings.boolean('localSessionsUpgradingEnabled', false);
  if (isUpgrading && !isEnabled) {
    settings.warn('localSessionsUpgradingEnabled', 'has no effect without localSessionsEnabled');
  }
  if (!isEnabled) return 'off';
  if (isReplicated) return isUpgrading ? 'upgrading' : 'on';
  settings.warn('localSessionsEnabled', 'has no effect on a standalone server');
  return 'off';
}

/** A standalone server is its own leader, so it never needs read-only mode. */
export function readReadOnlyMode(settings: Settings, isReplicated: boolean): boolean {
  const isEnabled = settings.flag('readonlymode.enabled', false);
  if (isEnabled && !isReplicated) {
    settings.warn('readonlymode.enabled', 'has no effect on a standalone server');
  }
  return isEnabled && isReplicated;
}

type ClientListener = Pick<
  PeerConfig,
  'clientPort' | 'clientPortAddress' | 'clientPortListenBacklog'
>;

/** The client address in this server's `server.N` line takes precedence. clientPort must match. */
export function readClientListener(
  settings: Settings,
  self: ServerSpec | undefined,
  isOwnLineUnknown: boolean,
): ClientListener {
  const port = settings.integer('clientPort', PORT, 'a port (0 for none)');
  const address = readListenHost(settings, 'clientPortAddress');
  const backlog = { fallback: -1, min: -1, max: INT_MAX };
  const clientPortListenBacklog = settings.lenientInteger('clientPortListenBacklog', backlog);
  const isPortUnknown = isOwnLineUnknown || settings.isInvalid('clientPort');
  // With only a secure port, clientPortAddress is valid: the service registry and web UI use it.
  const hasSecurePort = Boolean(settings.get('secureClientPort'));
  const serverLinePort = self?.clientPort;
  if (serverLinePort !== undefined) {
    const line = `server.${self?.sid} specifies ${self?.clientHost}:${serverLinePort}`;
    if (port !== 0 && port !== serverLinePort)
      settings.problem('clientPort', `${line}; they must match`);
    if (address !== undefined && !isAnyAddress(address) && address !== self?.clientHost) {
      // Only warn for a host name: ZooKeeper compares resolved addresses, which may be equal.
      const serverLineHost = self?.clientHost ?? '';
      const mayResolveEqual =
        !isAnyAddress(serverLineHost) && (isIP(address) === 0 || isIP(serverLineHost) === 0);
      if (mayResolveEqual) settings.warn('clientPortAddress', `${line}, which takes precedence`);
      else settings.problem('clientPortAddress', `${line}; they must match`);
    }
  } else if (port === 0 && address !== undefined && !isPortUnknown && !hasSecurePort) {
    settings.problem('clientPortAddress', 'is set but clientPort is not');
  }
  const clientPort = serverLinePort ?? port;
  const isPlainPortOptional = settings.text('clientPort') === '0' || hasSecurePort;
  if (clientPort === 0 && !isPlainPortOptional && !isPortUnknown) {
    settings.warn('clientPort', 'is not set; no client can connect to this server');
  }
  if (self !== undefined && (clientPort === self.quorumPort || clientPort === self.electionPort)) {
    settings.problem('clientPort', `is also the quorum or election port of server.${self.sid}`);
  }
  const host = serverLinePort === undefined ? address : self?.clientHost;
  const isAny = host === undefined || isAnyAddress(host);
  return { clientPort, clientPortAddress: isAny ? undefined : host, clientPortListenBacklog };
}

/** The host to listen on. As in Java, an IPv6 address may be in brackets. */
export function readListenHost(settings: Settings, key: string): string | undefined {
  const text = settings.text(key);
  if (text === undefined) return undefined;
  const host = normalizePunctuation(text).replace(/^\[(.*)\]$/, '$1');
  if (host === '') {
    settings.warn(
      key,
      'is empty, which means 127.0.0.1 as in ZooKeeper; use 0.0.0.0 for all addresses',
    );
    return '127.0.0.1';
  }
  if (!isHost(host) || (host.includes(':') && isIP(host) === 0)) {
    settings.problem(key, 'must be an address or a name of this machine, without a port');
  }
  return host;
}

type ClientLimits = Pick<
  PeerConfig,
  | 'maxClientCnxns'
  | 'maxCnxns'
  | 'fourLetterWhitelist'
  | 'leaderServes'
  | 'globalOutstandingLimit'
  | 'juteMaxBufferBytes'
>;

export function readClientLimits(settings: Settings): ClientLimits {
  const perClient = { ...ANY_INT, fallback: 60 };
  const maxClientCnxns = Math.max(0, settings.integer('maxClientCnxns', perClient));
  const maxCnxns = Math.max(0, settings.lenientInteger('maxCnxns', { ...ANY_INT, fallback: 0 }));
  const words = (settings.text('4lw.commands.whitelist') ?? '').split(',').map((it) => it.trim());
  const fourLetterWhitelist = [...new Set(['srvr', ...words.filter((word) => word !== '')])];
  const effect = 'the leader serves clients';
  const leaderServes = !settings.isExactly('leaderServes', 'no', ['yes', 'true'], effect);
  const requests = { fallback: 1000, min: 1, max: INT_MAX };
  const globalOutstandingLimit = settings.lenientInteger('globalOutstandingLimit', requests);
  const buffer = { fallback: 0xfffff, min: 1024, max: 2 ** 28 };
  const juteMaxBufferBytes = settings.lenientInteger('jute.maxbuffer', buffer, 'bytes');
  return {
    maxClientCnxns,
    maxCnxns,
    fourLetterWhitelist,
    leaderServes,
    globalOutstandingLimit,
    juteMaxBufferBytes,
  };
}

type Election = Pick<
  PeerConfig,
  | 'quorumListenOnAllIps'
  | 'electionPortBindRetry'
  | 'cnxTimeoutMs'
  | 'minNotificationIntervalMs'
  | 'maxNotificationIntervalMs'
>;

export function readElection(settings: Settings): Election {
  const electionAlg = settings.text('electionAlg');
  if (electionAlg !== undefined && electionAlg !== '3') {
    settings.problem('electionAlg', 'must be 3, fast leader election');
  }
  const milliseconds = (key: string, fallback: number): number =>
    settings.lenientInteger(key, { fallback, min: 1, max: INT_MAX }, 'milliseconds');
  const minNotificationIntervalMs = milliseconds('fastleader.minNotificationInterval', 200);
  const maxNotificationIntervalMs = milliseconds('fastleader.maxNotificationInterval', 60_000);
  if (minNotificationIntervalMs > maxNotificationIntervalMs) {
    const key = 'fastleader.minNotificationInterval';
    settings.problem(key, `must not be larger than the maximum, ${maxNotificationIntervalMs}`);
  }
  const attempts = { fallback: -1, min: -1, max: INT_MAX };
  const bindRetry = settings.lenientInteger('electionPortBindRetry', attempts);
  return {
    electionPortBindRetry: bindRetry < 0 ? undefined : bindRetry,
    quorumListenOnAllIps: settings.boolean('quorumListenOnAllIPs', false),
    cnxTimeoutMs: milliseconds('cnxTimeout', 5000),
    minNotificationIntervalMs,
    maxNotificationIntervalMs,
  };
}

type DataRules = Pick<PeerConfig, 'extendedTypesEnabled' | 'enforceQuota' | 'fsyncWarningMs'>;

export function readDataRules(settings: Settings): DataRules {
  if (!['yes', 'true', undefined].includes(settings.text('forceSync'))) {
    settings.warn(
      'forceSync',
      'has no effect: Picket always flushes to disk before it acknowledges a write',
    );
  }
  const extendedTypesEnabled = settings.flag('extendedTypesEnabled', true);
  const enforceQuota = settings.flag('enforceQuota', true);
  const range = { fallback: 1000, min: 0, max: INT_MAX };
  const fsyncWarningMs = settings.lenientInteger('fsync.warningthresholdms', range, 'milliseconds');
  return { extendedTypesEnabled, enforceQuota, fsyncWarningMs };
}

/**
 * Cleanup of containers and TTL znodes. The default interval is far shorter than ZooKeeper's, so
 * that TTL znodes expire promptly. An empty container is then kept as long as ZooKeeper keeps it on
 * average, or each use of a free lock would create and delete its parent.
 */
export function readContainers(settings: Settings): PeerConfig['containers'] {
  const integer = (key: string, fallback: number, min: number): number =>
    settings.lenientInteger(`znode.container.${key}`, { fallback, min, max: INT_MAX });
  return {
    checkIntervalMs: integer('checkIntervalMs', 1000, 1),
    maxPerMinute: integer('maxPerMinute', 10_000, 1),
    neverUsedMs: integer('maxNeverUsedIntervalMs', 0, 0),
    emptyMs: settings.text('znode.container.checkIntervalMs') === undefined ? 30_000 : 0,
  };
}
