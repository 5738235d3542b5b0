/**
 * The simulated LAN: hosts, listening ports and connections. A link can be cut in one or both
 * directions. Data sent over it then waits, as with TCP retransmission, and arrives in order when
 * the link heals.
 */
import { EventEmitter } from 'node:events';
import type { Prng } from '../../../node/core/prng.ts';
import type {
  DatagramPort,
  ListenEndpoint,
  Network,
  Server,
  Socket,
} from '../../../node/server/net/network.ts';
import type { VirtualTime } from '../../helpers/sim/virtual-time.ts';
import { SimLink } from './sim-link.ts';
import type { SimMachine } from './sim-machine.ts';
import { SimSocket, type Wire } from './sim-socket.ts';

export interface NetworkSettings {
  /** Maximum delay of a normal packet. */
  readonly delayMaxMs: number;
  /** One packet in this many is late; 0 means none. */
  readonly lateOneIn: number;
  readonly lateMaxMs: number;
}

export type PortBlock = 'dropped' | 'refused';

/** The kernel's SYN retransmission intervals. */
const SYN_RETRY_MS = [1000, 2000, 4000, 8000];
/** The ARP timeout. */
const UNREACHABLE_MS = 3000;
const EPHEMERAL_PORT_MIN = 32_768;

interface DatagramListener {
  readonly host: SimMachine;
  readonly receive: (bytes: Uint8Array, from: string) => void;
}

/** Only dying gasps use datagrams. */
export interface Datagram {
  readonly host: SimMachine;
  /** The source address, for the receiver's log. */
  readonly from: string;
  readonly bytes: Uint8Array;
  readonly to: { readonly host: string; readonly port: number };
}

interface QueuedPacket {
  readonly from: SimMachine;
  readonly to: SimMachine;
  readonly action: () => void;
}

export class SimNetwork {
  settings: NetworkSettings;
  /** Called whenever a process sends or dials, but not when it closes a connection. */
  onSent: ((host: SimMachine, process: number) => void) | null = null;
  /** Called for each write, and each accepted connection. */
  onTraffic:
    | ((from: SimMachine, to: SimMachine | undefined, bytes: number | 'connection') => void)
    | null = null;
  /** Returns the extra delay of each copy of a datagram to deliver. */
  delaysOf: ((datagram: Datagram) => readonly number[]) | null = null;
  private readonly time: VirtualTime;
  private readonly prng: Prng;
  private readonly hosts = new Map<string, SimMachine>();
  private readonly servers = new Map<string, SimServer>();
  private readonly sockets = new Set<SimSocket>();
  /** Cut links, as `from>to` addresses. */
  private readonly cuts = new Set<string>();
  /** By address and port. */
  /** A reset may overtake the handshake. Unlike with TCP, probes of a port then fail at random. */
  resetsHandshakes = true;
  private readonly blockedPorts = new Map<string, PortBlock>();
  private readonly links = new Map<SimMachine | undefined, SimLink>();
  private waiting: QueuedPacket[] = [];
  /** Datagram listeners, by address and port. */
  private readonly datagrams = new Map<string, DatagramListener>();
  private nextPort = EPHEMERAL_PORT_MIN;
  private readonly wire: Wire = {
    delayMs: (from, to) => this.delayMs(from, to),
    bytesPerMs: (from, to) => Math.min(this.bytesPerMs(from), this.bytesPerMs(to)),
    whenUp: (from, to, action) => this.whenUp(from, to, action),
    splitAt: (length) => (length > 1 && this.prng.oneIn(16) ? 1 + this.prng.below(length - 1) : 0),
    dropsInFlight: (isPeerConnecting) =>
      this.prng.oneIn(2) && (this.resetsHandshakes || !isPeerConnecting),
    sent: (host, process, to, bytes) => {
      this.onSent?.(host, process);
      this.onTraffic?.(host, to, bytes);
    },
  };

