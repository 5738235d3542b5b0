/** The host agent's Unix socket for `picket power` commands. Only its owner can open it. */
import fs from 'node:fs';
import net from 'node:net';
import type { Timers } from '../../../node/core/clock.ts';
import { type Fields, LocalLink, localAddress } from '../../../node/server/net/local/local-link.ts';
import { closeServer } from '../../../node/server/net/sockets.ts';
import { POWER_SOCKET } from '../../../node/storage/log/layout.ts';
import {
  decodePowerCommand,
  HEARTBEAT_TIMEOUT_MS,
  type PowerCommand,
  type PowerOutcome,
  progressMessage,
  type ReportProgress,
  respondWithHeartbeats,
} from './protocol.ts';

export interface CommandPortOptions {
  /** The server's dataDir. No other host agent uses it. */
  readonly directory: string;
  readonly timers: Timers;
  readonly execute: (command: PowerCommand, report: ReportProgress) => Promise<PowerOutcome>;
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
    let hasCommand = false;
    const cancel = this.options.timers.after(HEARTBEAT_TIMEOUT_MS, () => socket.destroy());
    const link = new LocalLink(socket, (fields: Fields) => {
      cancel();
      const command = decodePowerCommand(fields);
      if (command === null || hasCommand) return link.close();
      hasCommand = true;
      void this.serve(link, command).then(() => socket.destroySoon());
    });
    this.links.add(link);
    socket.on('close', () => {
      cancel();
      this.links.delete(link);
    });
  }

  private serve(link: LocalLink, command: PowerCommand): Promise<void> {
    const { execute, timers } = this.options;
    const report: ReportProgress = (text, isProgress) =>
      link.send(progressMessage(text, isProgress));
    return respondWithHeartbeats(timers, link.send.bind(link), () => execute(command, report));
  }
}
