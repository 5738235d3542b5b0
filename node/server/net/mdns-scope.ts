/**
 * Finds the local addresses at which other servers dial this board's `.local` name. Multicast DNS
 * gives the name a different address on each interface, and a local lookup returns any one of them.
 * A port for such a name therefore binds all addresses, but keeps connections only to those that
 * the name has resolved to, and those on a network with another server.
 */
import net from 'node:net';
import { findInHostsFile } from '../../common/names/hosts-file.ts';
import { findAddressesNear, listInterfaces } from '../../common/names/interfaces.ts';
import { isMdnsName, queryMdns } from '../../common/names/mdns.ts';
import { unmapIpv4 } from './java-address.ts';
import { isLoopback, type NameResolver } from './names.ts';

const QUERY_TIMEOUT_MS = 1000;
const QUERIED_CALLERS_MAX = 8;

/** Whether other machines may resolve `host` to another of this machine's addresses. */
export async function hasAddressPerInterface(host: string, resolved: string): Promise<boolean> {
  if (!isMdnsName(host) || (await findInHostsFile(host)).length > 0) return false;
  return listInterfaces().some(({ address, family }) => family === 'IPv4' && address !== resolved);
}

class MdnsScope {
  private readonly addresses = new Set<string>();
  private readonly queriedCallers = new Set<string>();

  /** Adds `ownAddress` now, and the networks of `peerHosts` as their names resolve. */
  extend(ownAddress: string, peerHosts: readonly string[], names: NameResolver): void {
    this.addresses.add(ownAddress);
    for (const host of peerHosts) {
      names.lookUp(host).then(
        (peers) => {
          for (const address of peers.flatMap(findAddressesNear)) this.addresses.add(address);
        },
        // The board is offline. `admits` recognizes it when it connects.
        () => undefined,
      );
    }
  }

  /** If a refused caller turns out to be one of `peerHosts`, its next attempt is admitted. */
  admits(socket: net.Socket, peerHosts: readonly string[]): boolean {
    const local = unmapIpv4(socket.localAddress ?? '');
    const remote = unmapIpv4(socket.remoteAddress ?? '');
    if (this.addresses.has(local) || isLoopback(local) || local === remote) return true;
    if (net.isIPv4(remote)) void this.identify(remote, local, peerHosts);
    return false;
  }

  /**
   * Asks the caller's own responder for the servers' names. If two boards share several networks, a
   * system lookup reveals only one of them.
   */
  private async identify(
    remote: string,
    local: string,
    peerHosts: readonly string[],
  ): Promise<void> {
    const { queriedCallers } = this;
    if (queriedCallers.has(remote) || queriedCallers.size >= QUERIED_CALLERS_MAX) return;
    if (!findAddressesNear(remote).includes(local)) return;
    queriedCallers.add(remote);
    const options = { timeoutMs: QUERY_TIMEOUT_MS, hints: [remote], isUnicast: true };
    const queries = peerHosts.filter(isMdnsName).map(async (host) => {
      if ((await queryMdns(host, options)).length > 0) this.addresses.add(local);
    });
    await Promise.all(queries);
    queriedCallers.delete(remote);
  }
}

/** Shared by all ports, so that the quorum port admits a server that has sent its vote. */
export const mdnsScope = new MdnsScope();