  constructor(time: VirtualTime, prng: Prng, settings: NetworkSettings) {
    this.time = time;
    this.prng = prng;
    this.settings = settings;
  }

  add(host: SimMachine): void {
    this.hosts.set(host.address, host);
  }

  /** The network as seen by the host's current process. */
  of(host: SimMachine): Network {
    const process = host.processNumber;
    const hasExited = (): boolean => !host.isRunning || host.processNumber !== process;
    return {
      createServer: ({ allowHalfOpen }, onConnection) =>
        new SimServer(host, hasExited, this.servers, allowHalfOpen, onConnection),
      // The promises of an exited process may still run, but must not act for the next one.
      connect: (to) =>
        hasExited() ? new SimSocket(host, this.wire, false) : this.connect(host, to),
      lookUp: async (name) => [name],
      isOwn: async () => true,
      bindDatagrams: (at, _peers, onDatagram) =>
        hasExited() ? new Promise(() => undefined) : this.bindDatagrams(host, at.port, onDatagram),
    };
  }

  linkOf(host: SimMachine): SimLink {
    const link = this.links.get(host) ?? new SimLink(this.time, this.prng);
    this.links.set(host, link);
    return link;
  }

  /** Cuts the link in one direction. */
  cut(from: SimMachine, to: SimMachine): void {
    this.cuts.add(`${from.address}>${to.address}`);
  }

  /** Blocks new connections to a port, like a stateful firewall. Returns the undo function. */
  blockPort(host: SimMachine, port: number, how: PortBlock): () => void {
    const key = `${host.address}:${port}`;
    this.blockedPorts.set(key, how);
    return () => this.blockedPorts.delete(key);
  }

  isCut(from: SimMachine, to: SimMachine): boolean {
    return this.cuts.has(`${from.address}>${to.address}`);
  }

  heal(from: SimMachine, to: SimMachine): void {
    this.cuts.delete(`${from.address}>${to.address}`);
    this.release();
  }

  healAll(): void {
    this.cuts.clear();
    this.release();
  }

  /** Resets every connection at both ends; returns the number of sockets. */
  resetAll(): number {
    let count = 0;
    for (const socket of this.sockets) {
      if (socket.destroyed) this.sockets.delete(socket);
      else {
        count += 1;
        socket.host.run(socket.process, () => socket.fail('ECONNRESET'));
      }
    }
    return count;
  }

  /** Silences existing connections, like a router that has lost its state. New ones work. */
  silence(hosts: readonly SimMachine[], port: number | null): void {
    for (const host of hosts) {
      for (const socket of this.socketsOf(host)) socket.silence(hosts, port);
    }
  }

  /** The host's process has exited or was killed. */
  processEnded(host: SimMachine): void {
    for (const socket of this.socketsOf(host)) socket.orphan();
    this.closeServers(host);
  }

  /** The host has lost its power. */
  powerLost(host: SimMachine): void {
    for (const socket of this.socketsOf(host)) socket.losePower();
    this.closeServers(host);
  }

  /** Sends a datagram, subject to `delaysOf`. */
  sendDatagram(datagram: Datagram): void {
    for (const lateMs of this.delaysOf?.(datagram) ?? [0]) this.deliver(datagram, lateMs);
  }

  /** Drops the datagram if the link is cut, and sometimes at random; never queues it. */
  deliver({ host, from, bytes, to }: Datagram, lateMs: number): void {
    this.time.at(this.time.nowMs + lateMs + this.delayMs(), () => {
      const target = this.hosts.get(to.host);
      if (target === undefined || !target.isOn || this.isCut(host, target)) return;
      if (this.prng.oneIn(20)) return;
      this.datagrams.get(`${to.host}:${to.port}`)?.receive(bytes, from);
    });
  }

