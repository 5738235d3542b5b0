/**
 * The election port (3888): one TCP connection per pair of peers for exchanging votes. It is
 * compatible with ZooKeeper's QuorumCnxManager, which may be at the other end.
 *
 * The peer with the larger sid opens the connection. The smaller sid dials only to request a
 * callback: it sends its initial message and disconnects. The larger sid then closes any existing
 * connection to that peer and dials back. Each `send` causes at most one dial, and dials back off,
 * so an offline peer is not flooded. The port keeps the last notification for each peer and resends
 * it on every new connection; notifications are idempotent.
 *
 * While this server is not serving, it monitors its connections to the voters: it replaces
 * unresponsive ones and dials missing voters every second. While it is serving, the port is idle.
 *
 * A guest is a server that is not listed in the local zoo.cfg. Guests are accepted because they may
 * be observers.
 */
import type { Cancel, Timers } from '../../core/clock.ts';
import type { Log } from '../../core/log-sink.ts';
import { MEMBER_SID_MAX } from '../../core/tree/sessions/session-id-generator.ts';
import { NO_VOTE, type Notification } from '../../core/zab/election/vote.ts';
import { encodeInitialMessage, type InitialMessage, isProbe } from '../../jute/initial-message.ts';
import { encodeNotification } from '../../jute/notification.ts';
import { plainAddress } from '../java-address.ts';
import { Listener, type ListenPolicy } from '../listener.ts';
import { LogBurst } from '../log-burst.ts';
import { isLoopback, LOOK_AGAIN_MS } from '../names.ts';
import type { Network, Socket } from '../network.ts';
import { formatAddress, type HostPort, remoteOf, tune } from '../sockets.ts';
import { systemTimers } from '../system-clock.ts';
import { systemNetwork } from '../system-network.ts';
import { type Claimant, ElectionClaims } from './election-claims.ts';
import { ElectionGate } from './election-gate.ts';
import { ElectionIdentity, type IdConflict, probeAnswer } from './election-identity.ts';
import { ElectionLink, type ElectionLinkHandlers, frameOf } from './election-link.ts';

export interface ElectionHandlers {
  /** `from` is the sender's sid, negative for an observer without one. */
  onNotification(from: number, notification: Notification): void;
  onLinkUp?(sid: number): void;
  onLinkDown?(sid: number): void;
}

export interface ElectionLimits {
  /** This server's heartbeat interval as leader; 0 disables pings. */
  readonly heartbeatMs: number;
  /** Timeout for a response to pings. */
  readonly silenceMs: number;
  /** Timeout for a response to votes, for peers without ping support. */
  readonly syncLimitMs: number;
}

export interface ElectionPortOptions {
  readonly sid: number;
  /** This server's incarnation. If omitted, server ids are not verified. */
  readonly boot?: string;
  /** If omitted, connections are not monitored. */
  readonly limits?: ElectionLimits;
  readonly listenHost: string;
  readonly listenPort: number;
  readonly listenPolicy?: ListenPolicy;
  /** The `host:port` advertised to peers, with IPv6 in brackets. */
  readonly electionAddress: string;
  /** The election addresses of the ensemble. Names are resolved at every dial. */
  readonly peers: ReadonlyMap<number, HostPort>;
  /** Timeout for outgoing dials and for the initial message of an incoming connection. */
  readonly cnxTimeoutMs: number;
  readonly handlers: ElectionHandlers;
  readonly log: Log;
  readonly timers?: Timers;
  readonly network?: Network;
}

const DIAL_PAUSE_MIN_MS = 100;
const DIAL_PAUSE_MAX_MS = 1000;
const PINGS_PER_LIMIT = 3;
const ANONYMOUS_MAX = 64;
const GUESTS_MAX = 64;
const NOTHING = Buffer.alloc(0);

/** The connection state for one peer. */
interface Lane {
  readonly sid: number;
  /** The callback address of a guest. */
  guestAddress?: HostPort | undefined;
  link: ElectionLink | null;
  /** Dials in progress. The first to connect cancels the others. */
  readonly dials: Set<Socket>;
  dialledAtMs: number;
  /** The peer's last vote advertised no heartbeat interval. */
  takesNoPings: boolean;
  /** A connection timed out, and none has been shown to work since. */
  isSilent: boolean;
  /** Set while the peer on `link` does not respond at its configured address. */
  cancelRecheck: Cancel | null;
  last: Buffer | null;
  pauseMs: number;
  nextDialAtMs: number;
  /** Until this time, the current connection may still be overtaken by the one it replaced. */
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
  private readonly identity: ElectionIdentity;
  private readonly claims: ElectionClaims;
  private readonly lanes = new Map<number, Lane>();
  /** Connections that have sent their only message and are waiting for the peer to close. */
  private readonly farewells = new Set<Socket>();
  private nextAnonymousSid = -1;
  private anonymous = 0;
  private voters: ReadonlySet<number> = new Set();
  private cancelWatch: Cancel | null = null;
  private isClosed = false;

