/**
 * The TCP port for commands from other host agents, open only on boards with a cluster key. An
 * unauthenticated connection receives a 32-byte challenge and has two seconds to answer. If there
 * are too many unauthenticated connections, the oldest is closed.
 */

import net from 'node:net';
import { FrameSplitter } from '../../../node/common/formats/frames.ts';
import type { ClusterKey } from '../../../node/core/boards/key-forms.ts';
import type { Timers } from '../../../node/core/clock.ts';
import type { Log } from '../../../node/core/log-sink.ts';
import { Listener, type ListenPolicy } from '../../../node/server/net/listener.ts';
import { LogLimiter } from '../../../node/server/net/log-limiter.ts';
import {
  COMMAND_BYTES_MAX,
  createChallenge,
  signResponse,
  type VerifiedCommand,
  verifyCommand,
} from './authentication.ts';
import {
  outcome,
  type PowerCommand,
  type PowerMessage,
  type PowerOutcome,
  progressMessage,
  type ReportProgress,
  respondWithHeartbeats,
} from './protocol.ts';

export interface AgentPortOptions {
  readonly sid: number;
  readonly key: ClusterKey;
  /** Empty means all addresses. */
  readonly listenHost: string;
  readonly listenPort: number;
  readonly listenPolicy?: ListenPolicy;
  readonly timers: Timers;
  readonly log: Log;
  readonly execute: (command: PowerCommand, report: ReportProgress) => Promise<PowerOutcome>;
}

const AUTH_TIMEOUT_MS = 2000;
const UNAUTHENTICATED_MAX = 16;
const COMMANDS_MAX = 8;
/** Number of recent commands whose outcome is kept for a sender that reconnects. */
const RESUMABLE_MAX = 64;

/** A command with an id, and the connection that receives its responses. */
interface ResumableCommand {
  readonly result: Promise<PowerOutcome>;
  send: (message: PowerMessage) => void;
  socket: net.Socket;
}

export class AgentPort {
  private readonly options: AgentPortOptions;
  private readonly logLimiter: LogLimiter;
  private readonly listener: Listener;
  /** Connections that have not sent a valid command, oldest first. */
  private readonly unauthenticated = new Set<net.Socket>();
  private readonly authenticated = new Set<net.Socket>();
  private readonly resumableCommands = new Map<number, ResumableCommand>();

  constructor(options: AgentPortOptions) {
    this.options = options;
    this.logLimiter = new LogLimiter(options.timers);
    const server = net.createServer((socket) => this.accept(socket));
    this.listener = new Listener(server, {
      ...options.listenPolicy,
      host: options.listenHost,
      port: options.listenPort,
      purpose: 'host',
      setting: `picket.host.port or server.${options.sid}`,
      log: options.log,
      timers: options.timers,
    });
  }

  start(): Promise<void> {
    return this.listener.start();
  }

  /** Call when this server's host name or address may have changed. */
  moveTo(host: string): void {
    this.listener.moveTo(host, this.options.listenPort);
  }

  async stop(): Promise<void> {
    for (const socket of [...this.unauthenticated, ...this.authenticated]) socket.destroy();
    await this.listener.close();
  }

  private accept(socket: net.Socket): void {
    const [oldest] = this.unauthenticated;
    if (this.unauthenticated.size >= UNAUTHENTICATED_MAX) oldest?.destroy();
    this.unauthenticated.add(socket);
    const challenge = createChallenge();
    const splitter = new FrameSplitter(COMMAND_BYTES_MAX);
    const cancel = this.options.timers.after(AUTH_TIMEOUT_MS, () => socket.destroy());
    socket.on('error', () => undefined);
    socket.on('close', () => {
      cancel();
      this.unauthenticated.delete(socket);
      this.authenticated.delete(socket);
    });
    socket.on('data', (chunk) => {
      const frames = splitter.split(chunk);
      const [frame] = frames ?? [];
      if (frames?.length === 0 && !this.authenticated.has(socket)) return;
      const { sid, key } = this.options;
      const verified = frame === undefined ? null : verifyCommand(frame, sid, challenge, key);
      // Each connection carries one command.
      if (verified === null || this.authenticated.has(socket)) return this.refuse(socket);
      cancel();
      this.unauthenticated.delete(socket);
      this.authenticated.add(socket);
      void this.serve(socket, verified);
    });
    socket.write(challenge);
  }

  private refuse(socket: net.Socket): void {
    const from = socket.remoteAddress ?? 'an unknown address';
    socket.destroy();
    const suppressed = this.logLimiter.admit('refused');
    if (suppressed === null) return;
    const { log } = this.options;
    log.warn(`${from} sent a command that is not valid under the cluster key`, {
      hidden: suppressed,
    });
  }

  private async serve(socket: net.Socket, { command, mac, key }: VerifiedCommand): Promise<void> {
    const { timers } = this.options;
    let sequence = 0;
    const send = (message: PowerMessage): void => {
      if (!socket.destroyed) socket.write(signResponse(message, sequence++, mac, key));
    };
    await respondWithHeartbeats(timers, send, () => this.executeOrResume(command, socket, send));
    // Close from this side, or a sender that has lost power would hold a command slot forever.
    socket.destroySoon();
  }

  private executeOrResume(
    command: PowerCommand,
    socket: net.Socket,
    send: ResumableCommand['send'],
  ): Promise<PowerOutcome> {
    const { execute } = this.options;
    const { id, deed: action } = command;
    const existing = id === undefined ? undefined : this.resumableCommands.get(id);
    if (existing !== undefined) {
      existing.socket.destroy();
      Object.assign(existing, { socket, send });
      return existing.result;
    }
    if (this.authenticated.size > COMMANDS_MAX) {
      const text = 'The host agent has too many commands in progress; try again.';
      return Promise.resolve(outcome('failed', text));
    }
    const receiver = { socket, send };
    const result = execute(command, (text, isProgress) =>
      receiver.send(progressMessage(text, isProgress)),
    );
    if (id !== undefined && action !== 'busy') {
      this.resumableCommands.set(id, Object.assign(receiver, { result }));
      const [oldest = id] = this.resumableCommands.keys();
      if (this.resumableCommands.size > RESUMABLE_MAX) this.resumableCommands.delete(oldest);
    }
    return result;
  }
}
