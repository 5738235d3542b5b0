/**
 * The election port (3888): one TCP connection for each pair of peers, over which they tell each
 * other their votes (QuorumCnxManager of Apache ZooKeeper, which may be at the other end).
 *
 * Of two peers the one with the larger sid dials. A peer with the smaller sid dials only to ask for
 * that: it sends its initial message and hangs up. The larger sid then closes the connection that
 * it had to that peer, if any, and dials back. Every `send` leads to at most one dial, and there is
 * a pause between dials, so a peer that is away is not flooded with them. The port keeps the last
 * notification for each peer and sends it again over every new connection; notifications are
 * idempotent.
 *
 * A guest is a server without a line in this zoo.cfg. It is let in, because it may be an observer.
 */
import type { Cancel, Timers } from '../core/clock.ts';
import type { Log } from '../core/log-sink.ts';
import { MEMBER_SID_MAX } from '../core/tree/session-id-generator.ts';
import type { Notification } from '../core/zab/election/vote.ts';
import { encodeInitialMessage, type InitialMessage } from '../jute/initial-message.ts';
import { encodeNotification } from '../jute/notification.ts';
import { ElectionGate } from './election-gate.ts';
import { ElectionLink } from './election-link.ts';
import { plainAddress } from './java-address.ts';
import { Listener, type ListenPolicy } from './listener.ts';
import { LogBurst } from './log-burst.ts';
import { isLoopback } from './names.ts';
import { type Network, type Socket, systemNetwork } from './network.ts';
import { formatAddress, type HostPort, remoteOf, tune } from './sockets.ts';
import { systemTimers } from './system-clock.ts';

export interface ElectionHandlers {
  /** `from` is the sender's sid, negative for an observer without one. */
  onNotification(from: number, notification: Notification): void;
  onLinkUp?(sid: number): void;
  onLinkDown?(sid: number): void;
}

export interface ElectionPortOptions {
  readonly sid: number;
  readonly listenHost: string;
  readonly listenPort: number;
  readonly listenPolicy?: ListenPolicy;
  /** `host:port` under which other peers reach this one, IPv6 in brackets. */
  readonly electionAddress: string;
  /** The election addresses of the ensemble. Names are resolved at every dial. */
  readonly peers: ReadonlyMap<number, HostPort>;
  /** How long a dial may take, and the initial message of a peer that dials. */
  readonly cnxTimeoutMs: number;
  readonly handlers: ElectionHandlers;
  readonly log: Log;
  readonly timers?: Timers;
  readonly network?: Network;
}

const DIAL_PAUSE_MIN_MS = 100;
const DIAL_PAUSE_MAX_MS = 1000;
const ANONYMOUS_MAX = 64;
const GUESTS_MAX = 64;
const NOTHING = Buffer.alloc(0);

/** What the port knows of one peer. */
interface Lane {
  readonly sid: number;
  /** Where a guest is dialled back. */
  guestAddress?: HostPort | undefined;
  link: ElectionLink | null;
  /** A dial that is not connected yet. */
  dialing: Socket | null;
  last: Buffer | null;
  pauseMs: number;
  nextDialAtMs: number;
  /** Until then the present connection may still be overtaken by the one that it has replaced. */
  mayCrossUntilMs: number;
  cancelRetry: Cancel | null;
  hasFailed: boolean;
}

export class ElectionPort {
  readonly listener: Listener;
  private readonly options: ElectionPortOptions;
  private readonly timers: Timers;
  private readonly network: Network;
  private readonly bursts: LogBurst;
  private readonly gate: ElectionGate;
  private readonly lanes = new Map<number, Lane>();
  /** Dials that have delivered their initial message and wait for the peer to hang up. */
  private readonly farewells = new Set<Socket>();
  private nextAnonymousSid = -1;
  private anonymous = 0;
  private isClosed = false;

