/**
 * The quorum port (2888): the leader listens, its learners dial. The port listens for as long as
 * the peer runs and lets connections in only while `accepting`, so a peer that is no leader turns
 * learners away at once instead of keeping them waiting.
 *
 * A link is a number that is never used again. No message of a closed link is delivered: Zab rests
 * on "no message after close".
 */

import type { Timers } from '../../core/clock.ts';
import type { Log } from '../../core/log-sink.ts';
import type { ZabMessage } from '../../core/zab/messages.ts';
import type { Zxid } from '../../core/zxid.ts';
import type { SnapshotSink } from '../../jute/snapshot-body.ts';
import type { SnapshotSource } from '../../jute/snapshot-stream.ts';
import { Listener, type ListenPolicy } from '../listener.ts';
import { LogBurst } from '../log-burst.ts';
import { type Network, type Socket, systemNetwork } from '../network.ts';
import { formatAddress, type HostPort, remoteOf, tune } from '../sockets.ts';
import { systemTimers } from '../system-clock.ts';
import type { LinkStats } from './link-stats.ts';
import { QuorumLink } from './quorum-link.ts';

export interface QuorumHandlers {
  /** A learner has connected; it is up. */
  onAccept(link: number): void;
  /** A dialled link is up. */
  onUp(link: number): void;
  onMessage(link: number, message: ZabMessage): void;
  /** A part of a snapshot was sent or received over the link. */
  onActive?(link: number): void;
  /** A link has ended or could not be made, and `close` was not called for it. */
  onDown(link: number, reason: string): void;
  /** A connection that this side has ended is closed, after `closingMs`. */
  onClosed?(closingMs: number): void;
}

export interface QuorumPortOptions {
  readonly sid: number;
  readonly listenHost: string;
  readonly listenPort: number;
  readonly listenPolicy?: ListenPolicy;
  /** The quorum addresses of the ensemble. Names are resolved at every dial. */
  readonly peers: ReadonlyMap<number, HostPort>;
  /** How long a dial may take. */
  readonly cnxTimeoutMs: number;
  /** The most a packet may take: jute.maxbuffer and room for what goes around a request. */
  readonly packetBytesMax: number;
  /**
   * The most a packet of a leader may take: its journal may hold transactions from a time with a
   * higher limit.
   */
  readonly journaledBytesMax?: number;
  /** The most that may wait for a peer to read it. */
  readonly outboundBytesMax: number;
  /** The most learners that may be connected. */
  readonly learnersMax: number;
  /** A place for the tree that comes with a SNAP. */
  readonly newImage: () => SnapshotSink;
  readonly handlers: QuorumHandlers;
  readonly log: Log;
  readonly timers?: Timers;
  readonly network?: Network;
}

/** A learner introduces itself at once: after this long another learner may get its place. */
const PLACE_MS = 1000;

export class QuorumPort {
  /** Whether learners are let in. Those that are connected stay when it turns false. */
  accepting = false;
  readonly listener: Listener;
  private readonly options: QuorumPortOptions;
  private readonly timers: Timers;
  private readonly network: Network;
  private readonly bursts: LogBurst;
  private readonly links = new Map<number, QuorumLink>();
  private readonly learners = new Set<number>();
  /** Learners that have sent nothing yet, oldest first, and since when. */
  private readonly silent = new Map<number, number>();
  private readonly remotes = new Map<number, string>();
  private isFlushDue = false;
  private dirty: QuorumLink[] = [];
  private lastLink = 0;
  private isClosed = false;

  constructor(options: QuorumPortOptions) {
    this.options = options;
    this.timers = options.timers ?? systemTimers;
    this.network = options.network ?? systemNetwork;
    this.bursts = new LogBurst(this.timers);
    const server = this.network.createServer({ allowHalfOpen: false }, (socket) => {
      this.accept(socket);
    });
    this.listener = new Listener(server, {
      ...options.listenPolicy,
      host: options.listenHost,
      port: options.listenPort,
      purpose: 'quorum',
      setting: `server.${options.sid}`,
      log: options.log,
      timers: this.timers,
      names: this.network,
    });
  }

  /** The port listened on. */
  get port(): number {
    return this.listener.port;
  }

  /** See `Listener.start`. */
  start(): Promise<void> {
    return this.listener.start();
  }

  /**
   * Begins to connect to the peer; `onUp` or `onDown` follows. Messages sent before `onUp` wait.
   */
  dial(sid: number): number {
    const address = this.options.peers.get(sid);
    if (address === undefined) {
      this.lastLink += 1;
      const id = this.lastLink;
      this.timers.afterTurn(() => {
        this.options.handlers.onDown(id, `there is no quorum address for server ${sid}`);
      });
      return id;
    }
    const socket = this.network.connect({ host: address.host, port: address.port });
    const link = this.addLink(socket, 'leader');
    const { cnxTimeoutMs } = this.options;
    const cancelDeadline = this.timers.after(cnxTimeoutMs, () => {
      link.fail(
        `no answer from ${formatAddress(address.host, address.port)} within ${cnxTimeoutMs} ms`,
      );
    });
    socket.once('close', cancelDeadline);
    socket.once('connect', () => {
      cancelDeadline();
      if (this.links.get(link.id) !== link) return;
      tune(socket);
      this.remotes.set(link.id, remoteOf(socket));
      this.options.handlers.onUp(link.id);
    });
    return link.id;
  }

  /** Encodes now, writes at the end of this turn. Does nothing on a link that has ended. */
  send(link: number, message: ZabMessage): void {
    this.links.get(link)?.send(message);
  }

