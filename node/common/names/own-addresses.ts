/** Chooses the addresses at which other machines are most likely to reach this one. */
import fs from 'node:fs';
import { isInSubnet, isLinkLocal, listInterfaces } from './interfaces.ts';

export interface OwnAddress {
  /** The interface. */
  readonly name: string;
  readonly address: string;
  readonly cidr: string | null;
  readonly mac: string;
}

/** Networks of containers and virtual machines. Every board may have the same address on them. */
const HOST_ONLY =
  /^(docker|br-[\da-f]{12}|veth|virbr|vnet|vmnet|vboxnet|lx[cd]br|incusbr|podman|cni|flannel|cali|cilium|weave|kube-|nodelocaldns|hassio|balena|dummy)/;
const VPN = /^(tailscale|wg|tun|tap|utun|zt|nebula|ppp)/;
const WIRED = /^(eth|en|br\d|br-lan|vmbr|bond|vlan)/;
const WIRELESS = /^wl/;
/** Layer 3 tunnels have none, whatever their name. */
const NO_MAC = '00:00:00:00:00:00';

/** The best first. `peers` are addresses of other boards. */
export function listReachableAddresses(peers: readonly string[] = []): OwnAddress[] {
  return rankAddresses(listInterfaces(), readRoutes(), peers);
}

/** `routes` is the text of /proc/net/route. Omits host-only networks, unless a peer is on one. */
export function rankAddresses(
  all: readonly OwnAddress[],
  routes: string,
  peers: readonly string[] = [],
): OwnAddress[] {
  const gateways = parseGateways(routes);
  const remote = peers.filter((peer) => !all.some(({ address }) => address === peer));
  const rated = all.flatMap((own) => {
    const { name, address, cidr } = own;
    const hasPeer = remote.some((it) => isInSubnet(it, cidr));
    const gateway = gateways.find((it) => it.name === name && isInSubnet(it.address, cidr));
    // An IPv6 link-local address needs a zone, which differs on each machine.
    if (/^fe80:/i.test(address) || (HOST_ONLY.test(name) && !gateway && !hasPeer)) return [];
    // In order of weight; lower is better.
    const penalties = [
      !hasPeer,
      isTunnel(own),
      isLinkLocal(address),
      address.includes(':'),
      // keepalived's floating address. As a secondary one, it is listed after the primary.
      cidr?.endsWith('/32') || name.includes(':'),
      // Boards often share a switch, while only one has Wi-Fi and with it the default route.
      WIRELESS.test(name) || !(WIRED.test(name) || gateway),
      gateway?.metric ?? Number.MAX_SAFE_INTEGER,
      !WIRELESS.test(name),
    ];
    return { own, penalties: penalties.map(Number) };
  });
  return rated.sort((a, b) => compare(a.penalties, b.penalties)).map(({ own }) => own);
}

export function isTunnel({ name, mac }: OwnAddress): boolean {
  return VPN.test(name) || mac === NO_MAC;
}

function compare(a: readonly number[], b: readonly number[]): number {
  return a.map((it, index) => it - (b[index] ?? 0)).find((it) => it !== 0) ?? 0;
}

/** The default routes. Addresses are little-endian hexadecimal on every supported processor. */
function parseGateways(routes: string): { name: string; address: string; metric: number }[] {
  const lines = routes.matchAll(/^(\S+)\s+0{8}\s+(\w{8})(?:\s+\S+){3}\s+(\d+)\s+0{8}\b/gm);
  return Array.from(lines, ([, name = '', hex = '', metric]) => {
    return { name, address: Buffer.from(hex, 'hex').reverse().join('.'), metric: Number(metric) };
  });
}

function readRoutes(): string {
  try {
    return fs.readFileSync('/proc/self/net/route', 'latin1');
  } catch {
    return '';
  }
}
