/**
 * The servers that a client may use: those of its connect string, which are never dropped, and the
 * members of a reconfigured ensemble. The list outlives the client's sessions.
 *
 * The order matters, because one connection attempt to an unresponsive address can use up a lock's
 * lease (lease.ts). The members are tried first only after one of them has proved reachable: behind
 * NAT or port forwarding, the client cannot reach their addresses.
 */
import {
  clientAddressOf,
  isAnyAddress,
  isLoopbackHost,
} from '../core/zab/membership/client-address.ts';
import { isReconfiguration } from '../core/zab/membership/configuration.ts';
import { isHost, parseServerLine, type ServerSpec } from '../core/zab/membership/server-line.ts';
import { parseConfigVersion } from '../core/zab/voter-list.ts';
import { formatHostPort, type HostPort } from './connect-string.ts';
import { shuffleItems } from './host-rotation.ts';

export class ServerList {
  private readonly configured: readonly HostPort[];
  private readonly random: () => number;
  private members: readonly HostPort[] = [];
  private areMembersReachable = false;
  /**
   * Whether to use the plain client port of each `server.N` line instead of its secure port. With
   * port unification, the plain port also accepts TLS.
   */
  private usesPlainPorts: boolean;

  constructor(configured: readonly HostPort[], isSecure: boolean, random = Math.random) {
    this.random = random;
    this.configured = configured;
    this.usesPlainPorts = !isSecure;
  }

  get hasMembers(): boolean {
    return this.members.length > 0;
  }

  /** The members to probe; empty once one of them is known to be reachable. */
  get unconfirmed(): readonly HostPort[] {
    return this.areMembersReachable ? [] : this.members;
  }

  confirmMembers(): void {
    this.areMembersReachable = true;
  }

  /** Updates the members from the config znode, as read from the server at `source`. */
  updateMembers(configText: string, source: HostPort): void {
    const servers = parseServers(configText);
    this.usesPlainPorts ||= servers.some((it) => it.clientPort === source.port);
    const addresses = servers.flatMap((server) => this.addressOf(server, source) ?? []);
    this.areMembersReachable ||= addresses.some((address) => isSame(address, source));
    // Ignore the list until the first reconfiguration: it only reflects one server's zoo.cfg.
    this.members = isReconfiguration(parseConfigVersion(configText)) ? addresses : [];
  }

  /** All servers, in the order in which to try them after the connection to `current` is lost. */
  ordered(current?: HostPort): HostPort[] {
    const groups = [this.configured, this.members].map((it) => shuffleItems(it, this.random));
    if (this.areMembersReachable) groups.reverse();
    const [preferred = [], others = []] = groups;
    const isCurrent = (host: HostPort): boolean => current !== undefined && isSame(host, current);
    // Retry `current` before the other group, whose addresses may all be unreachable.
    const hosts = [...preferred.filter((it) => !isCurrent(it)), ...preferred, ...others];
    return [...new Map(hosts.map((host) => [keyOf(host), host])).values()];
  }

  /** Undefined if the client cannot use the address, such as a remote server's `localhost`. */
  private addressOf(server: ServerSpec, source: HostPort): HostPort | undefined {
    const listed = this.usesPlainPorts ? server : server.secureClient;
    const { host, port } = clientAddressOf({ ...listed, host: server.host }, source.port);
    const isRemoteLoopback = isLoopbackHost(host) && !isLoopbackHost(source.host);
    if (isRemoteLoopback || isAnyAddress(host) || !isHost(host)) return undefined;
    return { host, port };
  }
}

/** Skips what it cannot parse, such as the lines of a later ZooKeeper version. */
function parseServers(configText: string): ServerSpec[] {
  return [...configText.matchAll(/^server\.(\d+)=(.*)$/gm)].flatMap(([, sid, value = '']) => {
    const parsed = parseServerLine(Number(sid), value);
    return typeof parsed === 'string' ? [] : parsed.server;
  });
}

function keyOf(address: HostPort): string {
  return formatHostPort(address).toLowerCase();
}

function isSame(a: HostPort, b: HostPort): boolean {
  return keyOf(a) === keyOf(b);
}
