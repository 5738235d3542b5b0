/** Commands between host agents cannot be forged, redirected or replayed. */
import assert from 'node:assert/strict';
import net from 'node:net';
import { afterEach, describe, it } from 'node:test';
import { OrderPort } from '../../../firmware-host/host/power/order-port.ts';
import { type Order, outcome } from '../../../firmware-host/host/power/orders.ts';
import { HostSilentError, OtherHosts } from '../../../firmware-host/host/power/other-hosts.ts';
import {
  CHALLENGE_BYTES,
  newChallenge,
  openOrder,
  openWord,
  sealOrder,
  sealWord,
} from '../../../firmware-host/host/power/sealed.ts';
import { systemClock } from '../../../node/net/system-clock.ts';
import { eventually, RawServer, RawSocket, RecordingLog } from '../../helpers/net/ports.ts';
import { claimPorts } from '../../helpers/system/processes.ts';

const KEY = Buffer.from('a key that only these hosts have');
const OFF: Order = { deed: 'off', sid: 3, forMs: 60_000, isNow: true, anyway: null };
const PREFIX = 4;

describe('an authenticated command', () => {
  const challenge = newChallenge();
  const { frame, mac } = sealOrder(OFF, [1, 2], challenge, KEY);
  const content = frame.subarray(PREFIX);

  it('is accepted by its intended receiver', () => {
    const opened = openOrder(content, 2, challenge, KEY);
    assert.deepEqual(opened, { order: OFF, fromSid: 1, mac });
  });

  it('is rejected with another receiver, key or challenge, or if modified', () => {
    assert.equal(openOrder(content, 3, challenge, KEY), null);
    assert.equal(openOrder(content, 2, challenge, Buffer.from('another key')), null);
    assert.equal(openOrder(content, 2, newChallenge(), KEY), null);
    for (let at = 0; at < content.length; at += 1) {
      const changed = Buffer.from(content);
      changed[at] = (changed[at] ?? 0) ^ 1;
      assert.equal(openOrder(changed, 2, challenge, KEY), null, `byte ${at}`);
    }
    for (let length = 0; length < content.length; length += 1) {
      assert.equal(openOrder(content.subarray(0, length), 2, challenge, KEY), null);
    }
  });

  it('has responses that are bound to the command and their sequence number', () => {
    const word = { type: 'outcome', outcome: outcome('done', 'Board 3 is off.') } as const;
    const answer = sealWord(word, 4, mac, KEY).subarray(PREFIX);
    assert.deepEqual(openWord(answer, 4, mac, KEY), word);
    assert.equal(openWord(answer, 5, mac, KEY), null);
    const again = sealOrder(OFF, [1, 2], challenge, KEY);
    assert.equal(openWord(answer, 4, again.mac, KEY), null);
    assert.equal(openOrder(answer, 2, challenge, KEY), null);
  });
});

describe('the command port', () => {
  const cleanups: (() => Promise<unknown>)[] = [];
  const log = new RecordingLog();
  let done: Order[] = [];

  afterEach(async () => {
    for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
    done = [];
  });

  async function start(): Promise<number> {
    const [port = 0] = await claimPorts(1);
    const orders = new OrderPort({
      sid: 2,
      key: KEY,
      listenHost: '127.0.0.1',
      listenPort: port,
      timers: systemClock,
      log,
      carryOut: async (order, say) => {
        done.push(order);
        say('In progress.');
        return outcome('done', 'It is done.');
      },
    });
    await orders.start();
    cleanups.push(() => orders.stop());
    return port;
  }

  function hostAt(port: number): OtherHosts {
    const places = new Map([[2, { host: '127.0.0.1', port }]]);
    return new OtherHosts({ sid: 1, key: KEY, places, timers: systemClock });
  }

  /** A proxy that records the traffic in both directions. */
  async function recorder(to: number): Promise<{ port: number; sent: Buffer[]; said: Buffer[] }> {
    const [sent, said]: [Buffer[], Buffer[]] = [[], []];
    const proxy = net.createServer((socket) => {
      const onward = net.connect(to, '127.0.0.1');
      socket.on('data', (chunk) => {
        sent.push(chunk);
        onward.write(chunk);
      });
      onward.on('data', (chunk) => {
        said.push(chunk);
        socket.write(chunk);
      });
      for (const each of [socket, onward]) each.on('error', () => undefined);
      onward.on('close', () => socket.destroy());
    });
    await new Promise<void>((ready) => proxy.listen(0, '127.0.0.1', ready));
    cleanups.push(() => new Promise((closed) => proxy.close(closed)));
    const address = proxy.address();
    const port = typeof address === 'object' && address !== null ? address.port : 0;
    return { port, sent, said };
  }

  it('executes a command once, even if it is replayed', async () => {
    const port = await start();
    const { port: through, sent, said } = await recorder(port);
    const steps: string[] = [];
    const result = await hostAt(through).ask(2, OFF, (text) => steps.push(text));
    assert.deepEqual([result.text, steps, done], ['It is done.', ['In progress.'], [OFF]]);

    const thief = await RawSocket.connect(port);
    thief.write(Buffer.concat(sent));
    await thief.closed();
    assert.deepEqual(done, [OFF]);

    // A replayed response is rejected too.
    const false2 = await RawServer.listen();
    cleanups.push(() => false2.close());
    const asked = hostAt(false2.port).ask(2, OFF);
    await eventually('the connection', () => false2.accepted.length === 1);
    false2.accepted[0]?.write(Buffer.concat(said));
    await assert.rejects(asked, HostSilentError);
  });

  it('closes unauthenticated connections after two seconds, and keeps serving others', async () => {
    const port = await start();
    const strangers = await Promise.all(Array.from({ length: 40 }, () => RawSocket.connect(port)));
    const { text } = await hostAt(port).ask(2, OFF);
    assert.equal(text, 'It is done.');
    const [first] = strangers;
    const loud = await RawSocket.connect(port);
    loud.write(Buffer.alloc(5000, 0xff));
    await loud.closed();
    for (const stranger of strangers) await stranger.closed();
    assert.ok((first?.received.length ?? 0) <= CHALLENGE_BYTES);
    assert.equal(done.length, 1);
  });
});
