/**
 * The `net` module handles all traffic with other machines: the client, election and quorum ports,
 * and dying gasp datagrams. It converts between bytes and messages for the modules above it. A
 * misbehaving peer or client must lose only its own connection, and every queue must be bounded.
 *
 * This file defines the subset of `node:net` that the ports use. The simulator implements the same
 * interfaces and both pass the same contract tests, so simulator results for broken and stalled
 * connections apply to the production code.
 */
import type { DialOptions, NameResolver } from './names.ts';

/** One connection: a `net.Socket`, or one end of an in-process pair (socket-pair.ts). */
export interface Socket {
  readonly localAddress?: string | undefined;
  readonly localPort?: number | undefined;
  readonly remoteAddress?: string | undefined;
  readonly remotePort?: number | undefined;
  /** Bytes written but not yet accepted by the kernel. */
  readonly writableLength: number;
  readonly destroyed: boolean;
  /** TCP is connected, but a TLS or SASL handshake is not complete. */
  readonly isHandshaking?: boolean;
  /** The other end has proved the cluster key. */
  readonly isAuthenticated?: boolean;
  /**
   * Checks the server id that the peer claims against its certificate. Returns the reason for
   * rejecting it, or null.
   */
  checkClaimedSid?(sid: number | null): string | null;
  on(event: 'data', listener: (chunk: Buffer) => void): unknown;
  on(event: 'error', listener: (error: Error) => void): unknown;
  on(event: 'close' | 'end', listener: () => void): unknown;
  once(event: 'connect' | 'close' | 'drain', listener: () => void): unknown;
  off(event: 'data', listener: (chunk: Buffer) => void): unknown;
  off(event: 'error', listener: (error: Error) => void): unknown;
  /** Returns false if the bytes were buffered; `drain` follows. */
  write(bytes: Uint8Array, done?: () => void): boolean;
  /** The writes between these two calls use one system call. */
  cork?(): void;
  uncork?(): void;
  end(): unknown;
  /** With an error, `error` is emitted before `close`. */
  destroy(error?: Error): unknown;
  pause(): unknown;
  resume(): unknown;
  setNoDelay(isOn: boolean): unknown;
  setKeepAlive(isOn: boolean, initialDelayMs?: number): unknown;
}

export type Caller = Pick<Socket, 'remoteAddress' | 'isAuthenticated'>;

export interface ListenEndpoint {
  readonly host: string;
  readonly port: number;
  readonly backlog?: number;
}

/** A listening port, such as a `net.Server`. */
export interface Server {
  readonly listening: boolean;
  listen(at: ListenEndpoint, ready: () => void): unknown;
  address(): { readonly port: number } | string | null;
  close(done: () => void): unknown;
  on(event: 'error', listener: (error: Error) => void): unknown;
  once(event: 'error', listener: (error: Error) => void): unknown;
  off(event: 'error', listener: (error: Error) => void): unknown;
  off(event: 'listening', listener: () => void): unknown;
}

/** A bound UDP port. */
export interface DatagramPort {
  /** Sends immediately, with no delivery confirmation. */
  send(bytes: Uint8Array, to: { readonly host: string; readonly port: number }): void;
  /** Closes the port after pending datagrams have been sent. */
  close(): void;
}

export interface Network extends NameResolver {
  /** `allowHalfOpen`: the server can still write after a client has half-closed. */
  createServer(
    options: { readonly allowHalfOpen: boolean },
    onConnection: (socket: Socket) => void,
  ): Server;
  /**
   * Starts connecting; `connect`, or `error` and `close`, are emitted asynchronously. `sid` is the
   * server that is expected at that address.
   */
  connect(to: DialOptions & { readonly sid?: number }): Socket;
  /** Rejects if the port cannot be bound. `peers` are the destinations; `from` is `host:port`. */
  bindDatagrams(
    at: { readonly host: string; readonly port: number },
    peers: ReadonlyArray<{ readonly host: string; readonly port: number }>,
    onDatagram: (bytes: Uint8Array, from: string) => void,
  ): Promise<DatagramPort>;
}
