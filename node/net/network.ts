/**
 * The room for all traffic with other machines: the client port, the election and quorum ports of
 * the peers, and the datagram by which a dying peer says so. Bytes come in and messages go out to
 * the rooms above, and the other way round. Never may a bad peer or client cost more than its own
 * connection, nor a queue grow without a limit.
 *
 * This file has the interfaces between the ports and TCP: just what they use of `node:net`. The
 * simulator puts its own network behind them, and both pass the same contract suite, so what the
 * simulator proves about cut and stalled connections holds for the code that ships.
 */
import net from 'node:net';
import { dial, type Names, systemNames } from './names.ts';
import { bindUdp } from './peer/udp-port.ts';

/** One connection; `net.Socket` is one, and so is each end of a pair (socket-pair.ts). */
export interface Socket {
  readonly localAddress?: string | undefined;
  readonly remoteAddress?: string | undefined;
  readonly remotePort?: number | undefined;
  /** Bytes written that the kernel has not taken yet. */
  readonly writableLength: number;
  readonly destroyed: boolean;
  on(event: 'data', listener: (chunk: Buffer) => void): unknown;
  on(event: 'error', listener: (error: Error) => void): unknown;
  on(event: 'close' | 'end', listener: () => void): unknown;
  once(event: 'connect' | 'close' | 'drain', listener: () => void): unknown;
  off(event: 'data', listener: (chunk: Buffer) => void): unknown;
  off(event: 'error', listener: (error: Error) => void): unknown;
  /** False when the bytes have to wait; `drain` follows. */
  write(bytes: Uint8Array, done?: () => void): boolean;
  end(): unknown;
  /** With an error, `error` comes before `close`. */
  destroy(error?: Error): unknown;
  pause(): unknown;
  resume(): unknown;
  setNoDelay(isOn: boolean): unknown;
  setKeepAlive(isOn: boolean, initialDelayMs?: number): unknown;
}

export interface ListenAt {
  readonly host: string;
  readonly port: number;
  readonly backlog?: number;
}

/** A listening port; `net.Server` is one. */
export interface Server {
  readonly listening: boolean;
  listen(at: ListenAt, ready: () => void): unknown;
  address(): { readonly port: number } | string | null;
  close(done: () => void): unknown;
  on(event: 'error', listener: (error: Error) => void): unknown;
  once(event: 'error', listener: (error: Error) => void): unknown;
  off(event: 'error', listener: (error: Error) => void): unknown;
  off(event: 'listening', listener: () => void): unknown;
}

/** A bound UDP port. */
export interface DatagramPort {
  /** Sends at once; the sender does not learn whether the datagram arrives. */
  send(bytes: Uint8Array, to: { readonly host: string; readonly port: number }): void;
  /** Closes the port after the datagrams that were sent have left. */
  close(): void;
}

export interface Network extends Names {
  /** `allowHalfOpen`: a client that shuts its side down may still be answered. */
  createServer(
    options: { readonly allowHalfOpen: boolean },
    onConnection: (socket: Socket) => void,
  ): Server;
  /** Begins to connect; `connect`, or `error` and `close`, follow in a later turn. */
  connect(to: { readonly host: string; readonly port: number }): Socket;
  /** Rejects when the port cannot be bound. Datagrams will go to `peers`; `from` is `host:port`. */
  bindDatagrams(
    at: { readonly host: string; readonly port: number },
    peers: ReadonlyArray<{ readonly host: string; readonly port: number }>,
    onDatagram: (bytes: Uint8Array, from: string) => void,
  ): Promise<DatagramPort>;
}

export const systemNetwork: Network = {
  ...systemNames,
  createServer: (options, onConnection) => net.createServer(options, onConnection),
  connect: dial,
  bindDatagrams: (at, peers, onDatagram) => bindUdp(at, peers, onDatagram),
};
