/**
 * Contract tests for the connections of every Network, real or simulated. See also
 * datagram-contract.ts.
 */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { errorCode } from '../../node/core/system-error.ts';
import type { Network, Server, Socket } from '../../node/server/net/network.ts';

export interface NetworkUnderTest {
  /** The network of the listening machine, `host`. */
  readonly server: Network;
  /** The network of the connecting machine, `clientHost`. */
  readonly client: Network;
  readonly host: string;
  readonly clientHost: string;
  /** Resolves when the condition holds; rejects with `label` on timeout. */
  readonly until: (label: string, condition: () => boolean) => Promise<void>;
  /** Waits for everything in flight to finish. */
  readonly settle: () => Promise<void>;
}

export function networkContract(name: string, make: () => NetworkUnderTest): void {
  defineConnectTests(createCheck(name, make));
  connectionContract(name, make);
}

/** The tests that also apply to in-process connections. */
export function connectionContract(name: string, make: () => NetworkUnderTest): void {
  const check = createCheck(name, make);
  defineTransferTests(check);
  defineCloseTests(check);
}

type Check = (label: string, body: (lan: Lan) => Promise<void>) => void;

function createCheck(name: string, make: () => NetworkUnderTest): Check {
  return (label, body) => {
    test(`${name}: ${label}`, async () => {
      const lan = new Lan(make());
      try {
        await body(lan);
      } finally {
        lan.dispose();
      }
    });
  };
}

function defineConnectTests(check: Check): void {
  check('both ends of a connection report the remote address', async (lan) => {
    const port = await lan.listen();
    const outbound = lan.dial(port);
    assert.deepEqual(outbound.events, [], 'no event is emitted synchronously');
    await lan.until('the connection', () => outbound.has('connect') && lan.accepted.length === 1);
    assert.equal(outbound.socket.remotePort, port);
    assert.equal(outbound.socket.remoteAddress, lan.host);
    assert.equal(lan.end(0).socket.remoteAddress, lan.clientHost);
    assert.equal(typeof lan.end(0).socket.remotePort, 'number');
  });

  check('a connection to a closed port is refused', async (lan) => {
    const port = await lan.listen();
    await lan.stopListening();
    const outbound = lan.dial(port);
    await lan.until('the connection to be refused', () => outbound.has('close'));
    assert.deepEqual(outbound.events, ['error ECONNREFUSED', 'close']);
    assert.equal(outbound.socket.destroyed, true);
  });

  check('a port is in use until its listener closes', async (lan) => {
    const port = await lan.listen();
    const second = lan.network.createServer({ allowHalfOpen: false }, () => undefined);
    let isReady = false;
    let code = '';
    second.on('error', (error) => {
      code = errorCode(error);
    });
    second.listen({ host: lan.host, port }, () => {
      isReady = true;
    });
    await lan.until('the error', () => code !== '');
    assert.equal(code, 'EADDRINUSE');
    assert.equal(isReady, false);
    assert.equal(second.listening, false);
    await lan.stopListening();
    second.listen({ host: lan.host, port }, () => {
      isReady = true;
    });
    await lan.until('the server to listen', () => isReady);
    assert.equal(second.listening, true);
    let isClosed = false;
    second.close(() => {
      isClosed = true;
    });
    await lan.until('the second server to close', () => isClosed);
  });

  check('a closing server refuses new connections and waits for open ones', async (lan) => {
    const port = await lan.listen();
    const outbound = await lan.connect(port);
    let isClosed = false;
    lan.listener.close(() => {
      isClosed = true;
    });
    assert.equal(lan.listener.listening, false);
    outbound.socket.write(Buffer.from('still here'));
    await lan.until('the data to arrive', () => lan.end(0).text === 'still here');
    const lateClient = lan.dial(port);
    await lan.until('the connection to be refused', () => lateClient.has('close'));
    assert.equal(isClosed, false);
    outbound.socket.end();
    await lan.until('the server to close', () => isClosed);
  });
}

