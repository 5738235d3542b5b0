/**
 * An `OwnPeer` for a real server: it sends messages over the server's socket and stops it with
 * signals.
 */
import net from 'node:net';
import process from 'node:process';
import type { OwnPeer } from '../../../firmware-host/host/part.ts';
import {
  decodeFromPeer,
  encodeWord,
  type FactsWord,
  PEER_SOCKET,
  type PeerWord,
  type ReadingsWord,
} from '../../../node/net/local/host-messages.ts';
import { LocalLink, localAddress } from '../../../node/net/local/local-link.ts';

export class ToldPeer implements OwnPeer {
  word: PeerWord | null = null;
  private readonly link: LocalLink;

  constructor(dataDir: string) {
    const socket = net.connect(localAddress(dataDir, PEER_SOCKET));
    this.link = new LocalLink(socket, (fields) => {
      const word = decodeFromPeer(fields);
      if (word?.type === 'peer') this.word = word;
    });
  }

  tell(word: ReadingsWord | FactsWord): void {
    this.link.send(encodeWord(word));
  }

  powerFails(): void {
    if (this.word !== null) process.kill(this.word.pid, 'SIGPWR');
  }

  async stop(): Promise<void> {
    if (this.word !== null) process.kill(this.word.pid, 'SIGTERM');
  }

  startAgain(): boolean {
    return false;
  }

  close(): void {
    this.link.close();
  }
}
