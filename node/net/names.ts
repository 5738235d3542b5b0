/**
 * Host name resolution. A lookup returns all addresses, IPv4 first, because Java listens on and
 * connects to only the IPv4 address, and Picket must interoperate with ZooKeeper servers.
 */

import dns from 'node:dns/promises';
import net from 'node:net';
import { setTimeout } from 'node:timers/promises';
import { fillMessage } from '../core/system-error.ts';
import { ReadBuffers } from './read-buffers.ts';

export interface NameResolver {
  /** All addresses of a name, IPv4 first; an IP address resolves to itself. Rejects if none. */
  lookUp(host: string): Promise<readonly string[]>;
  /** Whether this machine can listen on the address now. */
  isOwn(address: string): Promise<boolean>;
}

export const systemResolver: NameResolver = { lookUp, isOwn };

/** How often a name in use is re-resolved, since DHCP may change its address. */
export const RESOLVE_INTERVAL_MS = 10_000;

/** Node's default of 250 ms would give up on a slow wireless link that works. */
const NEXT_ADDRESS_AFTER_MS = 1000;
/** How long a connection attempt waits for DNS before it uses the cached addresses. */
const USE_CACHE_AFTER_MS = 250;

export interface DialOptions {
  readonly host: string;
  readonly port: number;
  /** Reads into `ReadBuffers`. The caller must listen for `data` at once, and must not add TLS. */
  readonly isBulk?: boolean;
}

/** Connects to the first address of `host` that accepts. */
export function dial({ host, port, isBulk = false }: DialOptions): net.Socket {
  const buffers = isBulk ? new ReadBuffers() : null;
  const onread = buffers && {
    buffer: () => buffers.next(),
    callback: (length: number): boolean => socket.emit('data', buffers.take(length)),
  };
  const socket = net.connect({
    ...(onread && { onread }),
    host,
    port,
    autoSelectFamily: true,
    autoSelectFamilyAttemptTimeout: NEXT_ADDRESS_AFTER_MS,
    lookup: (name, _options, result) => {
      lookUpOrUseCache(name).then(
        (resolved) => result(null, resolved.map(withFamily)),
        (error: Error) => result(error, []),
      );
    },
  });
  return socket.on('error', fillMessage);
}

export function isLoopback(address: string): boolean {
  return address === '::1' || (net.isIPv4(address) && address.startsWith('127.'));
}

/** Lookups in progress. Callers share them, so an unresponsive name server causes no pile-up. */
const pending = new Map<string, Promise<readonly string[]>>();
const addressCache = new Map<string, readonly string[]>();

/**
 * Falls back to cached addresses. An election must not wait for a name server that is down. Nor may
 * it queue behind slow lookups of offline boards (Node runs only two lookups at a time).
 */
function lookUpOrUseCache(name: string): Promise<readonly string[]> {
  const cached = addressCache.get(name);
  if (cached === undefined) return lookUp(name);
  const cacheFallback = setTimeout(USE_CACHE_AFTER_MS, cached, { ref: false });
  return Promise.race([lookUp(name).catch(() => cached), cacheFallback]);
}

function lookUp(host: string): Promise<readonly string[]> {
  if (net.isIP(host) !== 0) return Promise.resolve([host]);
  const result = pending.get(host) ?? systemLookup(host).finally(() => pending.delete(host));
  pending.set(host, result);
  return result;
}

async function systemLookup(name: string): Promise<readonly string[]> {
  const resolved = await dns.lookup(name, { all: true });
  resolved.sort((a, b) => a.family - b.family);
  const addresses = [...new Set(resolved.map(({ address }) => address))];
  addressCache.set(name, addresses);
  return addresses;
}

/** Checks by binding, because the interface list omits 127.0.1.1 and unplugged interfaces. */
function isOwn(address: string): Promise<boolean> {
  if (address === '127.0.0.1' || address === '0.0.0.0') return Promise.resolve(true);
  return new Promise((resolve) => {
    const probe = net.createServer((socket) => socket.destroy());
    probe.once('error', () => resolve(false));
    probe.listen({ host: address, port: 0 }, () => probe.close(() => resolve(true)));
  });
}

function withFamily(address: string): { address: string; family: number } {
  return { address, family: net.isIP(address) };
}
