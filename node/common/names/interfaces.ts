/** This machine's network interfaces. */
import net from 'node:net';
import os from 'node:os';
import { rangeBits } from '../../core/tree/acl/ip-match.ts';

/** One entry per address, without loopback. */
export function listInterfaces(): (os.NetworkInterfaceInfo & { name: string })[] {
  try {
    return Object.entries(os.networkInterfaces()).flatMap(([name, list = []]) =>
      list.filter((it) => !it.internal).map((it) => ({ ...it, name })),
    );
  } catch {
    // A sandbox may forbid the netlink socket.
    return [];
  }
}

/** The interfaces of container and VM engines, whose addresses repeat on every machine. */
const ENGINE_INTERFACE = /^(?:veth|(?:docker|podman|cni|cni-podman|virbr|lxcbr)\d|br-[\da-f]{12}$)/;

/** The addresses from which this board's programs may reach other boards. */
export function listBoardAddresses(): string[] {
  return listInterfaces().flatMap((it) => (ENGINE_INTERFACE.test(it.name) ? [] : it.address));
}

/** The networks that this machine is in, such as 10.0.0.0/24, except the link-local ones. */
export function listSubnets(): string[] {
  return listInterfaces().flatMap(({ address, cidr }) =>
    cidr === null || isLinkLocal(address) || address.startsWith('fe80:') ? [] : networkOf(cidr),
  );
}

/** Clears the host bits of a valid `ADDRESS/LENGTH`. */
function networkOf(cidr: string): string {
  const bits = rangeBits(cidr)?.slice('v4 '.length) ?? '';
  return `${formatAddressBits(bits.padEnd(cidr.includes(':') ? 128 : 32, '0'))}/${bits.length}`;
}

export function formatAddressBits(bits: string): string {
  const groups = (size: number): number[] =>
    Array.from(bits.matchAll(new RegExp(`.{${size}}`, 'g')), ([it]) => Number.parseInt(it, 2));
  if (bits.length === 32) return groups(8).join('.');
  const address = groups(16).map((it) => it.toString(16));
  return new net.SocketAddress({ address: address.join(':'), family: 'ipv6' }).address;
}

/** The local addresses in the same subnet as `remote`. */
export function findAddressesNear(remote: string): string[] {
  return listInterfaces().flatMap(({ address, cidr }) => (isInSubnet(remote, cidr) ? address : []));
}

/** An IPv4 address that a host gives itself, without DHCP. */
export function isLinkLocal(address: string): boolean {
  return address.startsWith('169.254.');
}

export function isInSubnet(address: string, cidr: string | null): boolean {
  const [base = '', prefix] = cidr?.split('/') ?? [];
  if (cidr === null || net.isIP(base) !== net.isIP(address)) return false;
  const family = net.isIPv6(address) ? 'ipv6' : 'ipv4';
  const subnet = new net.BlockList();
  subnet.addSubnet(base, Number(prefix), family);
  return subnet.check(address, family);
}
