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
  encodeWord,
  type FactsWord,
  type FromPeer,
  PEER_SOCKET,
  type ReadingsWord,
} from '../../node/net/local/host-messages.ts';
import { LocalLink, localAddress } from '../../node/net/local/local-link.ts';

export interface PeerLinkOptions {
  /** The server's dataDir, which need not exist yet. */
  readonly directory: string;
  readonly timers: Timers;
  readonly log: Log;
  readonly onWord: (word: FromPeer) => void;
  /** Called when the link closes. */
  readonly onEnd: () => void;
}

const RETRY_MS = 500;

export class PeerLink {
  private readonly options: PeerLinkOptions;
  private readonly told = new Map<string, ReadingsWord | FactsWord>();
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
      const word = decodeFromPeer(fields);
      if (word !== null) this.options.onWord(word);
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
      for (const word of this.told.values()) link.send(encodeWord(word));
    });
    socket.once('close', () => {
      const wasUp = this.link !== null;
      this.link = null;
      if (wasUp) this.options.onEnd();
      this.startLater();
    });
  }

  /** Sends a ping. Returns false if the link is down. */
  ask(): boolean {
    this.pings += 1;
    this.link?.send(encodeWord({ type: 'ping', count: this.pings }));
    return this.link !== null;
  }

  tell(word: ReadingsWord | FactsWord): void {
    this.told.set(word.type, word);
    this.link?.send(encodeWord(word));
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