  private async bindDatagrams(
    host: SimMachine,
    port: number,
    onDatagram: (bytes: Uint8Array, from: string) => void,
  ): Promise<DatagramPort> {
    const key = `${host.address}:${port}`;
    if (this.datagrams.has(key)) throw systemError('EADDRINUSE');
    const process = host.processNumber;
    const listener: DatagramListener = {
      host,
      receive: (bytes, from) => {
        host.run(process, () => {
          if (this.datagrams.get(key) === listener) onDatagram(bytes, from);
        });
      },
    };
    this.datagrams.set(key, listener);
    return {
      send: (bytes, to) => {
        if (this.datagrams.get(key) !== listener) return;
        this.sendDatagram({ host, from: key, bytes: Uint8Array.from(bytes), to });
      },
      close: () => {
        if (this.datagrams.get(key) === listener) this.datagrams.delete(key);
      },
    };
  }

  private connect(host: SimMachine, to: { readonly host: string; readonly port: number }): Socket {
    const socket = new SimSocket(host, this.wire, false);
    this.sockets.add(socket);
    this.onSent?.(host, socket.process);
    const delayMs = this.delayMs(host, this.hosts.get(to.host));
    this.time.at(this.time.nowMs + delayMs, () => this.syn(socket, to, 0));
    return socket;
  }

  private syn(
    socket: SimSocket,
    to: { readonly host: string; readonly port: number },
    tries: number,
  ): void {
    if (socket.destroyed || !socket.host.isOn) return;
    const target = this.hosts.get(to.host);
    const fail = (code: string, delayMs: number): void => {
      this.time.at(this.time.nowMs + delayMs, () => {
        socket.host.run(socket.process, () => socket.fail(code));
      });
    };
    if (target === undefined) return fail('ENOTFOUND', 0);
    if (!target.isOn) return fail('EHOSTUNREACH', UNREACHABLE_MS);
    const block = this.blockedPorts.get(`${to.host}:${to.port}`);
    if (block === 'dropped' || this.isCut(socket.host, target) || this.isCut(target, socket.host)) {
      const retryMs = SYN_RETRY_MS[tries];
      if (retryMs === undefined) return fail('ETIMEDOUT', 0);
      this.time.at(this.time.nowMs + retryMs, () => this.syn(socket, to, tries + 1));
      return;
    }
    const server = this.servers.get(`${to.host}:${to.port}`);
    if (server === undefined || block === 'refused') return fail('ECONNREFUSED', this.delayMs());
    this.accept(socket, server, to.port);
  }

  private accept(socket: SimSocket, server: SimServer, port: number): void {
    this.onTraffic?.(socket.host, server.host, 'connection');
    const accepted = server.newSocket(this.wire);
    this.sockets.add(accepted);
    this.nextPort = this.nextPort >= 65_535 ? EPHEMERAL_PORT_MIN : this.nextPort + 1;
    accepted.connected(socket, this.nextPort);
    server.host.run(accepted.process, () => {
      if (!accepted.destroyed) server.onConnection(accepted);
    });
    this.time.at(this.time.nowMs + this.delayMs(server.host, socket.host), () => {
      // The dialer may have given up or exited since it sent the SYN.
      if (socket.destroyed) {
        server.host.run(accepted.process, () => accepted.fail('ECONNRESET'));
        return;
      }
      socket.host.run(socket.process, () => {
        if (socket.destroyed) return;
        socket.connected(accepted, port);
        socket.emit('connect');
      });
    });
  }

  private whenUp(from: SimMachine, to: SimMachine, action: () => void): void {
    const hasQueued = this.waiting.some((packet) => packet.from === from && packet.to === to);
    if (hasQueued || this.isCut(from, to)) this.waiting.push({ from, to, action });
    else action();
  }

  /** Delivers queued packets in order, as a TCP retransmission would. */
  private release(): void {
    const { waiting } = this;
    this.waiting = [];
    const stillQueued: QueuedPacket[] = [];
    for (const packet of waiting) {
      if (this.isCut(packet.from, packet.to)) stillQueued.push(packet);
      else packet.action();
    }
    this.waiting = [...stillQueued, ...this.waiting];
  }

