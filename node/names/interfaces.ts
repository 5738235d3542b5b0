/** This machine's network interfaces. */
import net from 'node:net';
import os from 'node:os';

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

/** The local addresses in the same subnet as `remote`. */
export function findAddressesNear(remote: string): string[] {
  const family = net.isIPv6(remote) ? 'ipv6' : 'ipv4';
  return listInterfaces().flatMap(({ address, cidr }) => {
    if (cidr === null || net.isIP(address) !== net.isIP(remote)) return [];
    const subnet = new net.BlockList();
    subnet.addSubnet(address, Number(cidr.split('/')[1]), family);
    return subnet.check(remote, family) ? address : [];
  });
}
