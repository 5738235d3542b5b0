/**
 * The client port (2181): lets connections in, up to a number from each address and in all, and
 * flushes the replies of a turn. A fault of one client ends only its own connection.
 */

import type { Timers } from '../../core/clock.ts';
import type { Log } from '../../core/log-sink.ts';
import { formatJavaAddress, plainAddress } from '../java-address.ts';
import { Listener, type ListenPolicy } from '../listener.ts';
import { connectWithin } from '../local/socket-pair.ts';
import { LogBurst } from '../log-burst.ts';
import { type Network, type Socket, systemNetwork } from '../network.ts';
import { tune } from '../sockets.ts';
import { systemTimers } from '../system-clock.ts';
import { ClientConnection, type ClientConnectionHandlers } from './client-connection.ts';
import { ConnectionStats, PortStats } from './connection-stats.ts';
import { FlushLine } from './flush-scheduler.ts';
import { OutboundLedger } from './outbound-ledger.ts';
import { TurnLine } from './read-scheduler.ts';

export interface ClientHandlers {
  /** A connection was let in; nothing has been read from it. */
  onOpen?(connection: ClientConnection): void;
  onFrame(connection: ClientConnection, frame: Buffer): void;
  /** `argument` is what followed the word; only stmk has one. */
  onFourLetterWord(connection: ClientConnection, word: string, argument: Buffer): void;
  onClose(connection: ClientConnection, reason: string): void;
}

export interface ClientPortOptions {
  readonly listenHost: string;
  readonly listenPort: number;
  readonly listenPolicy?: ListenPolicy;
  /** -1 for the platform's default. */
  readonly backlog?: number;
  /** Connections from one address; 0 for no limit. */
  readonly maxClientCnxns: number;
  /** Connections in all; 0 for no limit. */
  readonly maxCnxns: number;
  /** Connections that the limit of open files leaves room for. */
  readonly openFilesForClients?: number | undefined;
  /** jute.maxbuffer. */
  readonly frameBytesMax: number;
  /** The most that may wait for a client to read it. */
  readonly outboundBytesMax: number;
  /** The most that may wait for all clients together. */
  readonly outboundTotalBytesMax: number;
  /** The largest reply. */
  readonly replyBytesMax: number;
  /** How long a connection may go without a session (10 s in ZooKeeper). */
  readonly handshakeTimeoutMs: number;
  /** The four-letter words that are known, allowed or not. */
  readonly fourLetterWords: ReadonlySet<string>;
  readonly handlers: ClientHandlers;
  readonly log: Log;
  readonly timers?: Timers;
  readonly network?: Network;
  /** Milliseconds since 1970, for the statistics. */
  readonly wallClockMs?: () => number;
}

export class ClientPort {
  /** Counts all connections since the start or the last reset. */
  readonly stats = new PortStats();
  readonly listener: Listener;
  private readonly options: ClientPortOptions;
  private readonly timers: Timers;
  private readonly bursts: LogBurst;
  private readonly open = new Map<number, ClientConnection>();
  private readonly ledger: OutboundLedger<ClientConnection>;
  private readonly line: TurnLine;
  private readonly perAddress = new Map<string, number>();
  private readonly connectionHandlers: ClientConnectionHandlers;
  private readonly flushes: FlushLine;
  private lastId = 0;
  private isClosed = false;

  constructor(options: ClientPortOptions) {
    this.options = options;
    this.timers = options.timers ?? systemTimers;
    this.bursts = new LogBurst(this.timers);
    this.ledger = new OutboundLedger(options.outboundTotalBytesMax);
    this.line = new TurnLine(this.timers);
    this.flushes = new FlushLine(this.timers);
    const network = options.network ?? systemNetwork;
    const server = network.createServer({ allowHalfOpen: true }, (socket) => this.accept(socket));
    this.listener = new Listener(server, {
      ...options.listenPolicy,
      host: options.listenHost,
      port: options.listenPort,
      backlog: options.backlog ?? -1,
      purpose: 'client',
      setting: options.listenHost === '' ? 'clientPort' : 'clientPort or clientPortAddress',
      log: options.log,
      timers: this.timers,
      names: network,
    });
    const { handlers } = options;
    this.connectionHandlers = {
      onFrame: (connection, frame) => handlers.onFrame(connection, frame),
      onFourLetterWord: (connection, word, argument) =>
        handlers.onFourLetterWord(connection, word, argument),
      onClose: (connection, reason) => handlers.onClose(connection, reason),
      onMisbehaviour: ({ remote }, reason) => this.warn('misbehaviour', remote, reason),
      onDirty: (connection) => this.flushes.add(connection),
    };
  }