  constructor(options: ElectionPortOptions) {
    this.options = options;
    this.timers = options.timers ?? systemTimers;
    this.network = options.network ?? systemNetwork;
    this.bursts = new LogBurst(this.timers);
    this.identity = new ElectionIdentity({
      ...options,
      network: this.network,
      timers: this.timers,
    });
    this.claims = new ElectionClaims(this.identity, this.timers, options.cnxTimeoutMs);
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

  /** The listening port number. */
  get port(): number {
    return this.listener.port;
  }

  /** Server ids that were claimed from an address other than the configured one. */
  get idConflicts(): readonly IdConflict[] {
    return this.identity.conflicts;
  }

  /** See `Listener.start`. */
  start(): Promise<void> {
    return this.listener.start();
  }

  /** True while there is a connection to the peer. */
  isUp(sid: number): boolean {
    return this.lanes.get(sid)?.link != null;
  }

  /** Sends now or when connected. A newer notification replaces one that is still queued. */
  send(sid: number, notification: Notification): void {
    if (this.isClosed) return;
    const lane = this.laneOf(sid);
    if (lane === null) {
      if (this.bursts.open(`to ${sid}`) === null) return;
      this.options.log.warn(
        `server ${sid} is not listed in this server's zoo.cfg, so no votes are sent to it`,
      );
      return;
    }
    const { boot, limits } = this.options;
    lane.last = encodeNotification({
      ...notification,
      ...(boot === undefined ? {} : { boot }),
      ...(limits === undefined || limits.heartbeatMs === 0
        ? {}
        : { heartbeatMs: limits.heartbeatMs }),
    });
    if (lane.link !== null) lane.link.send(lane.last);
    else if (this.options.peers.has(sid)) this.dialSoon(lane);
  }

  /**
   * Dials those `sids` that have no connection. Also replaces connections from a local address that
   * no longer exists, on which the kernel would retransmit for 15 minutes.
   */
  redial(sids: Iterable<number>): void {
    for (const sid of sids) {
      const lane = this.lanes.get(sid);
      if (lane?.link === null) this.dialSoon(lane);
      else if (lane !== undefined) void this.replaceIfStranded(lane);
    }
  }

  /** Starts monitoring the connections to the voters `sids` while this server is not serving. */
  watch(sids: ReadonlySet<number>): void {
    this.voters = sids;
    const { limits } = this.options;
    if (limits === undefined || this.cancelWatch !== null || this.isClosed) return;
    for (const lane of this.lanes.values()) {
      lane.link?.expectAnswer();
      // Observers only get a new vote on request, and must not be sent the previous leader.
      if (!sids.has(lane.sid)) lane.last = null;
    }
    const intervalMs = Math.min(limits.silenceMs / PINGS_PER_LIMIT, DIAL_PAUSE_MAX_MS);
    const later = (): void => {
      this.cancelWatch = this.timers.after(intervalMs, () => {
        later();
        for (const sid of sids) {
          const lane = this.lanes.get(sid);
          // The link-down handler may finish the election, which stops the monitoring.
          if (lane !== undefined && this.cancelWatch !== null) this.check(lane, limits, intervalMs);
        }
      });
    };
    later();
  }

  unwatch(): void {
    this.cancelWatch?.();
    this.cancelWatch = null;
  }

  /**
   * Whether a learner that claims `sid` is a clone: it connects from an unexpected address, and a
   * different incarnation is already connected as the real server.
   */
  isDuplicate(sid: number, boot: string | undefined, remoteAddress: string): boolean {
    const lane = this.lanes.get(sid);
    const real = lane?.cancelRecheck === null ? lane.link?.lastVote?.boot : undefined;
    if (real === undefined || boot === undefined || boot === real) return false;
    const port = this.options.peers.get(sid)?.port;
    if (port === undefined || this.identity.isExpected(sid, remoteAddress)) return false;
    const from = formatAddress(plainAddress(remoteAddress), port);
    this.identity.note({ sid, from }, 'duplicate');
    return true;
  }

  hangUp(sid: number): void {
    const lane = this.lanes.get(sid);
    if (lane !== undefined) this.dropLink(lane);
  }

  /** Closes all connections without calling any handler; resolves when the port is free. */
  async close(): Promise<void> {
    this.isClosed = true;
    this.unwatch();
    this.gate.close();
    this.claims.close();
    for (const lane of this.lanes.values()) {
      closeLink(lane);
      endDials(lane);
      lane.cancelRetry?.();
    }
    this.lanes.clear();
    for (const socket of this.farewells) socket.destroy();
    await this.listener.close();
  }

  private check(lane: Lane, limits: ElectionLimits, intervalMs: number): void {
    if (lane.link !== null) {
      const mayPing = limits.heartbeatMs > 0 && !lane.takesNoPings;
      if (lane.link.hasPonged) lane.isSilent = false;
      // The first response on a connection needs a round trip, which may be what timed out.
      const silenceMs = lane.isSilent ? 2 * limits.silenceMs : limits.silenceMs;
      const limitMs = mayPing ? silenceMs : limits.syncLimitMs;
      if (lane.link.check(mayPing) <= Math.round(limitMs / intervalMs)) return;
      const text = `election connection to server ${lane.sid} timed out after ${limitMs} ms`;
      this.options.log[lane.isSilent ? 'debug' : 'info'](`${text}; reconnecting`);
      lane.isSilent = true;
      this.dropLink(lane);
    }
    // The kernel retransmits a lost SYN with growing backoff, so dial again. Earlier dials
    // continue, since they may only be slow.
    if (this.timers.nowMs() - lane.dialledAtMs >= DIAL_PAUSE_MAX_MS) this.dial(lane);
  }

  private async replaceIfStranded(lane: Lane): Promise<void> {
    const { link } = lane;
    const address = link?.localAddress;
    if (address === undefined || (await this.network.isOwn(plainAddress(address)))) return;
    if (this.isClosed || lane.link !== link) return;
    this.dropLink(lane);
    this.dialSoon(lane);
  }

  /** Handles the initial message of an incoming connection. */
  private admit(message: InitialMessage, socket: Socket, rest: Buffer): void {
    const { sid, addresses } = message;
    const { sid: self, boot, peers } = this.options;
    if (boot !== undefined && isProbe(message)) {
      socket.write(probeAnswer(boot));
      socket.once(
        'close',
        this.timers.after(this.options.cnxTimeoutMs, () => socket.destroy()),
      );
      this.farewell(socket);
      return;
    }
    if (sid === null) {
      this.admitAnonymous(socket, rest);
      return;
    }
    if (sid === self) {
      this.refuse(socket, `it claims this server's own id ${sid}; check both myid files`);
      return;
    }
    const lane = this.options.peers.has(sid)
      ? this.laneOf(sid)
      : this.admitGuest(sid, addresses[0], socket);
    if (lane === null) return;
    const address = peers.get(sid);
    if (boot !== undefined && address !== undefined) {
      const { remoteAddress = '' } = socket;
      const port = addresses[0]?.port ?? address.port;
      if (port !== address.port || !this.identity.isExpected(sid, remoteAddress)) {
        const from = formatAddress(plainAddress(remoteAddress), port);
        this.admitClaimant(lane, { from, address, socket, rest });
        return;
      }
    }
    if (sid > self) {
      this.adopt(lane, socket, rest);
      return;
    }
    socket.destroy();
    this.dialBack(lane);
  }

  private admitClaimant(
    lane: Lane,
    claimant: Pick<Claimant, 'from' | 'address' | 'socket' | 'rest'>,
  ): void {
    const { sid } = lane;
    const asksToBeDialled = sid < this.options.sid;
    const before = lane.link;
    this.claims.add({
      ...claimant,
      sid,
      asksToBeDialled,
      lastVote: () => lane.last,
      onEnded: () => {
        if (asksToBeDialled) this.dialBack(lane);
      },
      onChecked: (link, vote, verdict) => {
        // An existing connection is replaced only if it predates the probe and its address is now
        // unreachable.
        const isFree = lane.link === null || (verdict === 'unreachable' && lane.link === before);
        // A larger sid would have to dial the claimant, and so could never see or join a quorum
        // that includes it.
        const isHidden = this.voters.has(sid) && sid < Math.max(...this.voters);
        const isAdmitted =
          verdict === 'genuine' || (verdict !== 'duplicate' && isFree && !isHidden);
        if (asksToBeDialled || !isAdmitted || !link.isOpen) {
          link.close();
          if (asksToBeDialled && verdict === 'genuine') this.dialBack(lane);
          return;
        }
        link.handlers = this.handlersOf(lane);
        this.use(lane, link);
        if (verdict !== 'genuine') this.recheckLater(lane, link, claimant);
        link.handlers.onNotification(link, vote);
      },
    });
  }

  /** The name may later resolve to a server that has moved, or the real server may return. */
  private recheckLater(
    lane: Lane,
    link: ElectionLink,
    claimant: Pick<Claimant, 'from' | 'address'>,
    pauseMs = DIAL_PAUSE_MAX_MS,
  ): void {
    lane.cancelRecheck = this.timers.after(pauseMs, () => {
      const claim = { sid: lane.sid, from: claimant.from, boot: link.lastVote?.boot };
      lane.cancelRecheck = this.identity.verify(claim, claimant.address, (verdict) => {
        lane.cancelRecheck = null;
        // The server that now responds there reconnects, and its vote then counts in full.
        if (verdict === 'genuine' || verdict === 'duplicate') this.dropLink(lane);
        else this.recheckLater(lane, link, claimant, Math.min(2 * pauseMs, LOOK_AGAIN_MS));
      });
    });
  }

  /** Handles a callback request from a smaller sid, whose end of the connection may be dead. */
  private dialBack(lane: Lane): void {
    this.options.log.debug(`server ${lane.sid} requested a callback`);
    if (lane.link !== null) lane.mayCrossUntilMs = this.timers.nowMs() + DIAL_PAUSE_MIN_MS;
    this.dropLink(lane);
    // A dial that started while the peer was offline would never complete.
    endDials(lane);
    this.dial(lane);
  }

  /** Returns null if the guest is refused. `named` is the address that it advertises. */
  private admitGuest(sid: number, named: HostPort | undefined, socket: Socket): Lane | null {
    let guests = 0;
    for (const lane of this.lanes.values()) {
      if (!this.isGuest(lane.sid)) continue;
      if (lane.link === null && lane.dials.size === 0) this.lanes.delete(lane.sid);
      else if (lane.sid !== sid) guests += 1;
    }
    if (sid < 0 || sid > MEMBER_SID_MAX) {
      this.refuse(socket, `its server id is not between 0 and ${MEMBER_SID_MAX}; check its myid`);
      return null;
    }
    if (guests >= GUESTS_MAX) {
      this.refuse(
        socket,
        `${GUESTS_MAX} servers that are not listed in zoo.cfg are already connected`,
      );
      return null;
    }
    const lane = this.lanes.get(sid) ?? newLane(sid);
    lane.guestAddress = named === undefined ? undefined : dialBackAddress(named, socket);
    this.lanes.set(sid, lane);
    return lane;
  }

  /** An observer without a sid cannot be dialed back, so its incoming connection is used. */
  private admitAnonymous(socket: Socket, rest: Buffer): void {
    if (this.anonymous >= ANONYMOUS_MAX) {
      this.refuse(socket, `${ANONYMOUS_MAX} observers without a server id are already connected`);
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
    if (lane.dials.size > 0 || lane.cancelRetry !== null) return;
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
    lane.dialledAtMs = this.timers.nowMs();
    lane.nextDialAtMs = this.timers.nowMs() + lane.pauseMs;
    lane.pauseMs = Math.min(lane.pauseMs * 2, DIAL_PAUSE_MAX_MS);
    const socket = this.network.connect({ host: address.host, port: address.port });
    lane.dials.add(socket);
    const cancelDeadline = this.timers.after(this.options.cnxTimeoutMs, () => {
      socket.destroy(new Error(`no response within ${this.options.cnxTimeoutMs} ms`));
    });
    const onError = (error: Error): void => {
      if (lane.dials.has(socket)) this.noteFailedDial(lane, address, error);
    };
    socket.on('error', onError);
    socket.on('close', () => {
      cancelDeadline();
      lane.dials.delete(socket);
    });
    socket.once('connect', () => {
      if (!lane.dials.delete(socket)) return;
      endDials(lane);
      lane.hasFailed = false;
      this.identity.noteReached(lane.sid, socket);
      tune(socket);
      socket.write(encodeInitialMessage(this.options.sid, this.options.electionAddress));
      if (lane.sid > this.options.sid) {
        // The vote carries our incarnation, in case the peer must verify the source address.
        if (this.options.boot !== undefined && lane.last !== null) socket.write(frameOf(lane.last));
        this.farewell(socket);
        return;
      }
      cancelDeadline();
      socket.off('error', onError);
      this.adopt(lane, socket, NOTHING);
    });
  }

  /** Half-closes, as a smaller sid does after its request. The caller has set a deadline. */
  private farewell(socket: Socket): void {
    this.farewells.add(socket);
    socket.on('close', () => this.farewells.delete(socket));
    socket.resume();
    socket.end();
  }

  private adopt(lane: Lane, socket: Socket, rest: Buffer): void {
    const cancelDeadline = this.isGuest(lane.sid) ? this.awaitVote(lane.sid, socket) : null;
    const link = new ElectionLink(lane.sid, socket, this.handlersOf(lane, cancelDeadline));
    this.use(lane, link);
    link.start(rest);
  }

  private use(lane: Lane, link: ElectionLink): void {
    // The new connection replaces the old one, so the peer is not reported as down.
    closeLink(lane);
    lane.cancelRetry?.();
    lane.cancelRetry = null;
    // Cancel our callback requests: one that arrived later would close this connection.
    endDials(lane);
    lane.link = link;
    this.options.log[lane.isSilent ? 'debug' : 'info'](
      `election connection to server ${lane.sid} is up`,
    );
    if (lane.last !== null) link.send(lane.last);
    this.options.handlers.onLinkUp?.(lane.sid);
  }

  private handlersOf(lane: Lane, cancelDeadline: Cancel | null = null): ElectionLinkHandlers {
    return {
      onNotification: (_, vote) => {
        cancelDeadline?.();
        lane.pauseMs = DIAL_PAUSE_MIN_MS;
        lane.takesNoPings = vote.heartbeatMs === undefined;
        if (lane.takesNoPings) lane.isSilent = false;
        // Followers could not dial such a leader. It can still vote for others and follow.
        const isBarred = lane.cancelRecheck !== null && vote.leader === lane.sid;
        const counted = isBarred ? { ...vote, leader: NO_VOTE.leader } : vote;
        this.options.handlers.onNotification(lane.sid, counted);
      },
      onDown: (_, reason) => {
        this.options.log.info(`election connection to server ${lane.sid} is down`, { reason });
        closeLink(lane);
        this.options.handlers.onLinkDown?.(lane.sid);
        this.dialIfCrossed(lane);
      },
    };
  }

  /**
   * A peer that accepts two connections out of order keeps the older one, which this side has
   * closed. Without a third dial, the next election would start without this link and wait for a
   * timeout.
   */
  private dialIfCrossed(lane: Lane): void {
    if (this.isClosed || this.timers.nowMs() >= lane.mayCrossUntilMs) return;
    lane.mayCrossUntilMs = Number.NEGATIVE_INFINITY;
    if (lane.dials.size === 0) this.dial(lane);
  }

  private isGuest(sid: number): boolean {
    return sid >= 0 && !this.options.peers.has(sid);
  }

  /** A guest that sends no vote must not keep its slot. */
  private awaitVote(sid: number, socket: Socket): Cancel {
    const cancel = this.timers.after(this.options.cnxTimeoutMs, () => {
      this.refuse(socket, `server.${sid} is not listed in zoo.cfg, and it sent no vote`);
    });
    socket.once('close', cancel);
    return cancel;
  }

  private dropLink(lane: Lane): void {
    if (lane.link === null) return;
    closeLink(lane);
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
      log.warn(`${text}; retrying until a leader is found`, {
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

/** Dials a remote guest at its source address, so that it cannot redirect us to other hosts. */
function dialBackAddress(named: HostPort, { remoteAddress = '', localAddress }: Socket): HostPort {
  const host = plainAddress(remoteAddress);
  return isLoopback(host) || remoteAddress === localAddress ? named : { host, port: named.port };
}

function closeLink(lane: Lane): void {
  lane.link?.close();
  lane.link = null;
  lane.cancelRecheck?.();
  lane.cancelRecheck = null;
}

function endDials({ dials }: Lane): void {
  for (const socket of dials) socket.destroy();
  dials.clear();
}

function newLane(sid: number): Lane {
  return {
    sid,
    link: null,
    dials: new Set(),
    dialledAtMs: Number.NEGATIVE_INFINITY,
    takesNoPings: false,
    isSilent: false,
    cancelRecheck: null,
    last: null,
    pauseMs: DIAL_PAUSE_MIN_MS,
    nextDialAtMs: 0,
    mayCrossUntilMs: Number.NEGATIVE_INFINITY,
    cancelRetry: null,
    hasFailed: false,
  };
}
