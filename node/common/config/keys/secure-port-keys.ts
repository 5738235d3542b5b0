/**
 * The keys that enable TLS for clients. A mistake in them never prevents startup: the secure port
 * stays closed, and the server still votes and serves its plain clients.
 */
import { isIP } from 'node:net';
import { isAnyAddress } from '../../../core/zab/membership/client-address.ts';
import { isHost } from '../../../core/zab/membership/server-line.ts';
import type { PeerConfig, ServerSpec } from '../peer-config.ts';
import type { Settings } from '../settings.ts';
import { normalizePunctuation } from '../text-file.ts';
import { readListenHost } from './zookeeper-keys.ts';

const PORT_KEY = 'secureClientPort';
const ADDRESS_KEY = 'secureClientPortAddress';
const UNIFICATION_KEY = 'client.portUnification';
const CLOSED = 'the secure port stays closed';

type SecurePort = Pick<
  PeerConfig,
  'secureClientPort' | 'secureClientPortAddress' | 'clientPortUnification' | 'tlsHandshakesMax'
>;

export function readSecurePort(
  settings: Settings,
  clientPort: number,
  self: ServerSpec | undefined,
): SecurePort {
  const port = readPort(settings, [clientPort, self?.quorumPort, self?.electionPort]);
  const address = readAddress(settings);
  if (settings.get(ADDRESS_KEY) !== undefined && settings.get(PORT_KEY) === undefined) {
    settings.warn(ADDRESS_KEY, `has no effect without ${PORT_KEY}`);
  }
  const listenHost = settings.text('clientPortAddress') || '0.0.0.0';
  if (clientPort === 0 && port !== 0 && address === undefined && !isAnyAddress(listenHost)) {
    const problem = 'does not apply to the secure port, which listens on all addresses';
    settings.warn('clientPortAddress', `${problem}; set ${ADDRESS_KEY}`);
  }
  const isUnified = settings.flag(UNIFICATION_KEY, false);
  if (isUnified && clientPort === 0)
    settings.warn(UNIFICATION_KEY, 'has no effect without clientPort');
  const limit = { fallback: -1, min: -1, max: 2 ** 31 - 1 };
  const handshakesMax = settings.lenientInteger('netty.server.outstandingHandshake.limit', limit);
  return {
    secureClientPort: address === null ? 0 : port,
    secureClientPortAddress: address == null || isAnyAddress(address) ? undefined : address,
    clientPortUnification: isUnified && clientPort !== 0,
    tlsHandshakesMax: Math.max(0, handshakesMax),
  };
}

/** Whether any client port is configured to accept TLS. */
export function offersClientTls(config: SecurePort): boolean {
  return config.secureClientPort !== 0 || config.clientPortUnification;
}

function readPort(settings: Settings, otherPorts: ReadonlyArray<number | undefined>): number {
  const text = normalizePunctuation(settings.text(PORT_KEY) ?? '0');
  const port = /^\+?\d{1,5}$/.test(text) ? Number(text) : Number.POSITIVE_INFINITY;
  if (port === 0 || (port <= 65_535 && !otherPorts.includes(port))) return port;
  const reason =
    port <= 65_535
      ? `is also the client, quorum or election port; use another port, or ${UNIFICATION_KEY}`
      : (settings.explain(PORT_KEY) ?? 'must be a port from 1 to 65535');
  settings.warn(PORT_KEY, `${reason}; ${CLOSED}`);
  return 0;
}

/** Null if the address is invalid. */
function readAddress(settings: Settings): string | undefined | null {
  const host = normalizePunctuation(settings.text(ADDRESS_KEY) ?? '').replace(/^\[(.*)\]$/, '$1');
  const isValid = host === '' || isIP(host) !== 0 || (isHost(host) && !host.includes(':'));
  if (isValid) return readListenHost(settings, ADDRESS_KEY);
  const reason = 'must be an address or a name of this machine, without a port';
  settings.warn(ADDRESS_KEY, `${settings.explain(ADDRESS_KEY) ?? reason}; ${CLOSED}`);
  return null;
}
