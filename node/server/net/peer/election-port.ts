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
 * unresponsive ones and dials missing voters at least every second. Otherwise, the port is idle,
 * except that an observer restores its connections to the voters.
 *
 * A guest is a server that is not listed in the local zoo.cfg. Guests are accepted because they may
 * be observers, unless they are strangers to a closed ensemble.
 */

import { encodeLengthPrefixed } from '../../../common/formats/frames.ts';
import {
  encodeInitialMessage,
  type InitialMessage,
  isEnsembleProbe,
  isProbe,
} from '../../../common/jute/initial-message.ts';
import { decodeNotification, encodeNotification } from '../../../common/jute/notification.ts';
import { systemTimers } from '../../../common/system/system-clock.ts';
import type { Cancel, Timers } from '../../../core/clock.ts';
import type { Log } from '../../../core/log-sink.ts';
import { APACHE_SID_MAX } from '../../../core/tree/sessions/session-id-generator.ts';
import { NO_VOTE, type Notification } from '../../../core/zab/election/vote.ts';
import { unmapIpv4 } from '../java-address.ts';
import { Listener, type ListenPolicy } from '../listener.ts';
import { countPeerRefusal, LogLimiter } from '../log-limiter.ts';
import { isLoopback, RESOLVE_INTERVAL_MS } from '../names.ts';
import type { Caller, Network, Socket } from '../network.ts';
import { configureSocket, formatAddress, formatRemote, type NetAddress } from '../sockets.ts';
import { systemNetwork } from '../system-network.ts';
import { type Claimant, ElectionClaims } from './election-claims.ts';
import { ElectionGate } from './election-gate.ts';
import {
  ElectionIdentity,
  encodeProbeResponse,
  type IdConflict,
  maskIncarnation,
} from './election-identity.ts';
import { ElectionLink, type ElectionLinkHandlers } from './election-link.ts';
import { Refusal } from './security/refusals.ts';

export interface ElectionHandlers {
  /** `from` is the sender's sid, or a negative number for an observer that has no sid. */
  onNotification(from: number, notification: Notification, remoteAddress: string): void;
  onLinkUp?(sid: number): void;
  onLinkDown?(sid: number): void;
  /** Takes over the connection: see ensemble-probe.ts. */
  onEnsembleProbe?(socket: Socket, isStranger: boolean): void;
}

/** See runtime/peer-admission.ts. */
export interface ElectionAdmission {
  /** A stranger cannot be a guest. */
  isStranger(caller: Caller): boolean;
  /** Whether a stranger that claims a member's id must have that member's incarnation. */
  readonly needsProof: boolean;
  recordRefusal(caller: Caller): void;
}

export interface ElectionLimits {
  /** This server's heartbeat interval as leader; 0 disables pings. */
  readonly heartbeatMs: number;
  /** The shortest timeout for a response to pings. */
  readonly pingTimeoutMs: number;
  /** Timeout for a response to votes, for peers without ping support. */
  readonly syncLimitMs: number;
}

export interface ElectionPortOptions {
  readonly sid: number;
  /**
   * This server's incarnation (the random id of this process). If omitted, server ids are not
   * verified.
   */
  readonly boot?: string;
  /** If omitted, connections are not monitored. */
  readonly limits?: ElectionLimits;
  readonly listenHost: string;
  readonly listenPort: number;
  readonly listenPolicy?: ListenPolicy;
  /** The `host:port` advertised to peers, with IPv6 in brackets. */
  readonly electionAddress: string;
  /** The election addresses of the ensemble. Names are resolved at every dial. */
  readonly peers: ReadonlyMap<number, NetAddress>;
  /** Timeout for outgoing dials and for the initial message of an incoming connection. */
  readonly cnxTimeoutMs: number;
  readonly handlers: ElectionHandlers;
  readonly admission?: ElectionAdmission;
  /**
   * Whether the vote's sender may have a new address from a reconfiguration that one of the two
   * servers has missed.
   */
  readonly mayHaveMoved?: (sid: number, vote: Notification, remoteAddress: string) => boolean;
  /** Whether a server keeps refusing our handshakes. If so, retries are logged at debug level. */
  readonly isRefusedBy?: (sid: number) => boolean;
  readonly log: Log;
  readonly timers?: Timers;
  readonly network?: Network;
}

