/** Validates the names of certificates, and derives the hosts that a board's certificate lists. */
import net from 'node:net';
import { domainToASCII } from 'node:url';
import { CommandError } from '../../management/command/command-error.ts';

/** X.509's limit for a common name. */
const NAME_BYTES_MAX = 64;
const HOSTS_MAX = 100;
const HOST_PATTERN = /^(?=.{1,253}$)\w[\w-]{0,62}(\.\w[\w-]{0,62})*$/;

/** Commands that run on a board use these hosts to reach the local server. */
export const LOOPBACK_HOSTS: readonly string[] = ['localhost', '127.0.0.1', '::1'];

/** The name is used as a file name, so it must be valid on every system that receives the file. */
export function parseName(text: string, option: string): string {
  const name = text.normalize('NFC');
  const refuse = (rule: string): never => {
    throw new CommandError(`${option} "${text.slice(0, 2 * NAME_BYTES_MAX)}": a name ${rule}`);
  };
  if (name === '' || Buffer.byteLength(name) > NAME_BYTES_MAX) {
    refuse(`must have 1 to ${NAME_BYTES_MAX} bytes`);
  }
  if (/[/\\:*?"<>|\p{C}\p{Zl}\p{Zp}]/u.test(name)) {
    refuse('cannot contain / \\ : * ? " < > | or control characters');
  }
  if (/^[.\s]|\s$/.test(name)) refuse('cannot start with a dot, or start or end with a space');
  return name;
}

/** Returns the form that a certificate holds: an address, or a lower-case ASCII host name. */
export function parseHost(text: string, option: string): string {
  const host = normalizeHost(text);
  if (host !== undefined) return host;
  const example = 'such as board1.local or 192.168.1.11, without a port';
  throw new CommandError(`${option}: "${text}" must be a host name or an IP address, ${example}`);
}

/** Adds the short and the mDNS form of each host name, and the loopback hosts. */
export function expandHosts(name: string, hosts: readonly string[]): string[] {
  const all = [normalizeHost(name) ?? [], hosts].flat().flatMap((host) => {
    if (net.isIP(host) || LOOPBACK_HOSTS.includes(host)) return [host];
    const [short = host] = host.split('.');
    return /^\d+$/.test(short) ? [host] : [host, short, `${short}.local`];
  });
  const unique = [...new Set([...all, ...LOOPBACK_HOSTS])];
  if (unique.length <= HOSTS_MAX) return unique;
  throw new CommandError(`--board ${name}: a certificate can list at most ${HOSTS_MAX} hosts`);
}

function normalizeHost(text: string): string | undefined {
  const bare = text.trim().replace(/^\[(.*)\]$/, '$1');
  if (net.isIPv4(bare)) return bare;
  // A certificate has no place for a zone, such as %eth0.
  if (net.isIPv6(bare)) return new URL(`http://[${bare.split('%')[0]}]`).hostname.slice(1, -1);
  // Check the input and the result: domainToASCII drops a path, and reads 10.1 as an IP address.
  if (!/^[\p{L}\p{M}\p{N}_.-]+$/u.test(bare)) return undefined;
  const host = domainToASCII(bare.replace(/\.$/, ''));
  return HOST_PATTERN.test(host) && !net.isIP(host) ? host : undefined;
}
