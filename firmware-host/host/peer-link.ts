/**
 * The host's end of the link to the peer of its board. It connects again for as long as there is
 * no link, and tells the peer anew what it has to know.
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
  /** The peer's dataDir; it need not be there yet. */
  readonly directory: string;
  readonly timers: Timers;
  readonly log: Log;
  readonly onWord: (word: FromPeer) => void;
  /** The link has ended. */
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
      // Kept: a long path costs an open file each time.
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
      this.options.log.error('this host may not speak to its peer: run both as the same user');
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

  /** Whether there is a link over which an answer can come. */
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