function defineTransferTests(check: Check): void {
  check('bytes arrive in order, in both directions, however they were written', async (lan) => {
    const outbound = lan.dial(await lan.listen());
    const sent = [1, 7, 0, 300, 1, 5000, 40_000, 2].map((length, at) => Buffer.alloc(length, at));
    for (const bytes of sent) outbound.socket.write(bytes);
    await lan.until('the connection', () => lan.accepted.length === 1);
    for (const bytes of sent.toReversed()) lan.end(0).socket.write(bytes);
    const length = Buffer.concat(sent).length;
    await lan.until(
      'all bytes to arrive',
      () => lan.end(0).length === length && outbound.length === length,
    );
    assert.ok(lan.end(0).bytes.equals(Buffer.concat(sent)));
    assert.ok(outbound.bytes.equals(Buffer.concat(sent.toReversed())));
  });

  check('a write larger than any buffer arrives whole and in order', async (lan) => {
    const outbound = await lan.connect(await lan.listen());
    const large = Buffer.alloc(3_000_000);
    for (let at = 0; at < large.length; at += 1) large[at] = at % 251;
    outbound.socket.write(large);
    outbound.socket.write(Buffer.from('behind it'));
    await lan.until('all bytes to arrive', () => lan.end(0).length === large.length + 9);
    const arrived = lan.end(0).bytes;
    assert.ok(arrived.subarray(0, large.length).equals(large));
    assert.equal(arrived.toString('latin1', large.length), 'behind it');
  });

  check('data is never delivered synchronously', async (lan) => {
    const outbound = await lan.connect(await lan.listen());
    let isWriting = false;
    lan.end(0).onData = () => {
      assert.equal(isWriting, false);
      isWriting = true;
      lan.end(0).socket.write(Buffer.from('pong'));
      isWriting = false;
    };
    outbound.onData = () => assert.equal(isWriting, false);
    isWriting = true;
    outbound.socket.write(Buffer.from('ping'));
    isWriting = false;
    await lan.until('the response', () => outbound.text === 'pong');
  });

  check('a write completes once, asynchronously', async (lan) => {
    const outbound = await lan.connect(await lan.listen());
    let completions = 0;
    outbound.socket.write(Buffer.from('x'), () => {
      completions += 1;
    });
    assert.equal(completions, 0);
    await lan.until('the completion', () => completions > 0);
    await lan.settle();
    assert.equal(completions, 1);
  });

  check('a paused reader applies backpressure and loses nothing', async (lan) => {
    const outbound = await lan.connect(await lan.listen());
    const reader = lan.end(0);
    reader.socket.pause();
    let drains = 0;
    let written = 0;
    const chunk = Buffer.alloc(64 * 1024);
    // Socket buffer sizes vary, but are finite.
    for (let serial = 0; serial < 1000 && outbound.socket.writableLength < 2_000_000; serial += 1) {
      chunk.fill(serial);
      if (!outbound.socket.write(Buffer.from(chunk)) && serial === 0) await lan.settle();
      written += chunk.length;
    }
    assert.equal(outbound.socket.write(Buffer.from('end')), false);
    written += 3;
    assert.ok(outbound.socket.writableLength > 0);
    outbound.socket.once('drain', () => {
      drains += 1;
    });
    await lan.settle();
    assert.equal(drains, 0);
    reader.socket.resume();
    await lan.until('all bytes to arrive', () => reader.length === written && drains === 1);
    assert.equal(outbound.socket.writableLength, 0);
    for (let at = 0; at + 3 < written; at += chunk.length) {
      assert.equal(reader.bytes[at], (at / chunk.length) % 256);
    }
    assert.equal(reader.text.slice(-3), 'end');
  });

  check('a paused socket emits nothing, and resumes in order', async (lan) => {
    const outbound = await lan.connect(await lan.listen());
    const reader = lan.end(0);
    reader.onData = () => reader.socket.pause();
    for (const word of ['one ', 'two ', 'three ']) {
      outbound.socket.write(Buffer.from(word));
      await lan.settle();
    }
    outbound.socket.end();
    await lan.settle();
    assert.ok('one two three '.startsWith(reader.text) && reader.text !== 'one two three ');
    assert.equal(reader.has('end'), false);
    reader.onData = () => undefined;
    reader.socket.resume();
    await lan.until('the end event', () => reader.has('end'));
    assert.equal(reader.text, 'one two three ');
  });
}

