/** Reaches this board's server as the super user, and regardless of its connection limits. */
import fs from 'node:fs';
import net from 'node:net';
import path from 'node:path';
import { formatHostPort, type HostPort } from '../../../client/session/connect-string.ts';
import { withLogins } from '../../../client/session/login.ts';
import type { Dial } from '../../../client/session/transport.ts';
import { localAddress } from '../../../server/net/local/local-link.ts';
import { accessErrorCode } from '../../../storage/log/denied-access.ts';
import { RESERVE_SOCKET } from '../../../storage/log/layout.ts';
import type { Target } from './target.ts';

/** Dials `own` through the socket in the data directory, if this user may open it. */
export function withReserve(target: Target, dataDir: string, own: HostPort | undefined): Target {
  if (own === undefined) return target;
  const connect: Dial = () => net.connect(localAddress(dataDir, RESERVE_SOCKET));
  const dialReserve = withLogins(connect, target.logins);
  const isOpen = () => !accessErrorCode(path.join(dataDir, RESERVE_SOCKET), fs.constants.W_OK);
  const dial: Dial = (address) => {
    const isOwn = formatHostPort(address) === formatHostPort(own);
    return isOwn && isOpen() ? dialReserve(address) : target.dial(address);
  };
  return { ...target, dial, hosts: target.hosts.map((host) => ({ ...host, dial })) };
}
