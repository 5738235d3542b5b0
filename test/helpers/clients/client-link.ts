/** The network between clients and their servers, as a proxy that a test can cut and make lossy. */
import assert from 'node:assert/strict';
import net from 'node:net';
import { OpCode } from '../../../node/core/request/op-code.ts';
import type { Request } from '../../../node/core/request/requests.ts';
import { CONFIG_PATH } from '../../../node/core/tree/special-znodes.ts';
import { type ConnectResponse, decodeConnectResponse } from '../../../node/jute/connect.ts';
import { FrameParser } from '../../../node/jute/frame-parser.ts';
import { JuteReader } from '../../../node/jute/reader.ts';
import { writeHeaderReply } from '../../../node/jute/replies.ts';
import { decodeRequest, encodeRequestFrame } from '../../../node/jute/requests.ts';
import { JuteWriter } from '../../../node/jute/writer.ts';
import { Xid } from '../../../node/jute/xids.ts';
import { framed } from '../net/raw-sockets.ts';
import { WireClient } from './wire-client.ts';

const FRAME_BYTES_MAX = 16 * 1024 * 1024;

/**
 * The connection closes instead of delivering the request, or its reply. A number is an error code
 * that the client receives in place of the server's handling the request.
 */
export type Mishap = 'lose-request' | 'lose-reply' | number;

interface Pair {
  readonly port: number;
  readonly sockets: readonly net.Socket[];
  isSilent: boolean;
}

export class ClientLink {
  /** What the clients have sent, except pings and their watch on the members. */
  readonly requests: Request[] = [];
  eventCount = 0;
  connectionCount = 0;
  /** Decides the fate of each request. */
  interfere: (request: Request) => Mishap | undefined = () => undefined;
  private readonly ports: readonly number[];
  private readonly listeners: net.Server[];
  private readonly pairs = new Set<Pair>();
  private reachablePorts: readonly number[];
  private isSilent = false;
  private lastHandshake: ConnectResponse | undefined;

  /** `ports` are the servers' client ports. */
  static async open(ports: readonly number[]): Promise<ClientLink> {
    const link = new ClientLink(ports);
    for (const listener of link.listeners) {
      await new Promise<void>((resolve) => listener.listen(0, '127.0.0.1', resolve));
    }
    return link;
  }

  private constructor(ports: readonly number[]) {
    this.ports = ports;
    this.reachablePorts = ports;
    this.listeners = ports.map((port) =>
      net.createServer({ noDelay: true }, (client) => this.accept(client, port)),
    );
  }

  get connectString(): string {
    return this.listeners
      .map((listener) => `127.0.0.1:${(listener.address() as net.AddressInfo).port}`)
      .join(',');
  }

  count(type: Request['type']): number {
    return this.requests.filter((request) => request.type === type).length;
  }

  /** Applies the mishap to the next request of this type. Resolves when that has been sent. */
  once(type: Request['type'], mishap: Mishap, pathPart = ''): Promise<void> {
    return new Promise((resolve) => {
      this.interfere = (request) => {
        if (request.type !== type || !pathOf(request).includes(pathPart)) return undefined;
        this.interfere = () => undefined;
        resolve();
        return mishap;
      };
    });
  }

  /** Closes all connections. Clients can reconnect at once. */
  drop(): void {
    for (const pair of this.pairs) this.destroy(pair);
  }

  /** Closes and refuses connections to all other servers; to all, if `ports` is empty. */
  restrictTo(ports: readonly number[]): void {
    this.reachablePorts = ports;
    for (const pair of this.pairs) if (!ports.includes(pair.port)) this.destroy(pair);
  }

  /** Delivers nothing, not even the end of a connection, like a pulled cable. */
  silence(): void {
    this.isSilent = true;
    for (const pair of this.pairs) pair.isSilent = true;
  }

