/** This machine's names and addresses, for finding its `server.N` line without a myid file. */
import os from 'node:os';
import { attempt } from '../formats/optional-files.ts';

/** Host name, with and without its domain, with `.local` (mDNS), and every interface address. */
export function localNames(): string[] {
  const host = os.hostname();
  const short = host.split('.')[0] ?? host;
  const addresses = Object.values(os.networkInterfaces())
    .flatMap((addresses) => addresses ?? [])
    .map(({ address }) => address.split('%')[0] ?? address);
  return [...new Set([host, short, `${short}.local`, ...addresses])];
}

/** Without a lookup. */
export function isThisMachine(host: string): boolean {
  const names = ['localhost', '127.0.0.1', '::1', ...(attempt(localNames) ?? [])];
  return names.some((it) => it.toLowerCase() === host.toLowerCase());
}