const DIAL_BACKOFF_MIN_MS = 100;
const DIAL_BACKOFF_MAX_MS = 1000;
const PINGS_PER_TIMEOUT = 3;
const ANONYMOUS_OBSERVERS_MAX = 64;
const GUESTS_MAX = 64;
const NO_BYTES = Buffer.alloc(0);

interface PeerSlot {
  readonly sid: number;
  /** The callback address of a guest. */
  guestAddress?: NetAddress | undefined;
  link: ElectionLink | null;
  /** Dials in progress. The first to connect cancels the others. */
  readonly dials: Set<Socket>;
  dialedAtMs: number;
  /** The last dial that `dialBriefly` has started. */
  briefDial?: Socket | undefined;
  /** The incarnation in the last call of `keepLink`. */
  boot?: string;
  /** The peer's last vote advertised no heartbeat interval, so the peer is not pinged. */
  lacksPings: boolean;
  /** A connection timed out, and none has been shown to work since. */
  hasTimedOut: boolean;
  /**
   * Cancels the next identity check (see election-identity.ts). Non-null while the peer on `link`
   * is unverified, because it does not respond at its configured address.
   */
  cancelRecheck: Cancel | null;
  lastNotification: Buffer | null;
  backoffMs: number;
  nextDialAtMs: number;
  /** Until this time, the peer may accept our last two dials out of order. */
  mayReorderUntilMs: number;
  cancelRetry: Cancel | null;
  /** The last dial failed. */
  hasFailed: boolean;
}

export class ElectionPort {
  readonly listener: Listener;
  private readonly options: ElectionPortOptions;
  private electionAddress: string;
  private readonly timers: Timers;
  private readonly network: Network;
  private readonly logLimiter: LogLimiter;
  private readonly gate: ElectionGate;
  private readonly identity: ElectionIdentity;
  private readonly claims: ElectionClaims;
  private readonly slots = new Map<number, PeerSlot>();
  /** Connections that have sent their only message and are waiting for the peer to close. */
  private readonly halfClosed = new Set<Socket>();
  private nextAnonymousSid = -1;
  private anonymousCount = 0;
  private voters: ReadonlySet<number> = new Set();
  private cancelMonitor: Cancel | null = null;
  private monitoringSinceMs = 0;
  private slowdown = 1;
  private isClosed = false;
  /** The heartbeat timeout in this server's last vote; 0 if it was at its minimum. */
  private raisedTimeoutMs = 0;

