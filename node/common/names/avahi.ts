/**
 * Asks the local Avahi daemon, on the socket that nss-mdns uses. It has a cache, and it receives on
 * port 5353, so it also works behind a firewall that drops the replies to a direct query.
 */
import net from 'node:net';
import { readSystemFile } from './hosts-file.ts';

const SOCKET = '/run/avahi-daemon/socket';
const CONFIG_FILE = '/etc/avahi/avahi-daemon.conf';

/** One IPv4 address, or null if the name is unknown. Rejects if Avahi does not run. */
export function askAvahi(name: string, timeoutMs: number): Promise<string | null> {
  return new Promise((resolve, reject) => {
    const socket = net.connect(SOCKET).unref();
    const timer = setTimeout(() => setImmediate(() => socket.destroy()), timeoutMs).unref();
    let response = '';
    socket.write(`RESOLVE-HOSTNAME-IPV4 ${name}\n`);
    socket.on('data', (chunk) => {
      response += chunk;
      if (response.includes('\n')) socket.destroy();
    });
    socket.on('error', reject).on('close', () => {
      clearTimeout(timer);
      // The line is "+ INTERFACE PROTOCOL NAME ADDRESS", or "-CODE MESSAGE".
      const [, address = ''] = /^\+ .* (\S+)\n/.exec(response) ?? [];
      resolve(net.isIPv4(address) ? address : null);
    });
  });
}

/** An operator who keeps Avahi off a network does not trust the names on it. */
export async function readAllowedInterfaces(): Promise<(name: string) => boolean> {
  const text = await readSystemFile(CONFIG_FILE);
  const [allowed, denied] = ['allow', 'deny'].map((verb) =>
    new RegExp(`^\\s*${verb}-interfaces\\s*=(.*)`, 'im').exec(text)?.[1]?.match(/[^\s,]+/g),
  );
  return (name) => (allowed?.includes(name) ?? true) && !denied?.includes(name);
}
