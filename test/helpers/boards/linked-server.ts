/**
 * A `LocalServer` for a real server: it sends messages over the server's socket and stops it with
 * signals.
 */
import net from 'node:net';
import process from 'node:process';
import type { LocalServer } from '../../../firmware-host/host/component.ts';
import {
  decodeFromPeer,
  encodeHostMessage,
  type FactsMessage,
  PEER_SOCKET,
  type PeerStateMessage,
  type ReadingsMessage,
} from '../../../node/net/local/host-messages.ts';
import { LocalLink, localAddress } from '../../../node/net/local/local-link.ts';

export class LinkedServer implements LocalServer {
  word: PeerStateMessage | null = null;
  private readonly link: LocalLink;

  constructor(dataDir: string) {
    const socket = net.connect(localAddress(dataDir, PEER_SOCKET));
    this.link = new LocalLink(socket, (fields) => {
      const word = decodeFromPeer(fields);
      if (word?.type === 'peer') this.word = word;
    });
  }

  send(word: ReadingsMessage | FactsMessage): void {
    this.link.send(encodeHostMessage(word));
  }

  powerFails(): void {
    if (this.word !== null) process.kill(this.word.pid, 'SIGPWR');
  }

  async stop(): Promise<void> {
    if (this.word !== null) process.kill(this.word.pid, 'SIGTERM');
  }

  restart(): boolean {
    return false;
  }

  close(): void {
    this.link.close();
  }
}
