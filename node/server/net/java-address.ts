/** Formats socket addresses as Java does, for scripts that parse `stat` and `cons`. */
import net from 'node:net';

const GROUPS = 8;

/** `/127.0.0.1:40318` (also for an IPv4-mapped address) or `/[0:0:0:0:0:0:0:1]:40318`. */
export function formatJavaAddress(address: string, port: number): string {
  const unmapped = unmapIpv4(address);
  return net.isIPv6(unmapped) ? `/[${expandIpv6(unmapped)}]:${port}` : `/${unmapped}:${port}`;
}

/** Converts an IPv4-mapped IPv6 address, as reported by a dual-stack socket, to plain IPv4. */
export function unmapIpv4(address: string): string {
  return address.replace(/^::ffff:(?=\d+\.)/i, '');
}

/** Extracts the address from the output of `formatJavaAddress`. */
export function parseRemoteAddress(remote: string): string {
  const text = remote.startsWith('/') ? remote.slice(1) : remote;
  const address = text.slice(0, text.lastIndexOf(':'));
  return address.startsWith('[') ? address.slice(1, -1) : address;
}

function expandIpv6(address: string): string {
  const [withoutZone = '', zone] = address.split('%');
  const [left = '', right] = withoutZone.split('::');
  const groups = left === '' ? [] : left.split(':');
  if (right !== undefined) {
    const tail = right === '' ? [] : right.split(':');
    while (groups.length + tail.length < GROUPS) groups.push('0');
    groups.push(...tail);
  }
  const text = groups.map((group) => Number.parseInt(group, 16).toString(16)).join(':');
  return zone === undefined ? text : `${text}%${zone}`;
}
