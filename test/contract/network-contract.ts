/**
 * Contract tests for the connections of every Network, real or simulated. See also
 * datagram-contract.ts.
 */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { errorCode } from '../../node/core/system-error.ts';
import type { Network, Server, Socket } from '../../node/net/network.ts';

export interface NetworkUnderTest {
  /** The network of the listening machine, `host`. */
  readonly server: Network;
  /** The network of the connecting machine, `clientHost`. */
  readonly client: Network;
  readonly host: string;
  readonly clientHost: string;
  /** Resolves when the condition holds; rejects with `what` on timeout. */
  readonly until: (what: string, condition: () => boolean) => Promise<void>;
  /** Waits for everything in flight to finish. */
  readonly settle: () => Promise<void>;
}

export function networkContract(name: string, make: () => NetworkUnderTest): void {
  connecting(checkOf(name, make));
  connectionContract(name, make);
}

/** The tests that also apply to in-process connections. */
export function connectionContract(name: string, make: () => NetworkUnderTest): void {
  const check = checkOf(name, make);
  transferring(check);
  closing(check);
}

type Check = (what: string, body: (on: Lan) => Promise<void>) => void;

function checkOf(name: string, make: () => NetworkUnderTest): Check {
  return (what, body) => {
    test(`${name}: ${what}`, async () => {
      const on = new Lan(make());
      try {
        await body(on);
      } finally {
        on.dispose();
      }
    });
  };
}

function connecting(check: Check): void {
  check('both ends of a connection report the remote address', async (on) => {
    const port = await on.listen();
    const dialled = on.dial(port);
    assert.deepEqual(dialled.events, [], 'no event is emitted synchronously');
    await on.until('the connection', () => dialled.has('connect') && on.accepted.length === 1);
    assert.equal(dialled.socket.remotePort, port);
    assert.equal(dialled.socket.remoteAddress, on.host);
    assert.equal(on.end(0).socket.remoteAddress, on.clientHost);
    assert.equal(typeof on.end(0).socket.remotePort, 'number');
  });

  check('a connection to a closed port is refused', async (on) => {
    const port = await on.listen();
    await on.stopListening();
    const dialled = on.dial(port);
    await on.until('the connection to be refused', () => dialled.has('close'));
    assert.deepEqual(dialled.events, ['error ECONNREFUSED', 'close']);
    assert.equal(dialled.socket.destroyed, true);
  });

  check('a port is in use until its listener closes', async (on) => {
    const port = await on.listen();
    const second = on.network.createServer({ allowHalfOpen: false }, () => undefined);
    let isReady = false;
    let code = '';
    second.on('error', (error) => {
      code = errorCode(error);
    });
    second.listen({ host: on.host, port }, () => {
      isReady = true;
    });
    await on.until('the error', () => code !== '');
    assert.equal(code, 'EADDRINUSE');
    assert.equal(isReady, false);
    assert.equal(second.listening, false);
    await on.stopListening();
    second.listen({ host: on.host, port }, () => {
      isReady = true;
    });
    await on.until('the server to listen', () => isReady);
    assert.equal(second.listening, true);
    let isClosed = false;
    second.close(() => {
      isClosed = true;
    });
    await on.until('the second server to close', () => isClosed);
  });

  check('a closing server refuses new connections and waits for open ones', async (on) => {
    const port = await on.listen();
    const dialled = await on.connect(port);
    let isClosed = false;
    on.listener.close(() => {
      isClosed = true;
    });
    assert.equal(on.listener.listening, false);
    dialled.socket.write(Buffer.from('still here'));
    await on.until('the data to arrive', () => on.end(0).text === 'still here');
    const late = on.dial(port);
    await on.until('the connection to be refused', () => late.has('close'));
    assert.equal(isClosed, false);
    dialled.socket.end();
    await on.until('the server to close', () => isClosed);
  });
}

