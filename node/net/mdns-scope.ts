/**
 * Finds the local addresses at which other servers dial this board's `.local` name. Multicast DNS
 * gives the name a different address on each interface, and a local lookup returns any one of them.
 * A port for such a name therefore binds all addresses, but keeps connections only to those that
 * the name has resolved to, and those on a network with another server.
 */
import dns from 'node:dns/promises';
import net from 'node:net';
import os from 'node:os';
import { unmapIpv4 } from './java-address.ts';
import { isLoopback, type NameResolver } from './names.ts';
import { isInHostsFile } from './resolver-process.ts';

const MDNS_NAME = /^[^.]+\.local\.?$/i;
const MDNS_PORT = 5353;
const QUERY_TIMEOUT_MS = 1000;
const QUERIED_CALLERS_MAX = 8;

/** Whether other machines may resolve `host` to another of this machine's addresses. */
export async function hasAddressPerInterface(host: string, resolved: string): Promise<boolean> {
  if (!MDNS_NAME.test(host) || (await isInHostsFile(host))) return false;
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
    const resolver = new dns.Resolver({ timeout: QUERY_TIMEOUT_MS, tries: 1 });
    resolver.setServers([`${remote}:${MDNS_PORT}`]);
    const queries = peerHosts.filter((it) => MDNS_NAME.test(it)).map((it) => resolver.resolve4(it));
    const answers = await Promise.any(queries).catch(() => []);
    if (answers.length > 0) this.addresses.add(local);
    resolver.cancel();
    queriedCallers.delete(remote);
  }
}

/** Shared by all ports, so that the quorum port admits a server that has sent its vote. */
export const mdnsScope = new MdnsScope();

/** The local addresses in the same subnet as `remote`. */
function findAddressesNear(remote: string): string[] {
  const family = net.isIPv6(remote) ? 'ipv6' : 'ipv4';
  return listInterfaces().flatMap(({ address, cidr }) => {
    if (cidr === null || net.isIP(address) !== net.isIP(remote)) return [];
    const subnet = new net.BlockList();
    subnet.addSubnet(address, Number(cidr.split('/')[1]), family);
    return subnet.check(remote, family) ? address : [];
  });
}

function listInterfaces(): os.NetworkInterfaceInfo[] {
  try {
    return Object.values(os.networkInterfaces()).flatMap((list = []) =>
      list.filter((it) => !it.internal),
    );
  } catch {
    // A sandbox may forbid the netlink socket.
    return [];
  }
}
