/**
 * Names and addresses as servers use them. IPv4 comes first, because Java listens on and connects
 * to only the IPv4 address, and Picket must interoperate with ZooKeeper servers.
 */

import net from 'node:net';
import { connectTcp, lookUp, lookUpPeer } from '../../common/names/resolver.ts';
import { ReadBuffers } from './read-buffers.ts';

export interface NameResolver {
  /** All addresses of a name, IPv4 first; an IP address resolves to itself. Rejects if none. */
  lookUp(host: string): Promise<readonly string[]>;
  /** Whether this machine can listen on the address now. */
  isOwn(address: string): Promise<boolean>;
}

export const systemResolver: NameResolver = {
  lookUp: (host) => lookUp(host).then(ipv4First),
  isOwn,
};

/** How often a name in use is re-resolved while its address may be changing. */
export const RESOLVE_INTERVAL_MS = 10_000;

/** Node's default of 250 ms would give up on a slow wireless link that works. */
const NEXT_ADDRESS_AFTER_MS = 1000;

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
  const options = {
    ...(onread && { onread }),
    host,
    port,
    autoSelectFamily: true,
    autoSelectFamilyAttemptTimeout: NEXT_ADDRESS_AFTER_MS,
  };
  const socket = connectTcp(options, (name, signal) => lookUpPeer(name, signal).then(ipv4First));
  return socket;
}

export function isLoopback(address: string): boolean {
  return address === '::1' || (net.isIPv4(address) && address.startsWith('127.'));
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

function ipv4First(addresses: readonly string[]): readonly string[] {
  return addresses.toSorted((a, b) => net.isIP(a) - net.isIP(b));
}