  constructor(options: ElectionPortOptions) {
    this.options = options;
    this.timers = options.timers ?? systemTimers;
    this.network = options.network ?? systemNetwork;
    this.bursts = new LogBurst(this.timers);
    this.gate = new ElectionGate(options.cnxTimeoutMs, this.timers, {
      onInitialMessage: (message, socket, rest) => this.admit(message, socket, rest),
      onRefused: (socket, reason) => this.warnRefused(socket, reason),
    });
    const server = this.network.createServer({ allowHalfOpen: false }, (socket) => {
      this.gate.add(socket);
    });
    this.listener = new Listener(server, {
      ...options.listenPolicy,
      host: options.listenHost,
      port: options.listenPort,
      purpose: 'election',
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

  /** True while there is a connection to the peer. */
  isUp(sid: number): boolean {
    return this.lanes.get(sid)?.link != null;
  }

  /**
   * Sends now, or as soon as there is a connection. A newer notification replaces one that waits.
   */
  send(sid: number, notification: Notification): void {
    if (this.isClosed) return;
    const lane = this.laneOf(sid);
    if (lane === null) {
      if (this.bursts.open(`to ${sid}`) === null) return;
      this.options.log.warn(
        `server ${sid} has no line in zoo.cfg here, so it is not told how this server votes`,
      );
      return;
    }
    lane.last = encodeNotification(notification);
    if (lane.link !== null) lane.link.send(lane.last);
    else if (this.options.peers.has(sid)) this.dialSoon(lane);
  }

  /**
   * Dials those of `sids` that have no connection. A connection from an address that this machine
   * has lost is replaced, too: the kernel would try it for a quarter of an hour.
   */
  redial(sids: Iterable<number>): void {
    for (const sid of sids) {
      const lane = this.lanes.get(sid);
      if (lane?.link === null) this.dialSoon(lane);
      else if (lane !== undefined) void this.replaceIfStranded(lane);
    }
  }

  hangUp(sid: number): void {
    const lane = this.lanes.get(sid);
    if (lane !== undefined) this.dropLink(lane);
  }

  /** Closes every connection at once, calls no handler any more; resolves when the port is free. */
  async close(): Promise<void> {
    this.isClosed = true;
    this.gate.close();
    for (const lane of this.lanes.values()) {
      lane.link?.close();
      lane.dialing?.destroy();
      lane.cancelRetry?.();
    }
    this.lanes.clear();
    for (const socket of this.farewells) socket.destroy();
    await this.listener.close();
  }

  private async replaceIfStranded(lane: Lane): Promise<void> {
    const { link } = lane;
    const address = link?.localAddress;
    if (address === undefined || (await this.network.isOwn(plainAddress(address)))) return;
    if (this.isClosed || lane.link !== link) return;
    this.dropLink(lane);
    this.dialSoon(lane);
  }

  /** A peer has dialled and sent its initial message. */
  private admit({ sid, addresses }: InitialMessage, socket: Socket, rest: Buffer): void {
    const self = this.options.sid;
    if (sid === null) {
      this.admitAnonymous(socket, rest);
      return;
    }
    if (sid === self) {
      this.refuse(socket, `it claims this peer's own sid ${sid}; check both myid files`);
      return;
    }
    const lane = this.options.peers.has(sid)
      ? this.laneOf(sid)
      : this.admitGuest(sid, addresses[0], socket);
    if (lane === null) return;
    if (sid > self) {
      this.adopt(lane, socket, rest);
      return;
    }
    // The smaller sid asks to be dialled. The present connection may be dead at its end.
    socket.destroy();
    this.options.log.debug(`server ${sid} asks to be dialled`);
    if (lane.link !== null) lane.mayCrossUntilMs = this.timers.nowMs() + DIAL_PAUSE_MIN_MS;
    this.dropLink(lane);
    this.dial(lane);
  }

  /** Null when the guest has been refused. `named` is where it says that it listens. */
  private admitGuest(sid: number, named: HostPort | undefined, socket: Socket): Lane | null {
    let guests = 0;
    for (const lane of this.lanes.values()) {
      if (!this.isGuest(lane.sid)) continue;
      if (lane.link === null && lane.dialing === null) this.lanes.delete(lane.sid);
      else if (lane.sid !== sid) guests += 1;
    }
    if (sid < 0 || sid > MEMBER_SID_MAX) {
      this.refuse(socket, `its sid is not from 0 to ${MEMBER_SID_MAX}; check its myid`);
      return null;
    }
    if (guests >= GUESTS_MAX) {
      this.refuse(socket, `${GUESTS_MAX} servers without a line in zoo.cfg are connected already`);
      return null;
    }
    const lane = this.lanes.get(sid) ?? newLane(sid);
    lane.guestAddress = named === undefined ? undefined : dialBackAddress(named, socket);
    this.lanes.set(sid, lane);
    return lane;
  }

  /** An observer without a sid cannot be dialled back, so its own connection is used. */
  private admitAnonymous(socket: Socket, rest: Buffer): void {
    if (this.anonymous >= ANONYMOUS_MAX) {
      this.refuse(socket, `there are ${ANONYMOUS_MAX} observers without a sid already`);
      return;
    }
    this.anonymous += 1;
    const lane = newLane(this.nextAnonymousSid);
    this.nextAnonymousSid -= 1;
    this.lanes.set(lane.sid, lane);
    socket.on('close', () => {
      this.anonymous -= 1;
      this.lanes.delete(lane.sid);
    });
    this.adopt(lane, socket, rest);
  }

  private refuse(socket: Socket, reason: string): void {
    this.warnRefused(socket, reason);
    socket.destroy();
  }

  private dialSoon(lane: Lane): void {
    if (lane.dialing !== null || lane.cancelRetry !== null) return;
    const waitMs = lane.nextDialAtMs - this.timers.nowMs();
    if (waitMs <= 0) {
      this.dial(lane);
      return;
    }
    lane.cancelRetry = this.timers.after(waitMs, () => {
      lane.cancelRetry = null;
      if (lane.link === null) this.dial(lane);
    });
  }

  private dial(lane: Lane): void {
    const address = this.options.peers.get(lane.sid) ?? lane.guestAddress;
    if (address === undefined) return;
    lane.cancelRetry?.();
    lane.cancelRetry = null;
    // A dial under way may have begun when the peer was off, and would never be answered.
    lane.dialing?.destroy();
    lane.nextDialAtMs = this.timers.nowMs() + lane.pauseMs;
    lane.pauseMs = Math.min(lane.pauseMs * 2, DIAL_PAUSE_MAX_MS);
    const socket = this.network.connect({ host: address.host, port: address.port });
    lane.dialing = socket;
    const cancelDeadline = this.timers.after(this.options.cnxTimeoutMs, () => {
      socket.destroy(new Error(`no answer within ${this.options.cnxTimeoutMs} ms`));
    });
    const onError = (error: Error): void => {
      if (lane.dialing === socket) this.noteFailedDial(lane, address, error);
    };
    socket.on('error', onError);
    socket.on('close', () => {
      cancelDeadline();
      if (lane.dialing === socket) lane.dialing = null;
    });
    socket.once('connect', () => {
      if (lane.dialing !== socket) return;
      lane.dialing = null;
      lane.hasFailed = false;
      tune(socket);
      socket.write(encodeInitialMessage(this.options.sid, this.options.electionAddress));
      if (lane.sid > this.options.sid) {
        this.farewell(socket);
        return;
      }
      cancelDeadline();
      socket.off('error', onError);
      this.adopt(lane, socket, NOTHING);
    });
  }

  /** Only sends the initial message, as a smaller sid does; the deadline of the dial stands. */
  private farewell(socket: Socket): void {
    this.farewells.add(socket);
    socket.on('close', () => this.farewells.delete(socket));
    socket.resume();
    socket.end();
  }

  private adopt(lane: Lane, socket: Socket, rest: Buffer): void {
    // The new connection replaces the old one: the peer was not lost.
    lane.link?.close();
    lane.link = null;
    lane.cancelRetry?.();
    lane.cancelRetry = null;
    // This peer's request to be dialled is answered. Arriving later, it would end this connection.
    lane.dialing?.destroy();
    lane.dialing = null;
    const cancelDeadline = this.isGuest(lane.sid) ? this.awaitVote(lane.sid, socket) : null;
    const link = new ElectionLink(lane.sid, socket, {
      onNotification: (_, notification) => {
        cancelDeadline?.();
        lane.pauseMs = DIAL_PAUSE_MIN_MS;
        this.options.handlers.onNotification(lane.sid, notification);
      },
      onDown: (_, reason) => {
        this.options.log.info(`election connection to server ${lane.sid} is down`, { reason });
        lane.link = null;
        this.options.handlers.onLinkDown?.(lane.sid);
        this.dialIfCrossed(lane);
      },
    });
    lane.link = link;
    this.options.log.info(`election connection to server ${lane.sid} is up`);
    if (lane.last !== null) link.send(lane.last);
    this.options.handlers.onLinkUp?.(lane.sid);
    link.start(rest);
  }

  /**
   * A peer that reads two connections in the wrong order keeps the older one, which is closed here.
   * Without a third, the next election would begin with this link missing, and wait for its timers.
   */
  private dialIfCrossed(lane: Lane): void {
    if (this.isClosed || this.timers.nowMs() >= lane.mayCrossUntilMs) return;
    lane.mayCrossUntilMs = Number.NEGATIVE_INFINITY;
    if (lane.dialing === null) this.dial(lane);
  }

  private isGuest(sid: number): boolean {
    return sid >= 0 && !this.options.peers.has(sid);
  }

  /** A silent guest must not keep its place. */
  private awaitVote(sid: number, socket: Socket): Cancel {
    const cancel = this.timers.after(this.options.cnxTimeoutMs, () => {
      this.refuse(socket, `there is no server.${sid} here, and it sends no vote`);
    });
    socket.once('close', cancel);
    return cancel;
  }

  private dropLink(lane: Lane): void {
    if (lane.link === null) return;
    lane.link.close();
    lane.link = null;
    this.options.handlers.onLinkDown?.(lane.sid);
  }

  private laneOf(sid: number): Lane | null {
    let lane = this.lanes.get(sid);
    if (lane === undefined) {
      if (sid === this.options.sid || !this.options.peers.has(sid)) return null;
      lane = newLane(sid);
      this.lanes.set(sid, lane);
    }
    return lane;
  }

  private noteFailedDial(lane: Lane, address: HostPort, error: Error): void {
    const { log } = this.options;
    const text = `cannot reach server ${lane.sid} at ${formatAddress(address.host, address.port)}`;
    // A guest gets a new lane with each request, so `hasFailed` alone would not limit its lines.
    const isKnown =
      lane.hasFailed || (this.isGuest(lane.sid) && this.bursts.open('guest') === null);
    if (isKnown) log.debug(text, { error: error.message });
    else
      log.warn(`${text}; it is tried again while this peer looks for a leader`, {
        error: error.message,
      });
    lane.hasFailed = true;
  }

  private warnRefused(socket: Socket, reason: string): void {
    const hidden = this.bursts.open(`${socket.remoteAddress} ${reason}`);
    if (hidden === null) return;
    const from = remoteOf(socket);
    this.options.log.warn(`refused an election connection from ${from}: ${reason}`, { hidden });
  }
}

/** A remote guest is dialled where it came from, so that it cannot aim this peer at others. */
function dialBackAddress(named: HostPort, { remoteAddress = '', localAddress }: Socket): HostPort {
  const host = plainAddress(remoteAddress);
  return isLoopback(host) || remoteAddress === localAddress ? named : { host, port: named.port };
}

function newLane(sid: number): Lane {
  return {
    sid,
    link: null,
    dialing: null,
    last: null,
    pauseMs: DIAL_PAUSE_MIN_MS,
    nextDialAtMs: 0,
    mayCrossUntilMs: Number.NEGATIVE_INFINITY,
    cancelRetry: null,
    hasFailed: false,
  };
}
