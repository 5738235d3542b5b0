/**
 * The connection between a client and a server, as an interface: TCP, unless the client is given
 * another one. Any other one behaves like `net.Socket`, order and back-pressure included.
 */
import net from 'node:net';
import { fillMessage } from '../core/system-error.ts';
import type { HostPort } from './connect-string.ts';

/** One connection; `net.Socket` is one. */
export interface Transport {
  on(event: 'data', listener: (chunk: Buffer) => void): unknown;
  on(event: 'error', listener: (error: Error) => void): unknown;
  on(event: 'close', listener: () => void): unknown;
  once(event: 'connect', listener: () => void): unknown;
  write(bytes: Uint8Array): unknown;
  /** Ends both directions at once; `close` follows. */
  destroy(): unknown;
}

/** Begins to connect: `connect`, or `error` and `close`, follow in a later turn. */
export type Dial = (to: HostPort) => Transport;

export const dialTcp: Dial = ({ host, port }) =>
  net.connect({ host, port, noDelay: true }).on('error', fillMessage);
