/** Resolves a configured host to the local address that a port listens on. */
import net from 'node:net';
import { errorCode } from '../core/system-error.ts';
import { isLoopback, type Names, systemNames } from './names.ts';

export type ListenAddress =
  | {
      readonly isAvailable: true;
      /** Empty for all addresses. */
      readonly address: string;
      /** A warning for the operator if the address is not what the name suggests. */
      readonly warning?: string;
    }
  | { readonly isAvailable: false; readonly reason: string };

/**
 * Finds the address to listen on, and never rejects. An empty `host` means all addresses. `others`
 * are the hosts of the servers that must reach the port. Among equally good addresses, `current` is
 * preferred.
 */
export async function findListenAddress(
  host: string,
  others: readonly string[] = [],
  names: Names = systemNames,
  current: string | null = null,
): Promise<ListenAddress> {
  if (host === '') return { isAvailable: true, address: '' };
  let all: readonly string[];
  try {
    all = await names.lookUp(host);
  } catch (error) {
    return { isAvailable: false, reason: `the name ${host} is not known (${errorCode(error)})` };
  }
  const areOwn = await Promise.all(all.map((address) => names.isOwn(address)));
  const own = all.filter((_, index) => areOwn[index]);
  const [best] = own;
  if (best === undefined) {
    const what = isName(host) ? `${host} (${all.join(', ')})` : host;
    return { isAvailable: false, reason: `${what} is not an address of this machine` };
  }
  if (!isLoopback(best) || !isName(host) || LOCALHOST.test(host)) {
    const kept = own.find((address) => address === current && net.isIP(address) === net.isIP(best));
    return { isAvailable: true, address: kept ?? best };
  }
  // Debian's /etc/hosts maps the machine's own name to 127.0.1.1.
  const problem = `${host} leads to ${best} here (see /etc/hosts), which others cannot reach`;
  if (others.length === 0) return { isAvailable: true, address: best, warning: problem };
  if (await areAllLocal(others, names)) return { isAvailable: true, address: best };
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
async function areAllLocal(hosts: readonly string[], names: Names): Promise<boolean> {
  for (const host of hosts) {
    const addresses = await names.lookUp(host).catch(() => []);
    if (!addresses.some(isLoopback)) return false;
  }
  return true;
}
