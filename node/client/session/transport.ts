/**
 * The client's transport interface. The default is TCP; other implementations must behave like
 * `net.Socket`, including ordering and backpressure.
 */

import { connectTcp } from '../../common/names/resolver.ts';
import type { HostPort } from './connect-string.ts';

/** One connection, such as a `net.Socket`. */
export interface Transport {
  /** These are known while a TCP connection is open. */
  readonly localAddress?: string | undefined;
  readonly remoteAddress?: string | undefined;
  readonly remotePort?: number | undefined;
  on(event: 'data', listener: (chunk: Buffer) => void): unknown;
  on(event: 'error', listener: (error: Error) => void): unknown;
  on(event: 'close', listener: () => void): unknown;
  once(event: 'connect', listener: () => void): unknown;
  write(bytes: Uint8Array): unknown;
  /** Closes both directions immediately; `close` follows. */
  destroy(): unknown;
}

/** Starts connecting. Either `connect`, or `error` and `close`, are emitted asynchronously. */
export type Dial = (address: HostPort) => Transport;

/** An address, and how to connect to it. */
export interface Endpoint extends HostPort {
  /** Default: TCP, without a login. */
  readonly dial?: Dial | undefined;
  /** Whether `dial` uses TLS. */
  readonly isSecure?: boolean | undefined;
}

export const dialTcp: Dial = ({ host, port }) => connectTcp({ host, port, noDelay: true });

/** The errors which mean that the other side closed the connection. */
export const CLOSE_CODES = ['ECONNRESET', 'EPIPE'];
/** A server closes a connection over its limits without a word. */
export const LIMIT_HINT = 'this address may have reached maxClientCnxns (default: 60)';
