/** Finds out whether something listens on a port. */
import type { HostPort } from '../../client/session/connect-string.ts';
import type { LookupError } from '../../common/names/lookup-error.ts';
import { findLookupError } from '../../common/names/resolver.ts';
import { formatServers } from '../../core/boards/domains.ts';
import { errorCode } from '../../core/system-error.ts';
import { dial } from '../net/names.ts';

/** `silent`: no answer in time, or no route. */
export type PortState = 'open' | 'refused' | 'silent';

/** Allows for one lost SYN, and for the second address of a name. */
const CONNECT_TIMEOUT_MS = 2500;

/** Connects and closes. */
export async function probePort(address: HostPort): Promise<PortState> {
  const result = await probeNamedPort(address);
  return typeof result === 'string' ? result : 'silent';
}

/** For callers that must tell a silent board from a name without an address. */
export async function probeNamedPort(address: HostPort): Promise<PortState | LookupError> {
  return (await findLookupError(address.host)) ?? (await connectOnce(address));
}

/** Why missing servers may be running after all: their lookups did not finish. */
export function explainUnchecked(lookupErrors: Iterable<[number, LookupError]>): string | null {
  const unchecked = [...lookupErrors].filter(([, it]) => it.isUnfinished).sort(([a], [b]) => a - b);
  const error = unchecked[0]?.[1];
  if (error === undefined) return null;
  const servers = formatServers(unchecked.map(([sid]) => sid));
  const remedy = 'Repair name resolution, or add each name to /etc/hosts';
  return `${servers} may be running: ${error.message}. ${remedy}`;
}

function connectOnce(address: HostPort): Promise<PortState> {
  return new Promise((resolve) => {
    const socket = dial(address);
    const finish = (state: PortState): void => {
      clearTimeout(timer);
      socket.destroy();
      resolve(state);
    };
    // If this process was paused, setImmediate lets a completed connection be noticed first.
    const timer = setTimeout(() => setImmediate(finish, 'silent'), CONNECT_TIMEOUT_MS);
    socket.once('connect', () => finish('open'));
    socket.on('error', (error) => {
      const code = errorCode(error);
      // A reset counts as open: a non-leader immediately resets connections to its quorum port.
      finish(code === 'ECONNREFUSED' ? 'refused' : code === 'ECONNRESET' ? 'open' : 'silent');
    });
  });
}