function transferring(check: Check): void {
  check('bytes arrive in order, in both directions, however they were written', async (on) => {
    const dialled = on.dial(await on.listen());
    const sent = [1, 7, 0, 300, 1, 5000, 40_000, 2].map((length, at) => Buffer.alloc(length, at));
    for (const bytes of sent) dialled.socket.write(bytes);
    await on.until('the connection', () => on.accepted.length === 1);
    for (const bytes of sent.toReversed()) on.end(0).socket.write(bytes);
    const length = Buffer.concat(sent).length;
    await on.until(
      'all bytes to arrive',
      () => on.end(0).length === length && dialled.length === length,
    );
    assert.ok(on.end(0).bytes.equals(Buffer.concat(sent)));
    assert.ok(dialled.bytes.equals(Buffer.concat(sent.toReversed())));
  });

  check('a write larger than any buffer arrives whole and in order', async (on) => {
    const dialled = await on.connect(await on.listen());
    const large = Buffer.alloc(3_000_000);
    for (let at = 0; at < large.length; at += 1) large[at] = at % 251;
    dialled.socket.write(large);
    dialled.socket.write(Buffer.from('behind it'));
    await on.until('all bytes to arrive', () => on.end(0).length === large.length + 9);
    const arrived = on.end(0).bytes;
    assert.ok(arrived.subarray(0, large.length).equals(large));
    assert.equal(arrived.toString('latin1', large.length), 'behind it');
  });

  check('data is never delivered synchronously', async (on) => {
    const dialled = await on.connect(await on.listen());
    let isWriting = false;
    on.end(0).onData = () => {
      assert.equal(isWriting, false);
      isWriting = true;
      on.end(0).socket.write(Buffer.from('pong'));
      isWriting = false;
    };
    dialled.onData = () => assert.equal(isWriting, false);
    isWriting = true;
    dialled.socket.write(Buffer.from('ping'));
    isWriting = false;
    await on.until('the response', () => dialled.text === 'pong');
  });

  check('a write completes once, asynchronously', async (on) => {
    const dialled = await on.connect(await on.listen());
    let completions = 0;
    dialled.socket.write(Buffer.from('x'), () => {
      completions += 1;
    });
    assert.equal(completions, 0);
    await on.until('the completion', () => completions > 0);
    await on.settle();
    assert.equal(completions, 1);
  });

  check('a paused reader applies backpressure and loses nothing', async (on) => {
    const dialled = await on.connect(await on.listen());
    const reader = on.end(0);
    reader.socket.pause();
    let drains = 0;
    let written = 0;
    const chunk = Buffer.alloc(64 * 1024);
    // Socket buffer sizes vary, but are finite.
    for (let serial = 0; serial < 1000 && dialled.socket.writableLength < 2_000_000; serial += 1) {
      chunk.fill(serial);
      if (!dialled.socket.write(Buffer.from(chunk)) && serial === 0) await on.settle();
      written += chunk.length;
    }
    assert.equal(dialled.socket.write(Buffer.from('end')), false);
    written += 3;
    assert.ok(dialled.socket.writableLength > 0);
    dialled.socket.once('drain', () => {
      drains += 1;
    });
    await on.settle();
    assert.equal(drains, 0);
    reader.socket.resume();
    await on.until('all bytes to arrive', () => reader.length === written && drains === 1);
    assert.equal(dialled.socket.writableLength, 0);
    for (let at = 0; at + 3 < written; at += chunk.length) {
      assert.equal(reader.bytes[at], (at / chunk.length) % 256);
    }
    assert.equal(reader.text.slice(-3), 'end');
  });

  check('a paused socket emits nothing, and resumes in order', async (on) => {
    const dialled = await on.connect(await on.listen());
    const reader = on.end(0);
    reader.onData = () => reader.socket.pause();
    for (const word of ['one ', 'two ', 'three ']) {
      dialled.socket.write(Buffer.from(word));
      await on.settle();
    }
    dialled.socket.end();
    await on.settle();
    assert.ok('one two three '.startsWith(reader.text) && reader.text !== 'one two three ');
    assert.equal(reader.has('end'), false);
    reader.onData = () => undefined;
    reader.socket.resume();
    await on.until('the end event', () => reader.has('end'));
    assert.equal(reader.text, 'one two three ');
  });
}