function defineCloseTests(check: Check): void {
  check('end follows the written data and closes both sides', async (lan) => {
    const outbound = await lan.connect(await lan.listen());
    outbound.socket.write(Buffer.alloc(200_000, 1));
    outbound.socket.end();
    await lan.until('both ends to close', () => outbound.has('close') && lan.end(0).has('close'));
    assert.equal(lan.end(0).length, 200_000);
    assert.deepEqual(lan.end(0).events, ['end', 'close']);
    assert.deepEqual(outbound.events, ['connect', 'end', 'close']);
    assert.ok(outbound.socket.destroyed && lan.end(0).socket.destroyed);
  });

  check('a half-open server can respond after the client has ended', async (lan) => {
    const outbound = await lan.connect(await lan.listen(true));
    outbound.socket.write(Buffer.from('question'));
    outbound.socket.end();
    await lan.until('the end event', () => lan.end(0).has('end'));
    await lan.settle();
    assert.equal(lan.end(0).has('close'), false);
    lan.end(0).socket.write(Buffer.from('answer'));
    lan.end(0).socket.end();
    await lan.until('both ends to close', () => outbound.has('close') && lan.end(0).has('close'));
    assert.equal(outbound.text, 'answer');
    assert.equal(lan.end(0).text, 'question');
  });

  check('a destroyed socket receives no more data, and the other end closes', async (lan) => {
    const outbound = await lan.connect(await lan.listen());
    lan.end(0).socket.write(Buffer.from('too late'));
    outbound.socket.destroy();
    assert.equal(outbound.socket.destroyed, true);
    assert.equal(outbound.has('close'), false, 'close is not emitted synchronously');
    await lan.until('both ends to close', () => outbound.has('close') && lan.end(0).has('close'));
    await lan.settle();
    assert.equal(outbound.text, '');
    assert.deepEqual(outbound.events, ['connect', 'close']);
    assert.match(lan.end(0).events.join(), /^(end|error (ECONNRESET|EPIPE)),close$/);
  });

  check('a socket that only reads closes when the other end is destroyed', async (lan) => {
    const outbound = await lan.connect(await lan.listen());
    outbound.socket.write(Buffer.from('final data'));
    await lan.until('the data to arrive', () => lan.end(0).text === 'final data');
    outbound.socket.destroy();
    await lan.until('the close event', () => lan.end(0).has('close'));
    assert.match(lan.end(0).events.join(), /^(end|error ECONNRESET),close$/);
    assert.equal(lan.end(0).text, 'final data');
  });

  check('a socket destroyed with an error emits it before close', async (lan) => {
    const outbound = await lan.connect(await lan.listen());
    outbound.socket.destroy(Object.assign(new Error('enough'), { code: 'ENOUGH' }));
    await lan.until('the close event', () => outbound.has('close'));
    assert.deepEqual(outbound.events, ['connect', 'error ENOUGH', 'close']);
  });

  check('a socket destroyed while connecting never connects', async (lan) => {
    const outbound = lan.dial(await lan.listen());
    outbound.socket.destroy();
    await lan.until('the close event', () => outbound.has('close'));
    await lan.settle();
    assert.deepEqual(outbound.events, ['close']);
    for (const { events, text } of lan.accepted) {
      assert.equal(text, '');
      assert.match(events.join(), /close$/);
    }
  });

  check('writing to a destroyed socket causes a reset', async (lan) => {
    const outbound = await lan.connect(await lan.listen(true));
    outbound.socket.destroy();
    const { socket } = lan.end(0);
    const write = (): boolean => {
      if (!socket.destroyed) socket.write(Buffer.from('anybody there?'));
      return lan.end(0).has('close');
    };
    await lan.until('the reset', write);
    assert.match(lan.end(0).events.join(), /^(end,)?error (ECONNRESET|EPIPE),close$/);
    assert.equal(socket.destroyed, true);
  });
}

