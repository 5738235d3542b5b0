/** Checks whether a board is running. Its kernel answers TCP even if no program is listening. */

import { connectTcp, lookUpPeer } from '../../../node/common/names/resolver.ts';
import { errorCode } from '../../../node/core/system-error.ts';
import type { NetAddress } from '../../../node/server/net/sockets.ts';

export interface LivenessProbe {
  isReachable(): Promise<boolean>;
}

const TIMEOUT_MS = 1000;
/** These errors come from the remote kernel. */
const REMOTE_ERROR_CODES: ReadonlySet<string> = new Set(['ECONNREFUSED', 'ECONNRESET']);

/** Resolves the name now, because a board stops answering name queries early in its shutdown. */
export async function createLivenessProbe({ host, port }: NetAddress): Promise<LivenessProbe> {
  const addresses = await lookUpPeer(host).catch(() => [host]);
  const isReachable = async (): Promise<boolean> => {
    const replies = addresses.map((address) => probeAddress({ host: address, port }));
    return (await Promise.all(replies)).includes(true);
  };
  return { isReachable };
}

function probeAddress(address: NetAddress): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connectTcp(address);
    const timer = setTimeout(() => socket.destroy(), TIMEOUT_MS);
    let hasReply = false;
    socket.once('connect', () => {
      hasReply = true;
      socket.destroy();
    });
    socket.once('error', (error) => {
      hasReply = REMOTE_ERROR_CODES.has(errorCode(error));
    });
    socket.once('close', () => {
      clearTimeout(timer);
      resolve(hasReply);
    });
  });
}
