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
 * While this peer does not serve, it watches its connections to the voters: it replaces one that is
 * silent, and dials a missing voter every second. While it serves, the port is idle.
 *
 * A guest is a server without a line in this zoo.cfg. It is let in, because it may be an observer.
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
import { type Network, type Socket, systemNetwork } from '../network.ts';
import { formatAddress, type HostPort, remoteOf, tune } from '../sockets.ts';
import { systemTimers } from '../system-clock.ts';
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
  /** The interval of this peer's heartbeats as a leader; 0: it pings nobody. */
  readonly heartbeatMs: number;
  /** How long a peer may leave pings unanswered. */
  readonly silenceMs: number;
  /** How long a peer that takes no pings may leave this peer's votes unanswered. */
  readonly syncLimitMs: number;
}

export interface ElectionPortOptions {
  readonly sid: number;
  /** This peer's incarnation. Without it, ids are not checked. */
  readonly boot?: string;
  /** Without them, connections are not watched. */
  readonly limits?: ElectionLimits;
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
const PINGS_PER_LIMIT = 3;
const ANONYMOUS_MAX = 64;
const GUESTS_MAX = 64;
const NOTHING = Buffer.alloc(0);

/** What the port knows of one peer. */
interface Lane {
  readonly sid: number;
  /** Where a guest is dialled back. */
  guestAddress?: HostPort | undefined;
  link: ElectionLink | null;
  /** Dials that are not connected yet. The first that connects ends the others. */
  readonly dials: Set<Socket>;
  dialledAtMs: number;
  /** The peer's last vote stated no heartbeats. */
  takesNoPings: boolean;
  /** A connection was silent, and none has proved to work since. */
  isSilent: boolean;
  /** Set while the peer at the other end of `link` does not answer at its configured address. */
  cancelRecheck: Cancel | null;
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
  private readonly identity: ElectionIdentity;
  private readonly claims: ElectionClaims;
  private readonly lanes = new Map<number, Lane>();
  /** Connections that have delivered their only message and wait for the peer to hang up. */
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

  /** The port listened on. */
  get port(): number {
    return this.listener.port;
  }

  /** Ids that are claimed from another address than the configured one. */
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

  /** This peer does not serve, and needs the voters `sids`. */
  watch(sids: ReadonlySet<number>): void {
    this.voters = sids;
    const { limits } = this.options;
    if (limits === undefined || this.cancelWatch !== null || this.isClosed) return;
    for (const lane of this.lanes.values()) {
      lane.link?.expectAnswer();
      // An observer gets no new vote unasked, and must not be told of the former leader.
      if (!sids.has(lane.sid)) lane.last = null;
    }
    const intervalMs = Math.min(limits.silenceMs / PINGS_PER_LIMIT, DIAL_PAUSE_MAX_MS);
    const later = (): void => {
      this.cancelWatch = this.timers.after(intervalMs, () => {
        later();
        for (const sid of sids) {
          const lane = this.lanes.get(sid);
          // The handler of a lost link may end the election, and with it this watch.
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
   * Whether a learner that calls itself `sid` is a copy of that server: it comes from an unexpected
   * address, and another incarnation is connected here as the real one.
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

  /** Closes every connection at once, calls no handler any more; resolves when the port is free. */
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
      // The first answer on a connection takes a round trip, which may be what was too slow.
      const silenceMs = lane.isSilent ? 2 * limits.silenceMs : limits.silenceMs;
      const limitMs = mayPing ? silenceMs : limits.syncLimitMs;
      if (lane.link.check(mayPing) <= Math.round(limitMs / intervalMs)) return;
      const text = `election connection to server ${lane.sid} was silent for ${limitMs} ms`;
      this.options.log[lane.isSilent ? 'debug' : 'info'](`${text}; dialling again`);
      lane.isSilent = true;
      this.dropLink(lane);
    }
    // The kernel repeats a lost SYN ever more rarely. Earlier dials go on, as they may be just
    // slow.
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

  /** A peer has dialled and sent its initial message. */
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
      this.refuse(socket, `it claims this peer's own sid ${sid}; check both myid files`);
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
        // Only a connection from before the probe, to an address that is dead now, gives way.
        const isFree = lane.link === null || (verdict === 'unreachable' && lane.link === before);
        // A larger sid would have to dial it, so could never see or join a quorum that includes it.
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

  /** A name may come to lead to a server that has moved, or the real server may come back. */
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
        // Whoever answers there now connects anew, and its vote then counts in full.
        if (verdict === 'genuine' || verdict === 'duplicate') this.dropLink(lane);
        else this.recheckLater(lane, link, claimant, Math.min(2 * pauseMs, LOOK_AGAIN_MS));
      });
    });
  }

  /** The smaller sid asks to be dialled. The present connection may be dead at its end. */
  private dialBack(lane: Lane): void {
    this.options.log.debug(`server ${lane.sid} asks to be dialled`);
    if (lane.link !== null) lane.mayCrossUntilMs = this.timers.nowMs() + DIAL_PAUSE_MIN_MS;
    this.dropLink(lane);
    // A dial under way may have begun when the peer was off, and would never be answered.
    endDials(lane);
    this.dial(lane);
  }

  /** Null when the guest has been refused. `named` is where it says that it listens. */
  private admitGuest(sid: number, named: HostPort | undefined, socket: Socket): Lane | null {
    let guests = 0;
    for (const lane of this.lanes.values()) {
      if (!this.isGuest(lane.sid)) continue;
      if (lane.link === null && lane.dials.size === 0) this.lanes.delete(lane.sid);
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
      socket.destroy(new Error(`no answer within ${this.options.cnxTimeoutMs} ms`));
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
        // The vote names this incarnation, for a peer that doubts the source address.
        if (this.options.boot !== undefined && lane.last !== null) socket.write(frameOf(lane.last));
        this.farewell(socket);
        return;
      }
      cancelDeadline();
      socket.off('error', onError);
      this.adopt(lane, socket, NOTHING);
    });
  }

  /** Sends nothing more, as a smaller sid after its request. The caller has set a deadline. */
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
    // The new connection replaces the old one: the peer was not lost.
    closeLink(lane);
    lane.cancelRetry?.();
    lane.cancelRetry = null;
    // This peer's request to be dialled is answered. Arriving later, it would end this connection.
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
        // Followers could not dial such a leader. It may still vote for others, and follow.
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
   * A peer that reads two connections in the wrong order keeps the older one, which is closed here.
   * Without a third, the next election would begin with this link missing, and wait for its timers.
   */
  private dialIfCrossed(lane: Lane): void {
    if (this.isClosed || this.timers.nowMs() >= lane.mayCrossUntilMs) return;
    lane.mayCrossUntilMs = Number.NEGATIVE_INFINITY;
    if (lane.dials.size === 0) this.dial(lane);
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
