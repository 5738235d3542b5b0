/** Finds out whether something listens on a port. */
import type { HostPort } from '../client/connect-string.ts';
import { errorCode } from '../core/system-error.ts';
import { dial } from '../net/names.ts';

/** `silent`: no answer in time, or no route. */
export type PortState = 'open' | 'refused' | 'silent';

/** Allows for one lost SYN, and for the second address of a name. */
const CONNECT_TIMEOUT_MS = 2500;

/** Connects and closes. */
export function probePort(address: HostPort): Promise<PortState> {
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
