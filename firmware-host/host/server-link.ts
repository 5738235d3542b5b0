/**
 * The host agent's end of the link to the local server. It reconnects indefinitely and resends the
 * latest sensor readings and hardware description (`facts`) on each new connection.
 */
import net from 'node:net';
import type { Cancel, Timers } from '../../node/core/clock.ts';
import type { Log } from '../../node/core/log-sink.ts';
import { errorCode } from '../../node/core/system-error.ts';
import {
  type BoardInfoMessage,
  decodeServerMessage,
  encodeHostMessage,
  type ReadingsMessage,
  type ServerMessage,
} from '../../node/server/net/local/host-messages.ts';
import { LocalLink, localAddress } from '../../node/server/net/local/local-link.ts';
import { SERVER_SOCKET } from '../../node/storage/log/layout.ts';

export interface ServerLinkOptions {
  /** The server's dataDir, which need not exist yet. */
  readonly directory: string;
  readonly timers: Timers;
  readonly log: Log;
  readonly onMessage: (message: ServerMessage) => void;
  readonly onClose: () => void;
}

const RETRY_MS = 500;

export class ServerLink {
  private readonly options: ServerLinkOptions;
  private readonly latestMessages = new Map<string, ReadingsMessage | BoardInfoMessage>();
  private address: string | null = null;
  private link: LocalLink | null = null;
  private pingCount = 0;
  private cancelRetry: Cancel | null = null;
  private isClosed = false;
  private hasLoggedAccessDenied = false;

  constructor(options: ServerLinkOptions) {
    this.options = options;
  }

  start(): void {
    if (this.isClosed) return;
    let socket: net.Socket;
    try {
      // Cached, because for a long path `localAddress` opens a descriptor that is never closed.
      this.address ??= localAddress(this.options.directory, SERVER_SOCKET);
      socket = net.connect(this.address);
    } catch {
      return this.scheduleReconnect();
    }
    const link = new LocalLink(socket, (fields) => {
      const message = decodeServerMessage(fields);
      if (message !== null) this.options.onMessage(message);
    });
    socket.once('error', (error) => {
      if (errorCode(error) !== 'EACCES' || this.hasLoggedAccessDenied) return;
      this.hasLoggedAccessDenied = true;
      this.options.log.error(
        'the host agent is not permitted to connect to the server: run both as the same user',
      );
    });
    socket.once('connect', () => {
      this.link = link;
      for (const message of this.latestMessages.values()) link.send(encodeHostMessage(message));
    });
    socket.once('close', () => {
      const wasConnected = this.link !== null;
      this.link = null;
      if (wasConnected) this.options.onClose();
      this.scheduleReconnect();
    });
  }

  /** Returns false if the link is down. */
  ping(): boolean {
    this.pingCount += 1;
    this.link?.send(encodeHostMessage({ type: 'ping', count: this.pingCount }));
    return this.link !== null;
  }

  send(message: ReadingsMessage | BoardInfoMessage): void {
    this.latestMessages.set(message.type, message);
    this.link?.send(encodeHostMessage(message));
  }

  close(): void {
    this.isClosed = true;
    this.cancelRetry?.();
    this.link?.close();
  }

  private scheduleReconnect(): void {
    if (!this.isClosed) this.cancelRetry = this.options.timers.after(RETRY_MS, () => this.start());
  }
}
