/**
 * The host agent's end of the link to the local server. It reconnects indefinitely and resends the
 * latest readings and facts on each new connection.
 */
import net from 'node:net';
import type { Cancel, Timers } from '../../node/core/clock.ts';
import type { Log } from '../../node/core/log-sink.ts';
import { errorCode } from '../../node/core/system-error.ts';
import {
  decodeFromPeer,
  encodeHostMessage,
  type FactsMessage,
  type FromPeer,
  PEER_SOCKET,
  type ReadingsMessage,
} from '../../node/net/local/host-messages.ts';
import { LocalLink, localAddress } from '../../node/net/local/local-link.ts';

export interface PeerLinkOptions {
  /** The server's dataDir, which need not exist yet. */
  readonly directory: string;
  readonly timers: Timers;
  readonly log: Log;
  readonly onMessage: (message: FromPeer) => void;
  readonly onClose: () => void;
}

const RETRY_MS = 500;

export class PeerLink {
  private readonly options: PeerLinkOptions;
  private readonly latest = new Map<string, ReadingsMessage | FactsMessage>();
  private address: string | null = null;
  private link: LocalLink | null = null;
  private pings = 0;
  private cancel: Cancel | null = null;
  private isClosed = false;
  private isRefused = false;

  constructor(options: PeerLinkOptions) {
    this.options = options;
  }

  start(): void {
    if (this.isClosed) return;
    let socket: net.Socket;
    try {
      // Cached, because resolving a long path costs a file descriptor each time.
      this.address ??= localAddress(this.options.directory, PEER_SOCKET);
      socket = net.connect(this.address);
    } catch {
      return this.startLater();
    }
    const link = new LocalLink(socket, (fields) => {
      const message = decodeFromPeer(fields);
      if (message !== null) this.options.onMessage(message);
    });
    socket.once('error', (error) => {
      if (errorCode(error) !== 'EACCES' || this.isRefused) return;
      this.isRefused = true;
      this.options.log.error(
        'the host agent is not permitted to connect to the server: run both as the same user',
      );
    });
    socket.once('connect', () => {
      this.link = link;
      for (const message of this.latest.values()) link.send(encodeHostMessage(message));
    });
    socket.once('close', () => {
      const wasUp = this.link !== null;
      this.link = null;
      if (wasUp) this.options.onClose();
      this.startLater();
    });
  }

  /** Sends a ping. Returns false if the link is down. */
  ping(): boolean {
    this.pings += 1;
    this.link?.send(encodeHostMessage({ type: 'ping', count: this.pings }));
    return this.link !== null;
  }

  send(message: ReadingsMessage | FactsMessage): void {
    this.latest.set(message.type, message);
    this.link?.send(encodeHostMessage(message));
  }

  close(): void {
    this.isClosed = true;
    this.cancel?.();
    this.link?.close();
  }

  private startLater(): void {
    if (!this.isClosed) this.cancel = this.options.timers.after(RETRY_MS, () => this.start());
  }
}
