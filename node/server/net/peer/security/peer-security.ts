/** The interface for TLS and SASL on the election and quorum ports, and its no-op version. */
import type { Network } from '../../network.ts';
import type { DialRefusals } from './refusals.ts';

export type PeerPortName = 'election' | 'quorum';

export interface PeerSecurity {
  readonly refusals: DialRefusals;
  /** Whether all open connections to other servers are encrypted; undefined if there are none. */
  readonly isEncrypted: boolean | undefined;
  /** Servers with another cluster key keep connecting. Anyone can cause this. */
  readonly hasOtherKeyCallers?: boolean;
  /** Wraps `network` so that a port sees only connections whose handshakes have succeeded. */
  protect(network: Network, port: PeerPortName): Network;
  /** The hosts that certificates must match, by sid. Absent if there are no certificates. */
  readonly hosts?: Map<number, string> | undefined;
  /** Closes incomplete handshakes. */
  close(): void;
}

/** Leaves connections unprotected, but detects when another server requires TLS or SASL. */
export function unprotected(refusals: DialRefusals): PeerSecurity {
  return {
    refusals,
    isEncrypted: false,
    protect: (network) => ({
      ...network,
      connect: (to) => {
        const socket = network.connect(to);
        if (to.sid !== undefined) refusals.watch(socket, to.sid);
        return socket;
      },
    }),
    close: () => undefined,
  };
}