/** One end of a connection, with its recorded events. */
class Endpoint {
  readonly socket: Socket;
  readonly events: string[] = [];
  onData: () => void = () => undefined;
  private readonly chunks: Buffer[] = [];
  length = 0;

  constructor(socket: Socket) {
    this.socket = socket;
    socket.once('connect', () => this.events.push('connect'));
    socket.on('end', () => this.events.push('end'));
    socket.on('close', () => this.events.push('close'));
    socket.on('error', (error) => this.events.push(`error ${errorCode(error)}`));
    socket.on('data', (chunk) => {
      assert.equal(this.has('close'), false, 'data after close');
      this.chunks.push(Buffer.from(chunk));
      this.length += chunk.length;
      this.onData();
    });
  }

  get bytes(): Buffer {
    return Buffer.concat(this.chunks);
  }

  get text(): string {
    return this.bytes.toString();
  }

  has(label: string): boolean {
    return this.events.includes(label);
  }
}

/** A listening server and its clients. */
class Lan {
  readonly host: string;
  readonly clientHost: string;
  readonly network: Network;
  readonly accepted: Endpoint[] = [];
  readonly until: NetworkUnderTest['until'];
  readonly settle: NetworkUnderTest['settle'];
  private readonly client: Network;
  private readonly outbound: Endpoint[] = [];
  private server: Server | null = null;

  constructor({ server, client, host, clientHost, until, settle }: NetworkUnderTest) {
    this.network = server;
    this.client = client;
    this.host = host;
    this.clientHost = clientHost;
    this.until = until;
    this.settle = settle;
  }

  get listener(): Server {
    if (this.server === null) throw new Error('not listening');
    return this.server;
  }

  /** The server's end of its connection number `index`. */
  end(index: number): Endpoint {
    const end = this.accepted[index];
    if (end === undefined) throw new Error(`there is no connection ${index}`);
    return end;
  }

  /** Resolves to the port. */
  async listen(allowHalfOpen = false): Promise<number> {
    const server = this.network.createServer({ allowHalfOpen }, (socket) => {
      this.accepted.push(new Endpoint(socket));
    });
    this.server = server;
    let isReady = false;
    server.listen({ host: this.host, port: 0 }, () => {
      isReady = true;
    });
    assert.equal(isReady, false);
    await this.until('the server to listen', () => isReady);
    const address = server.address();
    if (address === null || typeof address === 'string') throw new Error('there is no port');
    assert.ok(address.port > 0);
    return address.port;
  }

  async stopListening(): Promise<void> {
    let isClosed = false;
    this.listener.close(() => {
      isClosed = true;
    });
    await this.until('the server to close', () => isClosed);
  }

  dial(port: number): Endpoint {
    const end = new Endpoint(this.client.connect({ host: this.host, port }));
    this.outbound.push(end);
    return end;
  }

  async connect(port: number): Promise<Endpoint> {
    const end = this.dial(port);
    const acceptedCount = this.accepted.length;
    const isUp = (): boolean => end.has('connect') && this.accepted.length > acceptedCount;
    await this.until('the connection', isUp);
    return end;
  }

  dispose(): void {
    for (const { socket } of [...this.outbound, ...this.accepted]) socket.destroy();
    if (this.server?.listening === true) this.server.close(() => undefined);
  }
}
