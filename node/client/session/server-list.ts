/**
 * The servers that a client may use: the named ones of its connect string, which are never dropped,
 * and those that it learns from a reconfigured ensemble. The list outlives the client's sessions.
 *
 * Named servers come first, because the application chose them, often for being near. But one
 * attempt at an unresponsive address can use up a lock's lease (lease.ts), so those that have left
 * the ensemble or are silent come last. That applies only after a member has proved reachable:
 * behind NAT or port forwarding, the client cannot reach their addresses.
 */
import {
  clientAddressOf,
  isAnyAddress,
  isLoopbackHost,
} from '../../core/zab/membership/client-address.ts';
import { isReconfiguration } from '../../core/zab/membership/configuration.ts';
import { isHost, parseServerLine, type ServerSpec } from '../../core/zab/membership/server-line.ts';
import { parseConfigVersion } from '../../core/zab/voter-list.ts';
import { formatHostPort, type HostPort } from './connect-string.ts';
import { shuffleItems } from './host-rotation.ts';

export class ServerList {
  private readonly configured: readonly HostPort[];
  private readonly random: () => number;
  private members: readonly HostPort[] = [];
  private areMembersReachable = false;
  /** The ids under which named servers have been listed. A missing address may be only an alias. */
  private readonly namedSids = new Map<string, number>();
  private memberSids: ReadonlySet<number> = new Set();
  private silent = new Set<string>();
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

  isNamed(address: HostPort): boolean {
    return this.configured.some((it) => isSame(it, address));
  }

  /**
   * The named servers that count as silent until they respond to a probe: those that the member
   * list lacks, or all if the client has had to resort to a learned server.
   */
  doubtful(current: HostPort): HostPort[] {
    if (!this.hasMembers || !this.areMembersReachable) return [];
    return this.findDoubtful(current);
  }

  setSilent(address: HostPort, isSilent: boolean): void {
    if (isSilent) this.silent.add(keyOf(address));
    else this.silent.delete(keyOf(address));
  }

  /** Updates the members from the config znode, as read from the server at `source`. */
  updateMembers(configText: string, source: HostPort): void {
    const servers = parseServers(configText);
    this.usesPlainPorts ||= servers.some((it) => it.clientPort === source.port);
    const addresses = servers.flatMap((server) => {
      const address = this.addressOf(server, source);
      if (address && this.isNamed(address)) this.namedSids.set(keyOf(address), server.sid);
      return address ?? [];
    });
    this.memberSids = new Set(servers.map(({ sid }) => sid));
    this.areMembersReachable ||= addresses.some((address) => isSame(address, source));
    // Ignore the list until the first reconfiguration: it only reflects one server's zoo.cfg.
    this.members = isReconfiguration(parseConfigVersion(configText)) ? addresses : [];
    this.silent = new Set(this.findDoubtful(source).map(keyOf));
  }

  /** All servers, in the order in which to try them after the connection to `current` is lost. */
  ordered(current?: HostPort): HostPort[] {
    const [named = [], learned = []] = [
      this.configured,
      this.members.filter((it) => !this.isNamed(it)),
    ].map((it) => shuffleItems(it, this.random));
    const isLate = (host: HostPort): boolean =>
      this.hasMembers &&
      this.areMembersReachable &&
      (this.hasLeft(host) || this.silent.has(keyOf(host)));
    const isCurrent = (host: HostPort): boolean => current !== undefined && isSame(host, current);
    const hosts = [named.filter((it) => !isLate(it)), learned, named.filter(isLate)].flatMap(
      (group) => [...group.filter((it) => !isCurrent(it)), ...group],
    );
    return [...new Map(hosts.map((host) => [keyOf(host), host])).values()];
  }

  private findDoubtful(current: HostPort): HostPort[] {
    const trusted = this.isNamed(current) ? [current, ...this.members] : [];
    return this.configured.filter(
      (host) => !this.hasLeft(host) && !trusted.some((it) => isSame(it, host)),
    );
  }

  private hasLeft(named: HostPort): boolean {
    const sid = this.namedSids.get(keyOf(named));
    return sid !== undefined && !this.memberSids.has(sid);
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
