/**
 * A minimal ZooKeeper server whose responses the test controls. It produces silence, rejections,
 * lost connections and wrong responses on demand.
 */
import net from 'node:net';
import {
  type ConnectRequest,
  decodeConnectRequest,
  encodeConnectRefusal,
  encodeConnectResponse,
} from '../../../node/common/jute/connect.ts';
import { FrameParser } from '../../../node/common/jute/frame-parser.ts';
import { JuteReader } from '../../../node/common/jute/reader.ts';
import { writeHeaderReply, writeWatcherEvent } from '../../../node/common/jute/replies.ts';
import { decodeRequest, decodeRequestHeader } from '../../../node/common/jute/requests.ts';
import { JuteWriter } from '../../../node/common/jute/writer.ts';
import type { Request } from '../../../node/core/request/requests.ts';
import { SessionId } from '../../../node/core/session-id.ts';

export interface Received {
  readonly xid: number;
  readonly request: Request;
}

/** One client connection, from the server's side. */
export class FakeConnection {
  readonly received: Received[] = [];
  connectRequest: ConnectRequest | undefined;
  private readonly socket: net.Socket;
  private readonly parser = new FrameParser(1 << 20);
  private wake: () => void = () => undefined;
  private isClosed = false;

  constructor(socket: net.Socket) {
    this.socket = socket;
    socket.on('error', () => undefined);
    socket.on('data', (chunk) => this.read(chunk));
    socket.on('close', () => {
      this.isClosed = true;
      this.wake();
    });
  }

  /** Resolves when `condition` holds; it is checked whenever data arrives. */
  async until(condition: () => boolean): Promise<void> {
    while (!condition()) {
      if (this.isClosed) throw new Error('the client has closed the connection');
      await new Promise<void>((resolve) => {
        this.wake = resolve;
      });
    }
  }

  async awaitClosed(): Promise<void> {
    while (!this.isClosed) {
      await new Promise<void>((resolve) => {
        this.wake = resolve;
      });
    }
  }

  async awaitConnectRequest(): Promise<ConnectRequest> {
    await this.until(() => this.connectRequest !== undefined);
    if (this.connectRequest === undefined) throw new Error('unreachable');
    return this.connectRequest;
  }

  /** Consumes the next request. */
  async next(): Promise<Received> {
    await this.until(() => this.received.length > 0);
    const received = this.received.shift();
    if (received === undefined) throw new Error('unreachable');
    return received;
  }

  accept(timeoutMs: number, session = new SessionId(0x01000000, 7), readOnly = false): void {
    const password = new Uint8Array(16).fill(9);
    this.socket.write(
      encodeConnectResponse({ timeoutMs, session, password, readOnly, hasReadOnly: true }),
    );
  }

  expire(): void {
    this.socket.write(encodeConnectRefusal(true));
  }

  /** Sends a response without a body. */
  reply(xid: number, err = 0, zxid = 1): void {
    this.send((writer) => writeHeaderReply(writer, xid, zxid, err));
  }

  event(type: number, path: string, zxid = -1): void {
    this.send((writer) => writeWatcherEvent(writer, zxid, type, path));
  }

  /** Sends what `write` appends, which must be a length-prefixed frame. */
  send(write: (writer: JuteWriter) => void): void {
    const writer = new JuteWriter();
    write(writer);
    this.socket.write(writer.take());
  }

  drop(): void {
    this.socket.destroy();
  }

  read(chunk: Buffer): void {
    this.parser.push(chunk);
    for (let frame = this.parser.next(); frame !== null; frame = this.parser.next()) {
      if (this.connectRequest === undefined) this.connectRequest = decodeConnectRequest(frame);
      else {
        const reader = new JuteReader(frame);
        const { xid, type } = decodeRequestHeader(reader);
        this.received.push({ xid, request: decodeRequest(type, reader) });
      }
    }
    this.wake();
  }
}

export class FakeZooKeeper {
  /** The response to `isro`. */
  isro = 'rw';
  private readonly server: net.Server;
  private readonly unclaimed: FakeConnection[] = [];
  private readonly connections: FakeConnection[] = [];
  private wake: () => void = () => undefined;

  static async start(): Promise<FakeZooKeeper> {
    const fake = new FakeZooKeeper();
    await new Promise<void>((resolve) => fake.server.listen(0, '127.0.0.1', resolve));
    return fake;
  }

  private constructor() {
    this.server = net.createServer({ allowHalfOpen: true, noDelay: true }, (socket) => {
      socket.once('end', () => socket.end());
      socket.once('data', (chunk) => {
        if (chunk.toString('latin1') === 'isro') socket.end(this.isro);
        else this.addConnection(socket, chunk);
      });
      socket.on('error', () => undefined);
    });
  }

  get address(): string {
    const address = this.server.address();
    if (address === null || typeof address === 'string') throw new Error('not listening');
    return `127.0.0.1:${address.port}`;
  }

  /** The next connection that a client makes. */
  async connection(): Promise<FakeConnection> {
    for (;;) {
      const connection = this.unclaimed.shift();
      if (connection !== undefined) return connection;
      await new Promise<void>((resolve) => {
        this.wake = resolve;
      });
    }
  }

  private addConnection(socket: net.Socket, firstChunk: Buffer): void {
    const connection = new FakeConnection(socket);
    connection.read(firstChunk);
    this.connections.push(connection);
    this.unclaimed.push(connection);
    this.wake();
  }

  async stop(): Promise<void> {
    for (const connection of this.connections) connection.drop();
    await new Promise((resolve) => this.server.close(resolve));
  }
}