  linkStats(link: number): LinkStats | undefined {
    return this.links.get(link)?.stats;
  }

  /**
   * Streams SNAP and the tree; what is sent on the link meanwhile follows, in order. The source is
   * closed when it is through, or when the link ends.
   */
  sendSnapshot(link: number, zxid: Zxid, source: SnapshotSource): void {
    const target = this.links.get(link);
    if (target === undefined) source.close();
    else target.sendSnapshot(zxid, source);
  }

  /** Hands what was sent to the sockets now, not at the end of the turn. */
  flush(): void {
    const { dirty } = this;
    this.dirty = [];
    for (const link of dirty) link.flush();
  }

  /**
   * Ends a link: nothing more is delivered from it, and `onDown` is not called. The log gets
   * `reason` only for a link that has not sent who it is, because only this port can name its
   * address.
   */
  close(link: number, reason?: string): void {
    if (reason !== undefined && this.silent.has(link)) this.warnUnknown(link, reason);
    this.links.get(link)?.close();
    this.forget(link);
  }

  /** Ends a link whose other end asks too much of this peer: `onDown` follows. */
  fail(link: number, reason: string): void {
    this.links.get(link)?.fail(reason);
  }

  /** `host:port` of the other end, for people. */
  remoteOf(link: number): string {
    return this.remotes.get(link) ?? 'a closed connection';
  }

  /** The address of the other end, without its port. */
  remoteAddress(link: number): string {
    return this.links.get(link)?.remoteAddress ?? '';
  }

  /** Ends every link at once, calls no handler any more; resolves when the port is free. */
  async closeAll(): Promise<void> {
    this.isClosed = true;
    this.accepting = false;
    for (const link of [...this.links.keys()]) this.close(link);
    await this.listener.close();
  }

  private accept(socket: Socket): void {
    socket.on('error', () => undefined);
    if (this.isClosed || !this.accepting) {
      socket.destroy();
      return;
    }
    if (this.learners.size >= this.options.learnersMax && !this.makeRoom()) {
      this.warnFull(socket);
      socket.destroy();
      return;
    }
    tune(socket);
    const link = this.addLink(socket, 'learner');
    this.learners.add(link.id);
    this.silent.set(link.id, this.timers.nowMs());
    this.remotes.set(link.id, remoteOf(socket));
    this.options.handlers.onAccept(link.id);
  }

  /** A connection that sends nothing must not keep a learner out. */
  private makeRoom(): boolean {
    const [oldest] = this.silent;
    if (oldest === undefined) return false;
    const [id, sinceMs] = oldest;
    if (this.timers.nowMs() - sinceMs < PLACE_MS) return false;
    // `onDown` follows in a later turn, as for every link; the place is free now.
    this.learners.delete(id);
    this.silent.delete(id);
    this.links.get(id)?.fail('it said nothing, and its place was needed');
    return true;
  }

  private addLink(socket: Socket, from: 'leader' | 'learner'): QuorumLink {
    const { packetBytesMax, newImage, outboundBytesMax } = this.options;
    const { journaledBytesMax = packetBytesMax } = this.options;
    this.lastLink += 1;
    const inboundMax = from === 'leader' ? journaledBytesMax : packetBytesMax;
    const stream = { from, packetBytesMax: inboundMax, newImage };
    const limits = { packetBytesMax, outboundBytesMax };
    const link = new QuorumLink(this.lastLink, socket, stream, limits, {
      onMessage: ({ id }, message) => {
        this.silent.delete(id);
        this.options.handlers.onMessage(id, message);
      },
      onFail: ({ id }, reason) => this.failed(id, reason),
      onDown: ({ id }, reason) => {
        this.forget(id);
        this.options.handlers.onDown(id, reason);
      },
      onActive: ({ id }) => this.options.handlers.onActive?.(id),
      onDirty: (dirty) => this.markDirty(dirty),
      onClosed: (closingMs) => this.options.handlers.onClosed?.(closingMs),
      afterTurn: (action) => this.timers.afterTurn(action),
      nowMs: () => this.timers.nowMs(),
    });
    this.links.set(link.id, link);
    return link;
  }

  private forget(link: number): void {
    this.links.delete(link);
    this.learners.delete(link);
    this.silent.delete(link);
    this.remotes.delete(link);
  }

  private markDirty(link: QuorumLink): void {
    this.dirty.push(link);
    if (this.isFlushDue) return;
    this.isFlushDue = true;
    this.timers.afterTurn(() => {
      this.isFlushDue = false;
      this.flush();
    });
  }

  private warnUnknown(link: number, reason: string): void {
    const hidden = this.bursts.open(`unknown ${reason.replace(/\d+/g, '#')}`);
    if (hidden === null) return;
    const text = `closed the link from ${this.remoteOf(link)}, which has not said who it is`;
    this.options.log.warn(`${text}: ${reason}`, { hidden });
  }

  /** The core learns that a link has ended, and the log why. */
  private failed(link: number, reason: string): void {
    const remote = this.remotes.get(link);
    if (remote === undefined) return;
    // There are few learners, so each gets a line; unknown connections can come again and again.
    const hidden = this.bursts.open(this.silent.has(link) ? reason : remote);
    if (hidden === null) return;
    this.options.log.warn(`closed the link to ${remote}: ${reason}`, { hidden });
  }

  private warnFull(socket: Socket): void {
    const hidden = this.bursts.open('full');
    if (hidden === null) return;
    const text = `refused a learner from ${remoteOf(socket)}: ${this.learners.size} are connected`;
    this.options.log.warn(text, { hidden });
  }
}
