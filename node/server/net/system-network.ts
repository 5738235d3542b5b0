/**
 * The operating system's TCP and UDP behind the `Network` interface.
 *
 * A UDP port resolves names at startup and then periodically, so that an urgent datagram never
 * waits for DNS. It sends to every address of a name, because the receiver may listen on any.
 */
import dgram from 'node:dgram';
import net from 'node:net';
import { systemTimers } from '../../common/system/system-clock.ts';
import type { Cancel, Timers } from '../../core/clock.ts';
import { isName } from './listen-address.ts';
import { LookupSchedule, noteLinkChange } from './lookup-schedule.ts';
import { dial, type NameResolver, systemResolver } from './names.ts';
import type { DatagramPort, Network } from './network.ts';
import type { NetAddress } from './sockets.ts';

export const systemNetwork: Network = {
  ...systemResolver,
  createServer: (options, onConnection) => net.createServer(options, onConnection),
  connect: (options) => {
    noteLinkChange();
    return dial(options);
  },
  bindDatagrams: bindUdp,
};

const ADDRESSES_MAX = 8;
/** The retry interval for a name that has never resolved. */
const UNRESOLVED_RETRY_MS = 1000;

/** `at.host` is an IP address, or empty for all interfaces. Rejects if the port cannot be bound. */
export async function bindUdp(
  at: NetAddress,
  peers: readonly NetAddress[],
  onDatagram: (bytes: Uint8Array, from: string) => void,
  names: NameResolver = systemResolver,
  timers: Timers = systemTimers,
): Promise<DatagramPort> {
  // For all interfaces, use a dual-stack socket, or an IPv4 one if the kernel lacks IPv6.
  const address = at.host || ((await names.isOwn('::')) ? '::' : '0.0.0.0');
  const socket = await bind(address, at.port);
  socket.on('message', (bytes, from) => onDatagram(bytes, `${from.address}:${from.port}`));
  const port = new UdpPort(socket, address, names, timers);
  for (const host of new Set(peers.map((peer) => peer.host))) {
    if (isName(host)) void port.track(host);
    else await port.setAddresses(host, [host]);
  }
  return port;
}

function bind(address: string, port: number): Promise<dgram.Socket> {
  const socket = dgram.createSocket({ type: net.isIPv6(address) ? 'udp6' : 'udp4', lookup });
  return new Promise((resolve, reject) => {
    const onBindError = (error: Error): void => {
      socket.close();
      reject(error);
    };
    socket.once('error', onBindError);
    socket.bind({ port, address }, () => {
      // Ignore later errors: no response is expected, so an unreachable receiver does not matter.
      resolve(socket.off('error', onBindError).on('error', () => undefined));
    });
  });
}

/**
 * Resolves synchronously. Node's default lookup would defer the send until the current callback
 * returns. A stopping server closes its links in that callback, so its dying gasp would be late.
 */
const lookup: NonNullable<dgram.SocketOptions['lookup']> = (address, _options, callback) => {
  callback(null, address, net.isIP(address));
};

interface Route {
  readonly socket: dgram.Socket;
  readonly address: string;
}

class UdpPort implements DatagramPort {
  private readonly socket: dgram.Socket;
  private readonly address: string;
  private readonly names: NameResolver;
  private readonly timers: Timers;
  private readonly routes = new Map<string, readonly Route[]>();
  private readonly lookups = new Map<string, Cancel>();
  /** A send-only socket for the other address family; null if the kernel lacks that family. */
  private otherFamily: Promise<dgram.Socket | null> | undefined;
  private inFlight = 0;
  private isClosing = false;

  constructor(socket: dgram.Socket, address: string, names: NameResolver, timers: Timers) {
    this.socket = socket;
    this.address = address;
    this.names = names;
    this.timers = timers;
  }

  send(bytes: Uint8Array, { host, port }: NetAddress): void {
    if (this.isClosing) return;
    for (const { socket, address } of this.routes.get(host) ?? []) {
      this.inFlight += 1;
      socket.send(bytes, port, address, () => {
        this.inFlight -= 1;
        this.closeIfIdle();
      });
    }
  }

  close(): void {
    if (this.isClosing) return;
    this.isClosing = true;
    for (const cancel of this.lookups.values()) cancel();
    this.closeIfIdle();
  }

  /** Keeps the addresses of a name up to date. A failed lookup keeps the previous ones. */
  async track(name: string, schedule = new LookupSchedule(this.timers)): Promise<void> {
    const addresses = await this.names.lookUp(name).catch(() => null);
    if (addresses !== null && !this.isClosing) await this.setAddresses(name, addresses);
    if (this.isClosing) return;
    const again = (): void => void this.track(name, schedule);
    const cancel = this.routes.has(name)
      ? schedule.next(addresses !== null, again)
      : this.timers.after(UNRESOLVED_RETRY_MS, again);
    this.lookups.set(name, cancel);
  }

  async setAddresses(host: string, addresses: readonly string[]): Promise<void> {
    const routes = addresses.slice(0, ADDRESSES_MAX).map((address) => this.createRoute(address));
    const usable = (await Promise.all(routes)).filter((route) => route !== null);
    this.routes.set(host, usable);
  }

  private async createRoute(address: string): Promise<Route | null> {
    if (net.isIP(address) === net.isIP(this.address)) return { socket: this.socket, address };
    // A dual-stack socket needs IPv4 addresses in their mapped form.
    if (this.address === '::') return { socket: this.socket, address: `::ffff:${address}` };
    this.otherFamily ??= bind(net.isIPv6(address) ? '::' : '0.0.0.0', 0).catch(() => null);
    const socket = await this.otherFamily;
    return socket === null ? null : { socket, address };
  }

  private closeIfIdle(): void {
    if (!this.isClosing || this.inFlight > 0) return;
    this.socket.close();
    void this.otherFamily?.then((socket) => socket?.close());
  }
}
