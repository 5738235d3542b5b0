/**
 * A `LocalServer` for a real server: it sends messages over the server's socket and stops it with
 * signals.
 */
import net from 'node:net';
import process from 'node:process';
import type { LocalServer } from '../../../firmware-host/host/component.ts';
import {
  type BoardInfoMessage,
  decodeServerMessage,
  encodeHostMessage,
  type ReadingsMessage,
  type ServerStateMessage,
} from '../../../node/server/net/local/host-messages.ts';
import { LocalLink, localAddress } from '../../../node/server/net/local/local-link.ts';
import { SERVER_SOCKET } from '../../../node/storage/log/layout.ts';

export class LinkedServer implements LocalServer {
  message: ServerStateMessage | null = null;
  private readonly link: LocalLink;

  constructor(dataDir: string) {
    const socket = net.connect(localAddress(dataDir, SERVER_SOCKET));
    this.link = new LocalLink(socket, (fields) => {
      const message = decodeServerMessage(fields);
      if (message?.type === 'peer') this.message = message;
    });
  }

  send(message: ReadingsMessage | BoardInfoMessage): void {
    this.link.send(encodeHostMessage(message));
  }

  notifyPowerFailure(): void {
    if (this.message !== null) process.kill(this.message.pid, 'SIGPWR');
  }

  async stop(): Promise<void> {
    if (this.message !== null) process.kill(this.message.pid, 'SIGTERM');
  }

  restart(): boolean {
    return false;
  }

  close(): void {
    this.link.close();
  }
}
