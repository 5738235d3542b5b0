/**
 * The Unix socket in the data directory through which the host agent reaches its server. The agent
 * uses it to check liveness, to learn the incarnation ids that dying gasps carry, and to report
 * sensor readings that the server cannot take itself. The server also works without an agent or
 * this socket. A second socket beside it serves the commands of root as the super user.
 */
import { once } from 'node:events';
import fs from 'node:fs';
import net from 'node:net';
import path from 'node:path';
import process from 'node:process';
import { attempt } from '../../common/formats/optional-files.ts';
import type { Log } from '../../core/log-sink.ts';
import { errorMessage } from '../../core/system-error.ts';
import { RESERVE_SOCKET, SERVER_SOCKET } from '../../storage/log/layout.ts';
import {
  type BoardInfoMessage,
  decodeHostAgentMessage,
  encodeHostMessage,
  type ReadingsMessage,
  type ServerMessage,
  type ServerStateMessage,
} from '../net/local/host-messages.ts';
import { type Fields, LocalLink, localAddress } from '../net/local/local-link.ts';
import { countLinkChanges } from '../net/lookup-schedule.ts';

export interface HostAgentSocketOptions {
  /** The server's dataDir, which this process has locked. */
  readonly directory: string;
  readonly log: Log;
  readonly state: () => Omit<ServerStateMessage, 'type' | 'pid'>;
  readonly onReadings: (readings: ReadingsMessage['readings']) => void;
  readonly onFacts: (facts: BoardInfoMessage['facts']) => void;
  /** Receives all other messages, such as those from `picket backup`. */
  readonly onOtherMessage: (fields: Fields, link: LocalLink) => void;
}

/** One host agent, plus backups and short-lived diagnostic connections. */
const CONNECTIONS_MAX = 4;

export class HostAgentSocket {
  private readonly options: HostAgentSocketOptions;
  private readonly links = new Set<LocalLink>();
  private readonly servers = new Set<net.Server>();
  private lastSent = '';

  constructor(options: HostAgentSocketOptions) {
    this.options = options;
  }

  /** Also resolves if the socket cannot be created, as on some network file systems. */
  async start(): Promise<void> {
    attempt(() => fs.rmSync(path.join(this.options.directory, RESERVE_SOCKET), { force: true }));
    await this.listen(SERVER_SOCKET, (socket) => this.accept(socket), CONNECTIONS_MAX);
  }

  /** Call once the server can take client connections. `accept` must limit their number. */
  async openReserve(accept: (socket: net.Socket) => void): Promise<void> {
    await this.listen(RESERVE_SOCKET, accept, Number.POSITIVE_INFINITY);
  }

  /** Call when the state may have changed. */
  refresh(): void {
    if (this.links.size === 0) return;
    const message = this.stateMessage();
    // A repeated message makes the host agent resolve the servers' names again.
    const text = JSON.stringify([encodeHostMessage(message), countLinkChanges()]);
    if (text === this.lastSent) return;
    this.lastSent = text;
    for (const link of this.links) link.send(encodeHostMessage(message));
  }

  close(): void {
    for (const server of this.servers) server.close();
    for (const link of this.links) link.close();
  }

  private async listen(
    name: string,
    accept: (socket: net.Socket) => void,
    connectionsMax: number,
  ): Promise<void> {
    const { directory, log } = this.options;
    const server = net.createServer(accept);
    this.servers.add(server);
    server.maxConnections = connectionsMax;
    try {
      const address = localAddress(directory, name);
      // Remove a socket left by a killed server. We hold the lock, so no other server is using it.
      fs.rmSync(address, { force: true });
      // The socket is created during this call. Nobody may connect before its mode is set.
      const umask = process.umask(0o077);
      server.listen(address);
      process.umask(umask);
      await once(server, 'listening');
      // A default ACL on the directory overrides the umask.
      fs.chmodSync(address, 0o600);
    } catch (error) {
      server.close();
      log.info(`cannot open the socket ${name}: ${errorMessage(error)}`);
    }
  }

  private stateMessage(): ServerMessage {
    return { type: 'peer', pid: process.pid, ...this.options.state() };
  }

  private accept(socket: net.Socket): void {
    const link = new LocalLink(socket, (fields) => {
      const message = decodeHostAgentMessage(fields);
      if (message?.type === 'ping') {
        this.refresh();
        link.send(encodeHostMessage({ type: 'pong', count: message.count }));
      } else if (message?.type === 'readings') this.options.onReadings(message.readings);
      else if (message?.type === 'facts') this.options.onFacts(message.facts);
      else this.options.onOtherMessage(fields, link);
    });
    this.links.add(link);
    socket.on('close', () => this.links.delete(link));
    link.send(encodeHostMessage(this.stateMessage()));
  }
}
