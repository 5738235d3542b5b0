/** Resolves a configured host to the local address that a port listens on. */

import net from 'node:net';
import { errorCode } from '../../core/system-error.ts';
import { hasAddressPerInterface } from './mdns-scope.ts';
import { isLoopback, type NameResolver, systemResolver } from './names.ts';

export type ListenAddress =
  | {
      readonly isAvailable: true;
      /** Empty for all addresses. */
      readonly address: string;
      /** What a `.local` name resolves to, if connections must be filtered: see mdns-scope.ts. */
      readonly mdnsAddress?: string;
      /** A warning for the operator if the name unexpectedly resolves to loopback. */
      readonly warning?: string;
    }
  | { readonly isAvailable: false; readonly reason: string };

/**
 * Finds the address to listen on, and never rejects. An empty `host` means all addresses.
 * `peerHosts` are the hosts of the servers that must reach the port. The address in use, `current`,
 * is kept if `host` still resolves to it and it is as good as any other. `isJoinable` means that
 * servers at unknown hosts must reach the port while there are no `peerHosts`.
 */
export async function findListenAddress(
  host: string,
  peerHosts: readonly string[] = [],
  names: NameResolver = systemResolver,
  current: string | null = null,
  isJoinable = false,
): Promise<ListenAddress> {
  if (host === '') return { isAvailable: true, address: '' };
  let addresses: readonly string[];
  try {
    addresses = await names.lookUp(host);
  } catch (error) {
    return { isAvailable: false, reason: `the name ${host} is not known (${errorCode(error)})` };
  }
  const areLocal = await Promise.all(addresses.map((address) => names.isOwn(address)));
  const local = addresses.filter((_, index) => areLocal[index]);
  const [preferred] = local;
  if (preferred === undefined) {
    const label = isName(host) ? `${host} (${addresses.join(', ')})` : host;
    return { isAvailable: false, reason: `${label} is not an address of this machine` };
  }
  const isPrivate = peerHosts.length === 0 && !isJoinable;
  if (!isPrivate && !isLoopback(preferred) && (await hasAddressPerInterface(host, preferred))) {
    return {
      isAvailable: true,
      address: '',
      ...(peerHosts.length > 0 && { mdnsAddress: preferred }),
    };
  }
  if (!isLoopback(preferred) || !isName(host) || LOCALHOST.test(host)) {
    const kept = local.find((it) => it === current && net.isIP(it) === net.isIP(preferred));
    return { isAvailable: true, address: kept ?? preferred };
  }
  // The name resolves to loopback. This is common on Debian, which maps its hostname to 127.0.1.1.
  const problem = `${host} leads to ${preferred} here (see /etc/hosts), which others cannot reach`;
  if (isPrivate) return { isAvailable: true, address: preferred, warning: problem };
  if (peerHosts.length > 0 && (await areAllLoopback(peerHosts, names)))
    return { isAvailable: true, address: preferred };
  return {
    isAvailable: true,
    address: '',
    warning: `${problem}: listening on all addresses instead`,
  };
}

export function isName(host: string): boolean {
  return host !== '' && net.isIP(host) === 0;
}

/** Names that explicitly request loopback. */
const LOCALHOST = /(^|[.-])(localhost[46]?|loopback)(\.|$)/i;

/** A name that does not resolve yet counts as remote. */
async function areAllLoopback(hosts: readonly string[], names: NameResolver): Promise<boolean> {
  for (const host of hosts) {
    const addresses = await names.lookUp(host).catch(() => []);
    if (!addresses.some(isLoopback)) return false;
  }
  return true;
}