function closing(check: Check): void {
  check('end follows the written data and closes both sides', async (on) => {
    const dialled = await on.connect(await on.listen());
    dialled.socket.write(Buffer.alloc(200_000, 1));
    dialled.socket.end();
    await on.until('both ends to close', () => dialled.has('close') && on.end(0).has('close'));
    assert.equal(on.end(0).length, 200_000);
    assert.deepEqual(on.end(0).events, ['end', 'close']);
    assert.deepEqual(dialled.events, ['connect', 'end', 'close']);
    assert.ok(dialled.socket.destroyed && on.end(0).socket.destroyed);
  });

  check('a half-open server can respond after the client has ended', async (on) => {
    const dialled = await on.connect(await on.listen(true));
    dialled.socket.write(Buffer.from('question'));
    dialled.socket.end();
    await on.until('the end event', () => on.end(0).has('end'));
    await on.settle();
    assert.equal(on.end(0).has('close'), false);
    on.end(0).socket.write(Buffer.from('answer'));
    on.end(0).socket.end();
    await on.until('both ends to close', () => dialled.has('close') && on.end(0).has('close'));
    assert.equal(dialled.text, 'answer');
    assert.equal(on.end(0).text, 'question');
  });

  check('a destroyed socket receives no more data, and the other end closes', async (on) => {
    const dialled = await on.connect(await on.listen());
    on.end(0).socket.write(Buffer.from('too late'));
    dialled.socket.destroy();
    assert.equal(dialled.socket.destroyed, true);
    assert.equal(dialled.has('close'), false, 'close is not emitted synchronously');
    await on.until('both ends to close', () => dialled.has('close') && on.end(0).has('close'));
    await on.settle();
    assert.equal(dialled.text, '');
    assert.deepEqual(dialled.events, ['connect', 'close']);
    assert.match(on.end(0).events.join(), /^(end|error (ECONNRESET|EPIPE)),close$/);
  });

  check('a socket that only reads closes when the other end is destroyed', async (on) => {
    const dialled = await on.connect(await on.listen());
    dialled.socket.write(Buffer.from('last words'));
    await on.until('the data to arrive', () => on.end(0).text === 'last words');
    dialled.socket.destroy();
    await on.until('the close event', () => on.end(0).has('close'));
    assert.match(on.end(0).events.join(), /^(end|error ECONNRESET),close$/);
    assert.equal(on.end(0).text, 'last words');
  });

  check('a socket destroyed with an error emits it before close', async (on) => {
    const dialled = await on.connect(await on.listen());
    dialled.socket.destroy(Object.assign(new Error('enough'), { code: 'ENOUGH' }));
    await on.until('the close event', () => dialled.has('close'));
    assert.deepEqual(dialled.events, ['connect', 'error ENOUGH', 'close']);
  });

  check('a socket destroyed while connecting never connects', async (on) => {
    const dialled = on.dial(await on.listen());
    dialled.socket.destroy();
    await on.until('the close event', () => dialled.has('close'));
    await on.settle();
    assert.deepEqual(dialled.events, ['close']);
    for (const { events, text } of on.accepted) {
      assert.equal(text, '');
      assert.match(events.join(), /close$/);
    }
  });

  check('writing to a destroyed socket causes a reset', async (on) => {
    const dialled = await on.connect(await on.listen(true));
    dialled.socket.destroy();
    const { socket } = on.end(0);
    const write = (): boolean => {
      if (!socket.destroyed) socket.write(Buffer.from('anybody there?'));
      return on.end(0).has('close');
    };
    await on.until('the reset', write);
    assert.match(on.end(0).events.join(), /^(end,)?error (ECONNRESET|EPIPE),close$/);
    assert.equal(socket.destroyed, true);
  });
}

/** One end of a connection, with its recorded events. */
class End {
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

  has(what: string): boolean {
    return this.events.includes(what);
  }
}

/** A listening server and its clients. */
class Lan {
  readonly host: string;
  readonly clientHost: string;
  readonly network: Network;
  readonly accepted: End[] = [];
  readonly until: NetworkUnderTest['until'];
  readonly settle: NetworkUnderTest['settle'];
  private readonly client: Network;
  private readonly dialled: End[] = [];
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
  end(index: number): End {
    const end = this.accepted[index];
    if (end === undefined) throw new Error(`there is no connection ${index}`);
    return end;
  }

  /** Resolves to the port. */
  async listen(allowHalfOpen = false): Promise<number> {
    const server = this.network.createServer({ allowHalfOpen }, (socket) => {
      this.accepted.push(new End(socket));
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

  dial(port: number): End {
    const end = new End(this.client.connect({ host: this.host, port }));
    this.dialled.push(end);
    return end;
  }

  async connect(port: number): Promise<End> {
    const end = this.dial(port);
    const before = this.accepted.length;
    const isUp = (): boolean => end.has('connect') && this.accepted.length > before;
    await this.until('the connection', isUp);
    return end;
  }

  dispose(): void {
    for (const { socket } of [...this.dialled, ...this.accepted]) socket.destroy();
    if (this.server?.listening === true) this.server.close(() => undefined);
  }
}
