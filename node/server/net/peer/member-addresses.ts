/**
 * The IP addresses of the ensemble's members. If servers do not authenticate each other, only these
 * addresses may send a configuration or forward a `reconfig`. Otherwise, one packet from any host
 * could replace the membership.
 */
import type { Timers } from '../../../core/clock.ts';
import { unmapIpv4 } from '../java-address.ts';
import { isName } from '../listen-address.ts';
import { isLoopback, type NameResolver } from '../names.ts';

/**
 * An unknown source address may be a server with a new DHCP lease, so it triggers new lookups, at
 * most once per interval.
 */
const LOOKUP_INTERVAL_MS = 1000;

export class MemberAddresses {
  private readonly names: NameResolver;
  private readonly timers: Timers;
  private addressesByHost = new Map<string, readonly string[]>();
  private nextLookupAtMs = Number.NEGATIVE_INFINITY;

  constructor(names: NameResolver, timers: Timers) {
    this.names = names;
    this.timers = timers;
  }

  setHosts(hosts: readonly string[]): void {
    const previous = this.addressesByHost;
    this.addressesByHost = new Map(hosts.map((host) => [host, previous.get(host) ?? [host]]));
    for (const host of hosts) if (!previous.has(host)) this.lookUp(host);
  }

  includes(remoteAddress: string): boolean {
    const source = unmapIpv4(remoteAddress);
    const addresses = [...this.addressesByHost.values()].flat();
    // Treat all loopback addresses as equal: the kernel may choose any of them as the source.
    if (addresses.some((it) => it === source || (isLoopback(it) && isLoopback(source))))
      return true;
    if (this.timers.nowMs() < this.nextLookupAtMs) return false;
    this.nextLookupAtMs = this.timers.nowMs() + LOOKUP_INTERVAL_MS;
    this.refresh();
    return false;
  }

  refresh(): void {
    for (const host of this.addressesByHost.keys()) this.lookUp(host);
  }

  private lookUp(host: string): void {
    if (!isName(host)) return;
    this.names.lookUp(host).then(
      (addresses) => {
        if (this.addressesByHost.has(host)) this.addressesByHost.set(host, addresses);
      },
      // Keep the previous addresses. The election and quorum ports log failed lookups.
      () => undefined,
    );
  }
}
