/** The WebSocket listener of `picket up`: who may connect, and what happens if its port is busy. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import net from 'node:net';
import { after, before, describe, type TestContext, test } from 'node:test';
import { connectAsync } from 'mqtt';
import { WebSocket } from 'ws';
import { EmbeddedBroker } from '../../../node/tools/cli/up/broker.ts';
import { makePlan } from '../../../node/tools/cli/up/plan.ts';
import { startPicket } from '../../helpers/commands/run-picket.ts';
import { freeBasePort } from '../../helpers/commands/up.ts';
import { Mirror } from '../../helpers/mqtt/mirror.ts';
import { claimPorts } from '../../helpers/net/ports.ts';
import { tempDir } from '../../helpers/system/temp-dir.ts';

describe('the WebSocket listener', () => {
  const printed: string[] = [];
  let broker: EmbeddedBroker;
  let url = '';

  before(async () => {
    const [tcpPort = 0, port = 0] = await claimPorts(2);
    broker = await EmbeddedBroker.start(tcpPort);
    await broker.offerWebSockets(port, (text) => printed.push(text));
    url = `ws://127.0.0.1:${port}`;
  });
  after(() => broker.stop());

  /** The HTTP status of the handshake. Accepted connections stay open, for `stop` to close. */
  function handshake(headers: Record<string, string>): Promise<number | undefined> {
    return new Promise((resolve, reject) => {
      new WebSocket(url, 'mqtt', { headers })
        .on('upgrade', ({ statusCode }) => resolve(statusCode))
        .on('unexpected-response', (_request, response) => resolve(response.resume().statusCode))
        .on('error', reject);
    });
  }

  test('accepts pages of this machine, and programs that send no origin', async () => {
    assert.equal(await handshake({}), 101);
    for (const origin of [
      ...['http://localhost', 'https://localhost:5173', 'http://app.localhost:3000'],
      ...['http://127.0.0.1:8000', 'http://127.0.1.1', 'http://[::1]:8000'],
    ]) {
      assert.equal(await handshake({ origin }), 101, origin);
    }
  });

  test('refuses all other pages, and reports the first few once', async () => {
    for (const origin of [
      ...['null', 'null', 'https://example.com\u009b2J', 'file://', '', 'http://192.168.1.5'],
      ...['http://localhost.example.com', 'http://127.0.0.1.example.com', 'http://notlocalhost'],
      ...['http://localhost@example.com', 'http://localhost:80.example.com', 'http://[::2]'],
      ...['chrome-extension://localhost', 'http://example.com, http://localhost'],
    ]) {
      assert.equal(await handshake({ origin }), 403, origin);
    }
    // After DNS rebinding, a page has the same origin as the listener.
    const host = `example.com:${new URL(url).port}`;
    assert.equal(await handshake({ host, origin: `http://${host}` }), 403);
    assert.match(printed[0] ?? '', /refused a page from a file .*; serve the page from http:/);
    assert.match(printed[1] ?? '', /refused a page from https:\/\/example\.com\?+2J;/);
    assert.equal(printed.length, 10);
  });

  test('sends a packet in one message', async () => {
    const socket = new WebSocket(url, 'mqtt');
    await once(socket, 'open');
    socket.send(Buffer.from('\x10\x0c\0\x04MQTT\x04\x02\0\0\0\0'));
    const [connack] = await once(socket, 'message');
    assert.deepEqual([...connack], [0x20, 2, 0, 0]);
  });

  test('closes a connection after an oversized or invalid message, and serves others', async (t) => {
    const client = await connectAsync(url);
    t.after(() => client.endAsync(true));
    const closeCode = async (message: string | Buffer): Promise<unknown> => {
      const socket = new WebSocket(url, 'mqtt');
      await once(socket, 'open');
      socket.send(message);
      return (await once(socket, 'close'))[0];
    };
    assert.equal(await closeCode(Buffer.alloc(4 * 1024 * 1024 + 1)), 1009);
    await closeCode('not MQTT'.repeat(100));
    await client.publishAsync('large', Buffer.alloc(2 * 1024 * 1024), { qos: 1 });
  });
});

async function occupy(t: TestContext, port: number): Promise<void> {
  const server = net.createServer();
  t.after(() => server.close());
  // A port that another program has is just as busy.
  await once(server.listen(port, '127.0.0.1'), 'listening').catch(() => undefined);
}

test('a busy WebSocket port is replaced, even with --base-port, and catch-up works', async (t) => {
  const basePort = await freeBasePort(1);
  const dir = tempDir();
  const { webSocketPort: busyPort = 0 } = makePlan({ peers: 1, dir, basePort });
  await occupy(t, busyPort);
  const up = startPicket(['up', '--peers', '1', '--dir', dir, '--base-port', String(basePort)]);
  t.after(() => up.stop());
  const [, url = '', port] = await up.waitFor(/MQTT for browsers +(ws:\S+:(\d+))\n/, 30_000);
  const note = `port ${busyPort} is in use, so the MQTT WebSocket listener is on ${port}.`;
  assert.ok(up.output.includes(note), up.output);
  const mirror = new Mirror(url, '/');
  t.after(() => mirror.stop());
  await mirror.until('the state', () => mirror.tree.position !== undefined);
  assert.deepEqual(await up.stop('SIGINT'), { code: 0, signal: null });
});