  private bytesPerMs(host: SimMachine | undefined): number {
    return this.links.get(host)?.bytesPerMs ?? Number.POSITIVE_INFINITY;
  }

  private delayMs(from?: SimMachine, to?: SimMachine): number {
    if (this.links.size === 0) return this.switchDelayMs();
    if (this.links.get(from)?.localHosts.has(to) || this.links.get(to)?.localHosts.has(from))
      return this.switchDelayMs();
    const { nowMs } = this.time;
    const sentMs = this.links.get(from)?.pass('out', nowMs) ?? nowMs;
    return (this.links.get(to)?.pass('in', sentMs) ?? sentMs) - nowMs + this.switchDelayMs();
  }

  private switchDelayMs(): number {
    const { delayMaxMs, lateOneIn, lateMaxMs } = this.settings;
    if (lateOneIn > 0 && this.prng.oneIn(lateOneIn)) return this.prng.below(lateMaxMs * 16) / 16;
    return this.prng.below(delayMaxMs * 16) / 16;
  }

  private socketsOf(host: SimMachine): SimSocket[] {
    const hostSockets: SimSocket[] = [];
    for (const socket of this.sockets) {
      if (socket.destroyed) this.sockets.delete(socket);
      else if (socket.host === host) hostSockets.push(socket);
    }
    return hostSockets;
  }

  private closeServers(host: SimMachine): void {
    for (const [key, server] of this.servers) if (server.host === host) this.servers.delete(key);
    for (const [key, listener] of this.datagrams)
      if (listener.host === host) this.datagrams.delete(key);
  }
}

class SimServer extends EventEmitter implements Server {
  readonly host: SimMachine;
  readonly allowHalfOpen: boolean;
  readonly onConnection: (socket: Socket) => void;
  /**
   * Whether the owning process has exited. Its promises may still run, but must not take the next
   * process's port.
   */
  private readonly hasExited: () => boolean;
  private readonly servers: Map<string, SimServer>;
  private key = '';
  private port = 0;
  private connections = 0;
  private onClosed: (() => void) | null = null;

  constructor(
    host: SimMachine,
    hasExited: () => boolean,
    servers: Map<string, SimServer>,
    allowHalfOpen: boolean,
    onConnection: (socket: Socket) => void,
  ) {
    super();
    this.host = host;
    this.hasExited = hasExited;
    this.servers = servers;
    this.allowHalfOpen = allowHalfOpen;
    this.onConnection = onConnection;
  }

  get listening(): boolean {
    return this.servers.get(this.key) === this;
  }

  /** The server's end of a new connection. */
  newSocket(wire: Wire): SimSocket {
    this.connections += 1;
    return new SimSocket(this.host, wire, this.allowHalfOpen, () => {
      this.connections -= 1;
      this.closeIfIdle();
    });
  }

  listen(at: ListenEndpoint, ready: () => void): void {
    if (this.hasExited()) return;
    this.port = at.port === 0 ? this.freePort() : at.port;
    this.key = `${this.host.address}:${this.port}`;
    const isTaken = this.servers.has(this.key);
    if (isTaken) this.key = '';
    else this.servers.set(this.key, this);
    this.host.schedule(0, () => {
      if (isTaken) this.emit('error', systemError('EADDRINUSE'));
      else ready();
    });
  }

  address(): { readonly port: number } {
    return { port: this.port };
  }

  /** Calls `done` once all connections have closed. */
  close(done: () => void): void {
    if (this.listening) this.servers.delete(this.key);
    this.onClosed = done;
    this.closeIfIdle();
  }

  private closeIfIdle(): void {
    const { onClosed } = this;
    if (onClosed === null || this.connections > 0) return;
    this.onClosed = null;
    this.host.schedule(0, onClosed);
  }

  private freePort(): number {
    let port = EPHEMERAL_PORT_MIN;
    while (this.servers.has(`${this.host.address}:${port}`)) port += 1;
    return port;
  }
}

function systemError(code: string): Error {
  return Object.assign(new Error(`${code} (simulated)`), { code });
}
