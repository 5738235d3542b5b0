/**
 * The network for boards that are local processes. Each `zoo.cfg` lists socket proxies (relays) in
 * place of the other servers. A relay serves one pair of boards and can block or slow either
 * direction.
 */
import { JuteError } from '../../../../common/jute/errors.ts';
import {
  encodeInitialMessage,
  isProbe,
  readInitialMessage,
} from '../../../../common/jute/initial-message.ts';
import type { Command } from '../commands.ts';
import type { ClientPort, Hardware, PeerAddress } from '../local/hardware.ts';
import { CLIENTS, computeWiring, isLinkUp, type Wiring } from '../local/wiring.ts';
import { DelayLine } from '../speed/link-speed.ts';
import { Pacer } from '../speed/pacer.ts';
import { type Listener, LOOPBACK, listen, listenWithDatagrams, reservePort } from './loopback.ts';
import { RelayedConnection, type Route, type Transmit } from './relayed-connection.ts';

type Link = readonly [from: number, to: number];

/** One direction of a board's link, which all its connections share. */
interface Lane {
  readonly pacer: Pacer;
  readonly line: DelayLine;
}

export class RelayedHardware implements Hardware {
  private readonly peerAddresses = new Map<string, PeerAddress>();
  private readonly portsBySid = new Map<number, ReadonlyMap<string, ClientPort>>();
  private readonly connections = new Map<RelayedConnection, Link>();
  private readonly listeners: { close(): unknown }[] = [];
  private readonly relayPorts = new Map<number, Record<number, number>>();
  private readonly lanes = new Map<string, Lane>();
  private readonly hidesRelays: boolean;
  private wiring = computeWiring([]);

  /**
   * With `hidesRelays`, every zoo.cfg lists the servers' real addresses, and
   * preload/redirect-peers.ts redirects their traffic to the relays.
   */
  constructor(hidesRelays = false) {
    this.hidesRelays = hidesRelays;
  }

  async build(sids: readonly number[], portKeys: readonly string[]): Promise<void> {
    for (const to of sids) {
      const [quorumPort, electionPort] = [await this.reserve(), await this.reserve()];
      const target = { host: LOOPBACK, quorumPort, electionPort };
      for (const from of sids) {
        const address = from === to ? target : await this.relayPeer([from, to], target);
        this.peerAddresses.set(`${from} ${to}`, this.hidesRelays ? target : address);
        if (!this.hidesRelays) continue;
        const ports = { [quorumPort]: address.quorumPort, [electionPort]: address.electionPort };
        this.relayPorts.set(from, { ...this.hiddenRelays(from), ...ports });
      }
      const ports = new Map<string, ClientPort>();
      for (const key of portKeys) {
        const listenAddress = { host: LOOPBACK, port: await this.reserve() };
        const port = this.relay(await listen(), [CLIENTS, to], listenAddress.port);
        ports.set(key, { listenAddress, connectAddress: { host: LOOPBACK, port } });
      }
      this.portsBySid.set(to, ports);
    }
  }

  peerAddress(from: number, to: number): PeerAddress {
    const address = this.peerAddresses.get(`${from} ${to}`);
    if (address === undefined) throw new Error(`there is no relay from board ${from} to ${to}`);
    return address;
  }

  hiddenRelays(from: number): Readonly<Record<number, number>> {
    return this.relayPorts.get(from) ?? {};
  }

  clientPorts(sid: number): ReadonlyMap<string, ClientPort> {
    return this.portsBySid.get(sid) ?? new Map();
  }

  wrapCommand(_sid: number, command: Command): Command {
    return command;
  }

  localPath(file: string): string {
    return file;
  }

  async connect(wiring: Wiring): Promise<void> {
    this.wiring = wiring;
    for (const connection of this.connections.keys()) connection.flow();
  }

  async cutPower(sid: number, killServer: () => Promise<void>): Promise<void> {
    await killServer();
    for (const [connection, ends] of this.connections) if (ends.includes(sid)) connection.sever();
  }

  close(): void {
    for (const listener of this.listeners.splice(0)) listener.close();
    for (const connection of this.connections.keys()) connection.close();
  }

  private async reserve(): Promise<number> {
    const { server, port } = await reservePort();
    this.listeners.push(server);
    return port;
  }

  private async relayPeer(ends: Link, target: PeerAddress): Promise<PeerAddress> {
    const quorumPort = this.relay(await listen(), ends, target.quorumPort);
    const { udp, ...listener } = await listenWithDatagrams();
    this.listeners.push(udp);
    udp.on('error', () => undefined);
    const transmit = this.transmitter(...ends);
    udp.on('message', (bytes) => {
      transmit(bytes.length, () => {
        const isOpen = this.listeners.includes(udp) && isLinkUp(this.wiring, ...ends);
        if (isOpen) udp.send(bytes, target.electionPort, LOOPBACK);
      });
    });
    const rewrite = (head: Buffer): Buffer | null => this.rewriteCallbackAddress(head, ends);
    const electionPort = this.relay(listener, ends, target.electionPort, rewrite);
    return { host: LOOPBACK, quorumPort, electionPort };
  }

  /** Returns the port of the relay. */
  private relay(listener: Listener, ends: Link, port: number, rewrite?: Route['rewrite']): number {
    const [from, to] = ends;
    const route: Route = {
      target: { host: LOOPBACK, port },
      isForwardOpen: () => isLinkUp(this.wiring, from, to),
      isReverseOpen: () => isLinkUp(this.wiring, to, from),
      transmitForward: this.transmitter(from, to),
      transmitReverse: this.transmitter(to, from),
      rewrite,
    };
    this.listeners.push(listener.server);
    listener.server.on('connection', (socket) => {
      const connection = new RelayedConnection(socket, route, () => {
        this.connections.delete(connection);
      });
      this.connections.set(connection, ends);
    });
    return listener.port;
  }

  /** Data crosses the sender's link and then the receiver's. */
  private transmitter(from: number, to: number): Transmit {
    const [outbound, inbound] = [this.getLane(`from ${from}`), this.getLane(`to ${to}`)];
    return (bytes, onArrival) => {
      const [sender, receiver] = [this.wiring.speeds.get(from), this.wiring.speeds.get(to)];
      const sentMs = outbound.pacer.reserve(bytes, sender?.bytesPerSecond);
      const receivedMs = inbound.pacer.reserve(bytes, receiver?.bytesPerSecond);
      const onSent = (): void => inbound.line.push(onArrival, receiver?.jitterMs, receivedMs);
      outbound.line.push(onSent, sender?.jitterMs, sentMs);
      return Math.max(sentMs, receivedMs);
    };
  }

  private getLane(name: string): Lane {
    const lane = this.lanes.get(name) ?? { pacer: new Pacer(), line: new DelayLine() };
    this.lanes.set(name, lane);
    return lane;
  }

  /** Puts a relay's address in the initial message, because ZooKeeper connects back to it. */
  private rewriteCallbackAddress(head: Buffer, [from, to]: Link): Buffer | null {
    try {
      const initial = readInitialMessage(head);
      if (initial === null) return null;
      if (isProbe(initial)) return head;
      const address = `${LOOPBACK}:${this.peerAddress(to, from).electionPort}`;
      return Buffer.concat([encodeInitialMessage(from, address), head.subarray(initial.bytesUsed)]);
    } catch (error) {
      if (error instanceof JuteError) return head;
      throw error;
    }
  }
}
