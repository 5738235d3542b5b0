/** The host agent's Unix socket for `picket power` commands. Only its owner can open it. */
import fs from 'node:fs';
import net from 'node:net';
import type { Timers } from '../../../node/core/clock.ts';
import { type Fields, LocalLink, localAddress } from '../../../node/net/local/local-link.ts';
import { closeServer } from '../../../node/net/sockets.ts';
import {
  BEAT_MS,
  decodeOrder,
  type Order,
  type Outcome,
  POWER_SOCKET,
  type Say,
  SILENCE_MS,
  wordOf,
} from './orders.ts';

export interface CommandPortOptions {
  /** The server's dataDir. No other host agent uses it. */
  readonly directory: string;
  readonly timers: Timers;
  readonly carryOut: (order: Order, say: Say) => Promise<Outcome>;
}

const COMMANDS_MAX = 8;

export class CommandPort {
  private readonly options: CommandPortOptions;
  private readonly server: net.Server;
  private readonly links = new Set<LocalLink>();

  constructor(options: CommandPortOptions) {
    this.options = options;
    this.server = net.createServer((socket) => this.accept(socket));
    this.server.maxConnections = COMMANDS_MAX;
  }

  async start(): Promise<void> {
    const address = localAddress(this.options.directory, POWER_SOCKET);
    // Remove a socket left by a host agent that was killed.
    fs.rmSync(address, { force: true });
    await new Promise<void>((resolve, reject) => {
      this.server.once('error', reject);
      this.server.listen(address, resolve);
    });
    fs.chmodSync(address, 0o600);
  }

  async stop(): Promise<void> {
    for (const link of this.links) link.close();
    await closeServer(this.server);
  }

  private accept(socket: net.Socket): void {
    let hasOrder = false;
    const cancel = this.options.timers.after(SILENCE_MS, () => socket.destroy());
    const link = new LocalLink(socket, (fields: Fields) => {
      cancel();
      const order = decodeOrder(fields);
      if (order === null || hasOrder) return link.close();
      hasOrder = true;
      void this.obey(link, order).then(() => socket.destroySoon());
    });
    this.links.add(link);
    socket.on('close', () => {
      cancel();
      this.links.delete(link);
    });
  }

  private async obey(link: LocalLink, order: Order): Promise<void> {
    const { carryOut, timers } = this.options;
    let cancel = (): void => undefined;
    const beat = (): void => {
      link.send({ type: 'beat' });
      cancel = timers.after(BEAT_MS, beat);
    };
    beat();
    const result = await carryOut(order, (text, isProgress) => link.send(wordOf(text, isProgress)));
    cancel();
    link.send({ type: 'outcome', outcome: result });
  }
}
