/**
 * The TCP port for commands from other host agents, open only on boards with a cluster key. An
 * unauthenticated connection receives a 32-byte challenge and has two seconds to answer. If there
 * are too many of them, the oldest is closed.
 */
import net from 'node:net';
import type { Timers } from '../../../node/core/clock.ts';
import type { Log } from '../../../node/core/log-sink.ts';
import { Listener, type ListenPolicy } from '../../../node/net/listener.ts';
import { LogBurst } from '../../../node/net/log-burst.ts';
import {
  BEAT_MS,
  type Order,
  type Outcome,
  outcome,
  type Say,
  type Word,
  wordOf,
} from './orders.ts';
import { FrameCutter, newChallenge, ORDER_BYTES_MAX, openOrder, sealWord } from './sealed.ts';

export interface OrderPortOptions {
  readonly sid: number;
  readonly key: Uint8Array;
  /** Empty means all addresses. */
  readonly listenHost: string;
  readonly listenPort: number;
  readonly listenPolicy?: ListenPolicy;
  readonly timers: Timers;
  readonly log: Log;
  readonly carryOut: (order: Order, say: Say) => Promise<Outcome>;
}

const STRANGER_MS = 2000;
const STRANGERS_MAX = 16;
/** Maximum number of concurrent commands. */
const ORDERS_MAX = 8;
/** Number of recent commands whose outcome is kept for a sender that reconnects. */
const RESUMABLE_MAX = 64;

/** A command with an id, and the connection that receives its responses. */
interface Resumable {
  readonly result: Promise<Outcome>;
  send: (word: Word) => void;
  socket: net.Socket;
}

export class OrderPort {
  private readonly options: OrderPortOptions;
  private readonly bursts: LogBurst;
  private readonly listener: Listener;
  /** Connections that have not sent a valid command, oldest first. */
  private readonly strangers = new Set<net.Socket>();
  private readonly known = new Set<net.Socket>();
  private readonly resumable = new Map<number, Resumable>();

  constructor(options: OrderPortOptions) {
    this.options = options;
    this.bursts = new LogBurst(options.timers);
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

  /** See `Listener.start`. */
  start(): Promise<void> {
    return this.listener.start();
  }

  async stop(): Promise<void> {
    for (const socket of [...this.strangers, ...this.known]) socket.destroy();
    await this.listener.close();
  }

  private accept(socket: net.Socket): void {
    const [oldest] = this.strangers;
    if (this.strangers.size >= STRANGERS_MAX) oldest?.destroy();
    this.strangers.add(socket);
    const challenge = newChallenge();
    const cutter = new FrameCutter(ORDER_BYTES_MAX);
    const cancel = this.options.timers.after(STRANGER_MS, () => socket.destroy());
    socket.on('error', () => undefined);
    socket.on('close', () => {
      cancel();
      this.strangers.delete(socket);
      this.known.delete(socket);
    });
    socket.on('data', (chunk) => {
      const contents = cutter.cut(chunk);
      const [content] = contents ?? [];
      if (contents?.length === 0 && !this.known.has(socket)) return;
      const { sid, key } = this.options;
      const opened = content === undefined ? null : openOrder(content, sid, challenge, key);
      // Each connection carries one command.
      if (opened === null || this.known.has(socket)) return this.refuse(socket);
      cancel();
      this.strangers.delete(socket);
      this.known.add(socket);
      void this.obey(socket, opened.order, opened.mac);
    });
    socket.write(challenge);
  }

  private refuse(socket: net.Socket): void {
    const from = socket.remoteAddress ?? 'somebody';
    socket.destroy();
    const hidden = this.bursts.open('refused');
    if (hidden === null) return;
    const { log } = this.options;
    log.warn(`${from} sent a command that is not valid under the cluster key`, { hidden });
  }

  private async obey(socket: net.Socket, order: Order, mac: Buffer): Promise<void> {
    const { key, timers } = this.options;
    let count = 0;
    const send = (word: Word): void => {
      if (!socket.destroyed) socket.write(sealWord(word, count++, mac, key));
    };
    let cancel = (): void => undefined;
    const beat = (): void => {
      send({ type: 'beat' });
      cancel = timers.after(BEAT_MS, beat);
    };
    beat();
    const result = await this.outcomeOf(order, socket, send);
    cancel();
    send({ type: 'outcome', outcome: result });
    // A sender that has lost power never closes its end, and must not keep its slot.
    socket.destroySoon();
  }

  private outcomeOf(order: Order, socket: net.Socket, send: Resumable['send']): Promise<Outcome> {
    const { carryOut } = this.options;
    const { id, deed } = order;
    const earlier = id === undefined ? undefined : this.resumable.get(id);
    if (earlier !== undefined) {
      earlier.socket.destroy();
      Object.assign(earlier, { socket, send });
      return earlier.result;
    }
    if (this.known.size > ORDERS_MAX) {
      const text = 'The host agent has too many commands in progress; try again.';
      return Promise.resolve(outcome('failed', text));
    }
    const receiver = { socket, send };
    const result = carryOut(order, (text, isProgress) => receiver.send(wordOf(text, isProgress)));
    if (id !== undefined && deed !== 'busy') {
      this.resumable.set(id, Object.assign(receiver, { result }));
      const [oldest = id] = this.resumable.keys();
      if (this.resumable.size > RESUMABLE_MAX) this.resumable.delete(oldest);
    }
    return result;
  }
}