  heal(): void {
    this.isSilent = false;
    this.reachablePorts = this.ports;
    for (const pair of this.pairs) if (pair.isSilent) this.destroy(pair);
  }

  /** Ends the latest session without waiting for its timeout. Clients stay cut off until `heal`. */
  async endSession(): Promise<void> {
    assert.ok(this.lastHandshake !== undefined);
    const { session, password } = this.lastHandshake;
    this.restrictTo([]);
    const client = await WireClient.open(this.ports[0] ?? 0);
    await client.handshake({ session, password });
    await client.call(1, { type: OpCode.closeSession });
    client.drop();
  }

  close(): void {
    this.drop();
    for (const listener of this.listeners) listener.close();
  }

  private accept(client: net.Socket, port: number): void {
    client.on('error', () => undefined);
    if (!this.reachablePorts.includes(port)) return void client.destroy();
    const server = net.connect({ port, host: '127.0.0.1', noDelay: true });
    server.on('error', () => undefined);
    const pair = { port, sockets: [client, server], isSilent: this.isSilent };
    this.pairs.add(pair);
    client.on('close', () => pair.isSilent || this.destroy(pair));
    server.on('close', () => pair.isSilent || client.end());
    const mishaps = new Map<number, Mishap | undefined>();
    this.onFrames(pair, client, (frame, isHandshake) => {
      if (isHandshake) return void server.write(framed(frame));
      const reader = new JuteReader(frame);
      const xid = reader.int();
      const request = decodeRequest(reader.int(), reader);
      const isMemberWatch = 'watch' in request && request.watch && request.path === CONFIG_PATH;
      if (isMemberWatch) return void server.write(framed(frame));
      if (xid !== Xid.ping) this.requests.push(request);
      const mishap = this.interfere(request);
      if (mishap !== undefined) mishaps.set(xid, mishap);
      if (mishap === 'lose-request') return this.destroy(pair);
      if (typeof mishap !== 'number') return void server.write(framed(frame));
      // A harmless request keeps the place among the replies.
      const read = { type: OpCode.exists, path: '/', watch: false } as const;
      server.write(encode((writer) => encodeRequestFrame(writer, xid, read)));
    });
    this.onFrames(pair, server, (frame, isHandshake) => {
      if (isHandshake) {
        this.connectionCount += 1;
        this.lastHandshake = decodeConnectResponse(frame);
        return void client.write(framed(frame));
      }
      const xid = frame.readInt32BE(0);
      const mishap = mishaps.get(xid);
      if (xid === Xid.notification) this.eventCount += 1;
      if (mishap === undefined) client.write(framed(frame));
      else if (typeof mishap !== 'number') this.destroy(pair);
      else client.write(encode((writer) => writeHeaderReply(writer, xid, 0, mishap)));
    });
  }

  private onFrames(
    pair: Pair,
    socket: net.Socket,
    onFrame: (frame: Buffer, isHandshake: boolean) => void,
  ): void {
    const parser = new FrameParser(FRAME_BYTES_MAX);
    let count = 0;
    socket.on('data', (chunk) => {
      if (pair.isSilent) return;
      // A four-letter word has no length prefix.
      if (count === 0 && chunk.toString('latin1') === 'isro') return this.destroy(pair);
      parser.push(chunk);
      for (let frame = parser.next(); frame !== null; frame = parser.next()) {
        if (this.pairs.has(pair)) onFrame(Buffer.from(frame), count++ === 0);
      }
    });
  }

  private destroy(pair: Pair): void {
    this.pairs.delete(pair);
    for (const socket of pair.sockets) socket.destroy();
  }
}

/** The path of a request, or of the first step of a multi. */
export function pathOf(request: Request): string {
  if ('ops' in request) return request.ops[0]?.path ?? '';
  return 'path' in request ? request.path : '';
}

function encode(write: (writer: JuteWriter) => void): Buffer {
  const writer = new JuteWriter();
  write(writer);
  return writer.take();
}