  constructor(options: ElectionPortOptions) {
    this.options = options;
    this.electionAddress = options.electionAddress;
    this.timers = options.timers ?? systemTimers;
    this.network = options.network ?? systemNetwork;
    this.logLimiter = new LogLimiter(this.timers);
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

  get port(): number {
    return this.listener.port;
  }

  /** Server ids that were claimed from an address other than the configured one. */
  get idConflicts(): readonly IdConflict[] {
    return this.identity.conflicts;
  }

  start(): Promise<void> {
    return this.listener.start();
  }

  /** Listens on another address, and advertises it from now on. */
  moveTo(listenHost: string, address: NetAddress): void {
    this.electionAddress = formatAddress(address.host, address.port);
    this.listener.moveTo(listenHost, address.port);
  }

  /** Call when the address of `sid` in `peers` has changed. */
  addressChanged(sid: number): void {
    const slot = this.slots.get(sid);
    if (slot === undefined) return;
    cancelDials(slot);
    // Drop a link that failed the identity check at the old address, or the peer's votes for itself
    // would still be ignored.
    if (slot.cancelRecheck !== null) this.dropLink(slot);
  }

  /** The election address of a listed server or a guest. */
  addressOf(sid: number): NetAddress | undefined {
    return this.options.peers.get(sid) ?? this.slots.get(sid)?.guestAddress;
  }

  isUp(sid: number): boolean {
    return this.slots.get(sid)?.link != null;
  }

  /** Sends now or when connected. A newer notification replaces one that is still queued. */
  send(sid: number, notification: Notification): void {
    if (this.isClosed) return;
    const slot = this.getOrCreateSlot(sid);
    if (slot === null) {
      if (this.logLimiter.admit(`to ${sid}`) === null) return;
      this.options.log.warn(
        `server ${sid} is not listed in this server's zoo.cfg, so no votes are sent to it`,
      );
      return;
    }
    const { boot, limits } = this.options;
    const { timeout, ...vote } = {
      ...notification,
      ...(boot === undefined ? {} : { boot }),
      ...(limits === undefined || limits.heartbeatMs === 0
        ? {}
        : { heartbeatMs: limits.heartbeatMs }),
    };
    this.raisedTimeoutMs = timeout?.timeoutMs ?? 0;
    // The vote may be resent hours later, when the timeout has long decayed.
    slot.lastNotification = encodeNotification(vote);
    if (slot.link !== null)
      slot.link.send(timeout ? encodeNotification({ ...vote, timeout }) : slot.lastNotification);
    else if (this.options.peers.has(sid)) this.scheduleDial(slot);
  }

  /** Stops resending earlier votes on new connections. */
  forgetSentVotes(): void {
    for (const slot of this.slots.values()) slot.lastNotification = null;
  }

  /**
   * Dials those `sids` that have no connection. Also replaces connections from a local address that
   * no longer exists, on which the kernel would retransmit for 15 minutes.
   */
  redial(sids: Iterable<number>): void {
    for (const sid of sids) {
      const slot = this.slots.get(sid);
      if (slot?.link === null) this.scheduleDial(slot);
      else if (slot !== undefined) void this.replaceIfAddressLost(slot);
    }
  }

  /** Replaces the connections to `sids`. */
  reconnect(sids: ReadonlySet<number>): void {
    for (const sid of sids) this.disconnect(sid);
    this.redial(sids);
  }

  /** Connects to incarnation `boot` of a server, replacing a connection to an earlier one. */
  keepLink(sid: number, boot: string): void {
    const slot = this.isClosed ? null : this.getOrCreateSlot(sid);
    if (slot === null) return;
    if ((slot.link?.lastVote?.boot ?? slot.boot ?? boot) !== boot) this.dropLink(slot);
    slot.boot = boot;
    if (slot.link === null) this.scheduleDial(slot);
  }

  /**
   * Starts monitoring the connections to the voters `sids` while this server is not serving.
   * `slowdown` stretches the checks, and with them their timeouts.
   */
  startMonitoring(sids: ReadonlySet<number>, slowdown = 1): void {
    this.voters = sids;
    // An observer may become a voter during an election.
    if (slowdown !== this.slowdown) this.stopMonitoring();
    this.slowdown = slowdown;
    if (this.options.limits === undefined || this.cancelMonitor !== null || this.isClosed) return;
    const pingTimeoutMs = slowdown * this.options.limits.pingTimeoutMs;
    const limits = { ...this.options.limits, pingTimeoutMs };
    this.monitoringSinceMs = this.timers.nowMs();
    for (const slot of this.slots.values()) {
      slot.link?.expectResponse();
      // Forget the last vote sent to an observer, because it names the previous leader.
      if (!sids.has(slot.sid)) slot.lastNotification = null;
    }
    const intervalMs = Math.min(pingTimeoutMs / PINGS_PER_TIMEOUT, slowdown * DIAL_BACKOFF_MAX_MS);
    const scheduleCheck = (): void => {
      this.cancelMonitor = this.timers.after(intervalMs, () => {
        scheduleCheck();
        for (const sid of this.voters) {
          const slot = this.slots.get(sid);
          // The link-down handler may finish the election, which stops the monitoring.
          if (slot !== undefined && this.cancelMonitor !== null)
            this.check(slot, limits, intervalMs);
        }
      });
    };
    scheduleCheck();
  }

  stopMonitoring(): void {
    this.cancelMonitor?.();
    this.cancelMonitor = null;
  }

  /**
   * Whether a learner that claims `sid` is a clone: it connects from an unexpected address, and a
   * different incarnation is already connected as the real server.
   */
  isDuplicate(sid: number, boot: string | undefined, remoteAddress: string): boolean {
    const knownBoot = this.incarnationOf(sid);
    if (knownBoot === undefined || boot === undefined || boot === knownBoot) return false;
    const port = this.options.peers.get(sid)?.port;
    if (port === undefined || this.identity.isExpected(sid, remoteAddress)) return false;
    const from = formatAddress(unmapIpv4(remoteAddress), port);
    this.identity.record({ sid, from }, 'duplicate');
    return true;
  }

  /** Undefined unless a verified link has delivered a vote. */
  incarnationOf(sid: number): string | undefined {
    const slot = this.slots.get(sid);
    return slot?.cancelRecheck === null ? slot.link?.lastVote?.boot : undefined;
  }

  /** Closes the links of strangers that are not known to be members. */
  reviewLinks(): void {
    const { admission, peers } = this.options;
    for (const slot of [...this.slots.values()]) {
      if (peers.has(slot.sid) && this.incarnationOf(slot.sid) !== undefined) continue;
      if (slot.link !== null && admission?.isStranger(slot.link)) this.dropLink(slot);
    }
  }

  disconnect(sid: number): void {
    const slot = this.slots.get(sid);
    if (slot !== undefined) this.dropLink(slot);
  }

  /** Closes all connections without calling any handler; resolves when the port is free. */
  async close(): Promise<void> {
    this.isClosed = true;
    this.stopMonitoring();
    this.gate.close();
    this.claims.close();
    for (const slot of this.slots.values()) {
      closeLink(slot);
      cancelDials(slot);
      slot.cancelRetry?.();
    }
    this.slots.clear();
    for (const socket of this.halfClosed) socket.destroy();
    await this.listener.close();
  }

  private check(slot: PeerSlot, limits: ElectionLimits, intervalMs: number): void {
    if (slot.link !== null) {
      const mayPing = limits.heartbeatMs > 0 && !slot.lacksPings;
      if (slot.link.hasPonged) slot.hasTimedOut = false;
      // Allow twice as long after a timeout, in case the network is slow but working.
      const pingTimeoutMs = slot.hasTimedOut ? 2 * limits.pingTimeoutMs : limits.pingTimeoutMs;
      const limitMs = mayPing ? Math.max(pingTimeoutMs, this.raisedTimeoutMs) : limits.syncLimitMs;
      if (slot.link.check(mayPing) <= Math.round(limitMs / intervalMs)) return;
      const text = `election connection to server ${slot.sid} timed out after ${limitMs} ms`;
      const level = slot.hasTimedOut ? 'debug' : 'info';
      this.options.log[level](`${text}; reconnecting`);
      slot.hasTimedOut = true;
      this.dropLink(slot);
    }
    // The kernel retransmits a lost SYN with growing backoff, so dial again. Earlier dials
    // continue, since they may only be slow.
    const nowMs = this.timers.nowMs();
    if (nowMs - slot.dialedAtMs >= DIAL_BACKOFF_MAX_MS) this.dial(slot);
    else if (nowMs - this.monitoringSinceMs < limits.syncLimitMs) this.dialBriefly(slot);
  }

  /**
   * ZooKeeper needs no election after an outage shorter than syncLimit, and short sessions cannot
   * spare a second, so look for the end of such an outage at every check. Each of these dials
   * replaces the previous one, or a returning link would start all their TLS handshakes at once.
   * Callback requests are not repeated like this, because each one closes the peer's connection.
   */
  private dialBriefly(slot: PeerSlot): void {
    if (!slot.hasTimedOut || slot.sid > this.options.sid) return;
    const { briefDial, dialedAtMs } = slot;
    if (briefDial !== undefined && slot.dials.delete(briefDial)) briefDial.destroy();
    slot.briefDial = this.dial(slot);
    slot.dialedAtMs = dialedAtMs;
  }

  private async replaceIfAddressLost(slot: PeerSlot): Promise<void> {
    const { link } = slot;
    const address = link?.localAddress;
    if (address === undefined || (await this.network.isOwn(unmapIpv4(address)))) return;
    if (this.isClosed || slot.link !== link) return;
    this.dropLink(slot);
    this.scheduleDial(slot);
  }

  /** Handles the initial message of an incoming connection. */
  private admit(message: InitialMessage, socket: Socket, rest: Buffer): void {
    const { sid, addresses } = message;
    const { sid: self, boot, peers, admission } = this.options;
    const mismatch = socket.checkClaimedSid?.(sid) ?? null;
    if (mismatch !== null) {
      this.refuse(socket, mismatch);
      return;
    }
    const { onEnsembleProbe } = this.options.handlers;
    const isStranger = admission?.isStranger(socket) === true;
    const needsProof = isStranger && admission?.needsProof === true;
    if (onEnsembleProbe !== undefined && isEnsembleProbe(message))
      return onEnsembleProbe(socket, needsProof);
    if (boot !== undefined && isProbe(message)) {
      socket.write(encodeProbeResponse(needsProof ? maskIncarnation(boot) : boot));
      socket.once(
        'close',
        this.timers.after(this.options.cnxTimeoutMs, () => socket.destroy()),
      );
      this.halfClose(socket);
      return;
    }
    if (isStranger && (sid === null || !peers.has(sid))) {
      admission?.recordRefusal(socket);
      socket.destroy();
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
    const slot = this.options.peers.has(sid)
      ? this.getOrCreateSlot(sid)
      : this.admitGuest(sid, addresses[0], socket);
    if (slot === null) return;
    const address = peers.get(sid);
    if (boot !== undefined && address !== undefined) {
      const { remoteAddress } = socket;
      // The sender has given up and reset the connection, and will dial again.
      if (remoteAddress === undefined) {
        socket.destroy();
        return;
      }
      const port = addresses[0]?.port ?? address.port;
      if (needsProof || port !== address.port || !this.identity.isExpected(sid, remoteAddress)) {
        const from = formatAddress(unmapIpv4(remoteAddress), port);
        this.admitClaimant(
          slot,
          { from, address, socket, rest, isStranger: needsProof },
          dialBackAddress({ ...(addresses[0] ?? address), port }, socket),
        );
        return;
      }
    }
    if (sid > self) {
      this.adopt(slot, socket, rest);
      return;
    }
    socket.destroy();
    this.dialBack(slot);
  }

  private admitClaimant(
    slot: PeerSlot,
    claimant: Pick<Claimant, 'from' | 'address' | 'socket' | 'rest' | 'isStranger'>,
    advertised: NetAddress,
  ): void {
    const { sid } = slot;
    const { remoteAddress = '' } = claimant.socket;
    const { isStranger = false } = claimant;
    const wantsCallback = sid < this.options.sid;
    const previousLink = slot.link;
    this.claims.add({
      ...claimant,
      sid,
      wantsCallback,
      lastVote: () => {
        if (!isStranger || slot.lastNotification === null) return slot.lastNotification;
        const { boot: _, ...vote } = decodeNotification(slot.lastNotification);
        return encodeNotification(vote);
      },
      onClosed: () => {
        // A callback replaces the link, which a stranger must not be able to cause.
        if (wantsCallback && !isStranger) this.dialBack(slot);
        else if (wantsCallback && slot.link === null) this.scheduleDial(slot);
      },
      onChecked: (link, vote, verdict) => {
        if (isStranger && (verdict !== 'genuine' || vote.boot === undefined)) {
          this.options.admission?.recordRefusal({ remoteAddress });
          return link.close();
        }
        // An unverified claimant (see election-claims.ts) replaces a link only if the identity
        // probe could not reach the configured address, and the link is older than that probe.
        const mayTakeSlot =
          slot.link === null || (verdict === 'unreachable' && slot.link === previousLink);
        // Refuse an unverified voter unless it has the largest sid. Servers with larger sids dial
        // the configured address, so they could never reach this voter or form a quorum with it.
        const isUnreachableByOthers = this.voters.has(sid) && sid < Math.max(...this.voters);
        // Admit a server whose address a reconfiguration may have changed. Whichever side missed
        // that reconfiguration learns of it over this connection.
        const mayHaveMoved =
          verdict === 'unreachable' &&
          this.options.mayHaveMoved?.(sid, vote, remoteAddress) === true;
        const isAdmitted =
          verdict === 'genuine' ||
          (verdict !== 'duplicate' && mayTakeSlot && (!isUnreachableByOthers || mayHaveMoved));
        if (wantsCallback || !isAdmitted || !link.isOpen) {
          link.close();
          if (wantsCallback && verdict === 'genuine') this.dialBack(slot);
          else if (wantsCallback && mayHaveMoved && mayTakeSlot) this.dialBack(slot, advertised);
          return;
        }
        link.handlers = this.createLinkHandlers(slot);
        this.attachLink(slot, link);
        if (verdict !== 'genuine') this.scheduleRecheck(slot, link, claimant);
        link.handlers.onNotification(link, vote);
      },
    });
  }

  /** Probes again later, because DNS may be updated or the real server may come back. */
  private scheduleRecheck(
    slot: PeerSlot,
    link: ElectionLink,
    claimant: Pick<Claimant, 'from' | 'address'>,
    backoffMs = DIAL_BACKOFF_MAX_MS,
  ): void {
    slot.cancelRecheck = this.timers.after(backoffMs, () => {
      const claim = { sid: slot.sid, from: claimant.from, boot: link.lastVote?.boot };
      const address = this.options.peers.get(slot.sid) ?? claimant.address;
      slot.cancelRecheck = this.identity.verify(claim, address, (verdict) => {
        slot.cancelRecheck = null;
        // A server now answers at the configured address. Drop the unverified link, so that it does
        // not block a connection to that server.
        if (verdict === 'genuine' || verdict === 'duplicate') this.dropLink(slot);
        else
          this.scheduleRecheck(slot, link, claimant, Math.min(2 * backoffMs, RESOLVE_INTERVAL_MS));
      });
    });
  }

  /** Handles a callback request from a smaller sid. Drops the existing link, which may be dead. */
  private dialBack(slot: PeerSlot, address?: NetAddress): void {
    this.options.log.debug(`server ${slot.sid} requested a callback`);
    if (slot.link !== null) slot.mayReorderUntilMs = this.timers.nowMs() + DIAL_BACKOFF_MIN_MS;
    this.dropLink(slot);
    // Cancel older dials: one that started while the peer was offline would never complete.
    cancelDials(slot);
    this.dial(slot, address);
  }

  /** Returns null if the guest is refused. `advertised` comes from its initial message. */
  private admitGuest(
    sid: number,
    advertised: NetAddress | undefined,
    socket: Socket,
  ): PeerSlot | null {
    let guestCount = 0;
    for (const slot of this.slots.values()) {
      if (!this.isGuest(slot.sid)) continue;
      if (slot.link === null && slot.dials.size === 0) this.slots.delete(slot.sid);
      else if (slot.sid !== sid) guestCount += 1;
    }
    if (sid < 0 || sid > APACHE_SID_MAX) {
      this.refuse(socket, `its server id is not between 0 and ${APACHE_SID_MAX}; check its myid`);
      return null;
    }
    if (guestCount >= GUESTS_MAX) {
      this.refuse(
        socket,
        `${GUESTS_MAX} servers that are not listed in zoo.cfg are already connected`,
      );
      return null;
    }
    const slot = this.slots.get(sid) ?? newSlot(sid);
    slot.guestAddress = advertised === undefined ? undefined : dialBackAddress(advertised, socket);
    this.slots.set(sid, slot);
    return slot;
  }

  /** An observer without a sid cannot be dialed back, so its incoming connection is used. */
  private admitAnonymous(socket: Socket, rest: Buffer): void {
    if (this.anonymousCount >= ANONYMOUS_OBSERVERS_MAX) {
      this.refuse(
        socket,
        `${ANONYMOUS_OBSERVERS_MAX} observers without a server id are already connected`,
      );
      return;
    }
    this.anonymousCount += 1;
    const slot = newSlot(this.nextAnonymousSid);
    this.nextAnonymousSid -= 1;
    this.slots.set(slot.sid, slot);
    socket.on('close', () => {
      this.anonymousCount -= 1;
      this.slots.delete(slot.sid);
    });
    this.adopt(slot, socket, rest);
  }

  private refuse(socket: Socket, reason: string): void {
    this.warnRefused(socket, reason);
    socket.destroy();
  }

  private scheduleDial(slot: PeerSlot): void {
    if (slot.dials.size > 0 || slot.cancelRetry !== null) return;
    const waitMs = slot.nextDialAtMs - this.timers.nowMs();
    if (waitMs <= 0) {
      this.dial(slot);
      return;
    }
    slot.cancelRetry = this.timers.after(waitMs, () => {
      slot.cancelRetry = null;
      if (slot.link === null) this.dial(slot);
    });
  }

  private dial(
    slot: PeerSlot,
    address = this.options.peers.get(slot.sid) ?? slot.guestAddress,
  ): Socket | undefined {
    if (address === undefined) return undefined;
    slot.cancelRetry?.();
    slot.cancelRetry = null;
    slot.dialedAtMs = this.timers.nowMs();
    slot.nextDialAtMs = this.timers.nowMs() + slot.backoffMs;
    slot.backoffMs = Math.min(slot.backoffMs * 2, DIAL_BACKOFF_MAX_MS);
    const socket = this.network.connect({ ...address, sid: slot.sid });
    slot.dials.add(socket);
    const cancelDeadline = this.timers.after(this.options.cnxTimeoutMs, () => {
      socket.destroy(new Error(`no response within ${this.options.cnxTimeoutMs} ms`));
    });
    const onError = (error: Error): void => {
      if (slot.dials.has(socket) && !(error instanceof Refusal))
        this.logFailedDial(slot, address, error);
    };
    socket.on('error', onError);
    socket.on('close', () => {
      cancelDeadline();
      slot.dials.delete(socket);
    });
    socket.once('connect', () => {
      if (!slot.dials.delete(socket)) return;
      cancelDials(slot);
      slot.hasFailed = false;
      if (address.host === (this.options.peers.get(slot.sid) ?? address).host)
        this.identity.recordResolvedAddress(slot.sid, socket);
      configureSocket(socket);
      socket.write(encodeInitialMessage(this.options.sid, this.electionAddress));
      if (slot.sid > this.options.sid) {
        // The vote carries our incarnation, in case the peer must verify the source address.
        if (this.options.boot !== undefined && slot.lastNotification !== null)
          socket.write(encodeLengthPrefixed(slot.lastNotification));
        this.halfClose(socket);
        return;
      }
      cancelDeadline();
      socket.off('error', onError);
      this.adopt(slot, socket, NO_BYTES);
    });
    return socket;
  }

  /**
   * Half-closes the socket after its only message, such as a callback request. The caller must have
   * set a deadline for closing it.
   */
  private halfClose(socket: Socket): void {
    this.halfClosed.add(socket);
    socket.on('close', () => this.halfClosed.delete(socket));
    socket.resume();
    socket.end();
  }

  private adopt(slot: PeerSlot, socket: Socket, rest: Buffer): void {
    const cancelDeadline = this.isGuest(slot.sid) ? this.awaitVote(slot.sid, socket) : null;
    const link = new ElectionLink(slot.sid, socket, this.createLinkHandlers(slot, cancelDeadline));
    this.attachLink(slot, link);
    link.start(rest);
  }

  private attachLink(slot: PeerSlot, link: ElectionLink): void {
    // The new connection replaces the old one, so the peer is not reported as down.
    closeLink(slot);
    slot.cancelRetry?.();
    slot.cancelRetry = null;
    // Cancel our callback requests, because a late request would make the peer close this link.
    cancelDials(slot);
    slot.link = link;
    const level = slot.hasTimedOut ? 'debug' : this.linkLogLevel(slot);
    this.options.log[level](`election connection to server ${slot.sid} is up`);
    if (slot.lastNotification !== null) link.send(slot.lastNotification);
    this.options.handlers.onLinkUp?.(slot.sid);
  }

  private createLinkHandlers(
    slot: PeerSlot,
    cancelDeadline: Cancel | null = null,
  ): ElectionLinkHandlers {
    return {
      onNotification: ({ remoteAddress }, vote) => {
        cancelDeadline?.();
        slot.backoffMs = DIAL_BACKOFF_MIN_MS;
        slot.lacksPings = vote.heartbeatMs === undefined;
        if (slot.lacksPings) slot.hasTimedOut = false;
        // A peer that cannot be dialed cannot lead, so ignore its vote for itself. Its votes for
        // others still count.
        const isIneligible = slot.cancelRecheck !== null && vote.leader === slot.sid;
        const effectiveVote = isIneligible ? { ...vote, leader: NO_VOTE.leader } : vote;
        this.options.handlers.onNotification(slot.sid, effectiveVote, remoteAddress);
      },
      onDown: (_, reason) => {
        const text = `election connection to server ${slot.sid} is down`;
        this.options.log[this.linkLogLevel(slot)](text, { reason });
        closeLink(slot);
        this.options.handlers.onLinkDown?.(slot.sid);
        this.redialIfReordered(slot);
      },
    };
  }

  /**
   * A peer that accepts two connections out of order keeps the older one, which this side has
   * closed. Unless this side dials again, the next election would start without this link and wait
   * for a timeout.
   */
  private redialIfReordered(slot: PeerSlot): void {
    if (this.isClosed || this.timers.nowMs() >= slot.mayReorderUntilMs) return;
    slot.mayReorderUntilMs = Number.NEGATIVE_INFINITY;
    if (slot.dials.size === 0) this.dial(slot);
  }

  private linkLogLevel({ sid }: PeerSlot): 'debug' | 'info' {
    return this.options.isRefusedBy?.(sid) === true ? 'debug' : 'info';
  }

  private isGuest(sid: number): boolean {
    return sid >= 0 && !this.options.peers.has(sid);
  }

  /** Refuses a guest that sends no vote in time, so that it does not keep its slot. */
  private awaitVote(sid: number, socket: Socket): Cancel {
    const cancel = this.timers.after(this.options.cnxTimeoutMs, () => {
      this.refuse(socket, `server.${sid} is not listed in zoo.cfg, and it sent no vote`);
    });
    socket.once('close', cancel);
    return cancel;
  }

  private dropLink(slot: PeerSlot): void {
    if (slot.link === null) return;
    closeLink(slot);
    this.options.handlers.onLinkDown?.(slot.sid);
  }

  private getOrCreateSlot(sid: number): PeerSlot | null {
    let slot = this.slots.get(sid);
    if (slot === undefined) {
      if (sid === this.options.sid || !this.options.peers.has(sid)) return null;
      slot = newSlot(sid);
      this.slots.set(sid, slot);
    }
    return slot;
  }

  private logFailedDial(slot: PeerSlot, address: NetAddress, error: Error): void {
    const { log } = this.options;
    const text = `cannot reach server ${slot.sid} at ${formatAddress(address.host, address.port)}`;
    // A guest gets a new slot with each request, so `hasFailed` alone would not limit the log.
    const isRepeat =
      slot.hasFailed || (this.isGuest(slot.sid) && this.logLimiter.admit('guest') === null);
    if (isRepeat) log.debug(text, { error: error.message });
    else log.warn(`${text}; retrying until a leader is found`, { error: error.message });
    slot.hasFailed = true;
  }

  private warnRefused(socket: Socket, reason: string): void {
    const text = `refused an election connection from ${formatRemote(socket)}: ${reason}`;
    const log = countPeerRefusal(this.options.log, socket.remoteAddress, reason);
    this.logLimiter.warn(log, `${socket.remoteAddress} ${reason}`, text);
  }
}

/** Dials a remote guest at its source address, so that it cannot redirect us to other hosts. */
function dialBackAddress(
  advertised: NetAddress,
  { remoteAddress = '', localAddress }: Socket,
): NetAddress {
  const host = unmapIpv4(remoteAddress);
  return isLoopback(host) || remoteAddress === localAddress
    ? advertised
    : { host, port: advertised.port };
}

function closeLink(slot: PeerSlot): void {
  slot.link?.close();
  slot.link = null;
  slot.cancelRecheck?.();
  slot.cancelRecheck = null;
}

function cancelDials({ dials }: PeerSlot): void {
  for (const socket of dials) socket.destroy();
  dials.clear();
}

function newSlot(sid: number): PeerSlot {
  return {
    sid,
    link: null,
    dials: new Set(),
    dialedAtMs: Number.NEGATIVE_INFINITY,
    lacksPings: false,
    hasTimedOut: false,
    cancelRecheck: null,
    lastNotification: null,
    backoffMs: DIAL_BACKOFF_MIN_MS,
    nextDialAtMs: 0,
    mayReorderUntilMs: Number.NEGATIVE_INFINITY,
    cancelRetry: null,
    hasFailed: false,
  };
}
