/**
 * This machine's names and addresses. Without a myid file, they are compared with the hosts of the
 * `server.N` lines.
 */
import os from 'node:os';

/** Host name, with and without its domain, with `.local` (mDNS), and every interface address. */
export function localNames(): string[] {
  const host = os.hostname();
  const short = host.split('.')[0] ?? host;
  const addresses = Object.values(os.networkInterfaces())
    .flatMap((addresses) => addresses ?? [])
    .map(({ address }) => address.split('%')[0] ?? address);
  return [...new Set([host, short, `${short}.local`, ...addresses])];
}