  /** The port listened on. */
  get port(): number {
    return this.listener.port;
  }

  /** Open connections, oldest first. */
  get connections(): IterableIterator<ClientConnection> {
    return this.open.values();
  }

  get connectionCount(): number {
    return this.open.size;
  }

  /** See `Listener.start`. */
  start(): Promise<void> {
    return this.listener.start();
  }

  /** Ends every connection at once; resolves when the port is free. `onClose` is still called. */
  async close(): Promise<void> {
    this.isClosed = true;
    for (const connection of [...this.open.values()]) connection.close('the server stops');
    await this.listener.close();
  }

  /**
   * Connects from within this process, on behalf of a client at `address`. It counts as a
   * connection from there and is shown with port 0, which no connection of the network has.
   */
  connectFor(address: string): Socket {
    const { timers } = this;
    const options = { remoteAddress: address, remotePort: 0, allowHalfOpen: true, timers };
    return connectWithin(options, (socket) => this.accept(socket, true));
  }

  private accept(socket: Socket, isInner = false): void {
    socket.on('error', () => undefined);
    const { remoteAddress, remotePort: port } = socket;
    if (this.isClosed || remoteAddress === undefined || port === undefined) {
      socket.destroy();
      return;
    }
    const address = plainAddress(remoteAddress);
    const remote = formatJavaAddress(address, port);
    const problem = this.refusalOf(address);
    if (problem !== null) {
      this.stats.refused += 1;
      this.warn(address, remote, problem);
      socket.destroy();
      return;
    }
    tune(socket);
    this.lastId += 1;
    const id = this.lastId;
    this.perAddress.set(address, (this.perAddress.get(address) ?? 0) + 1);
    const connection = new ClientConnection({
      ...this.options,
      id,
      remote,
      socket,
      isInner,
      stats: new ConnectionStats((this.options.wallClockMs ?? Date.now)()),
      portStats: this.stats,
      words: this.options.fourLetterWords,
      ledger: this.ledger,
      line: this.line,
      handlers: this.connectionHandlers,
      timers: this.timers,
    });
    socket.on('close', () => this.forget(connection, address));
    this.open.set(id, connection);
    this.options.handlers.onOpen?.(connection);
  }

  /** Why a connection from this address would be closed at once; null when it would not be. */
  refusalOf(address: string): string | null {
    const { maxClientCnxns, maxCnxns, openFilesForClients } = this.options;
    if (openFilesForClients !== undefined && this.open.size >= openFilesForClients) {
      return `the limit of open files (ulimit -n) leaves room for ${openFilesForClients} clients`;
    }
    if (maxCnxns > 0 && this.open.size >= maxCnxns) {
      return `there are ${maxCnxns} connections already; maxCnxns allows more`;
    }
    if (maxClientCnxns > 0 && (this.perAddress.get(address) ?? 0) >= maxClientCnxns) {
      return `it has ${maxClientCnxns} connections already; maxClientCnxns allows more`;
    }
    return null;
  }

  private forget({ id, ending }: ClientConnection, address: string): void {
    this.open.delete(id);
    this.stats.endings[ending] += 1;
    const left = (this.perAddress.get(address) ?? 1) - 1;
    if (left > 0) this.perAddress.set(address, left);
    else this.perAddress.delete(address);
  }

  private warn(kind: string, remote: string, reason: string): void {
    const hidden = this.bursts.open(kind);
    if (hidden === null) return;
    this.options.log.warn(`closed the connection from ${remote}: ${reason}`, { hidden });
  }
}
