/** Commands between host agents cannot be forged, redirected or replayed. */
import assert from 'node:assert/strict';
import net from 'node:net';
import { afterEach, describe, it } from 'node:test';
import { AgentPort } from '../../../firmware-host/host/power/agent-port.ts';
import {
  CHALLENGE_BYTES,
  newChallenge,
  signCommand,
  signResponse,
  verifyCommand,
  verifyResponse,
} from '../../../firmware-host/host/power/authentication.ts';
import { outcome, type PowerCommand } from '../../../firmware-host/host/power/protocol.ts';
import {
  AgentUnreachableError,
  RemoteAgents,
} from '../../../firmware-host/host/power/remote-agents.ts';
import { systemClock } from '../../../node/net/system-clock.ts';
import { eventually, RawServer, RawSocket, RecordingLog } from '../../helpers/net/ports.ts';
import { claimPorts } from '../../helpers/system/processes.ts';

const KEY = Buffer.from('a key that only these hosts have');
const OFF: PowerCommand = { deed: 'off', sid: 3, forMs: 60_000, isNow: true, anyway: null };
const PREFIX = 4;

describe('an authenticated command', () => {
  const challenge = newChallenge();
  const { frame, mac } = signCommand(OFF, [1, 2], challenge, KEY);
  const content = frame.subarray(PREFIX);

  it('is accepted by its intended receiver', () => {
    const opened = verifyCommand(content, 2, challenge, KEY);
    const expected: typeof opened = { order: OFF, fromSid: 1, mac };
    assert.deepEqual(opened, expected);
  });

  it('is rejected with another receiver, key or challenge, or if modified', () => {
    assert.equal(verifyCommand(content, 3, challenge, KEY), null);
    assert.equal(verifyCommand(content, 2, challenge, Buffer.from('another key')), null);
    assert.equal(verifyCommand(content, 2, newChallenge(), KEY), null);
    for (let at = 0; at < content.length; at += 1) {
      const changed = Buffer.from(content);
      changed[at] = (changed[at] ?? 0) ^ 1;
      assert.equal(verifyCommand(changed, 2, challenge, KEY), null, `byte ${at}`);
    }
    for (let length = 0; length < content.length; length += 1) {
      assert.equal(verifyCommand(content.subarray(0, length), 2, challenge, KEY), null);
    }
  });

  it('has responses that are bound to the command and their sequence number', () => {
    const message = { type: 'outcome', outcome: outcome('done', 'Board 3 is off.') } as const;
    const answer = signResponse(message, 4, mac, KEY).subarray(PREFIX);
    assert.deepEqual(verifyResponse(answer, 4, mac, KEY), message);
    assert.equal(verifyResponse(answer, 5, mac, KEY), null);
    const again = signCommand(OFF, [1, 2], challenge, KEY);
    assert.equal(verifyResponse(answer, 4, again.mac, KEY), null);
    assert.equal(verifyCommand(answer, 2, challenge, KEY), null);
  });
});

describe('the command port', () => {
  const cleanups: (() => Promise<unknown>)[] = [];
  const log = new RecordingLog();
  let done: PowerCommand[] = [];

  afterEach(async () => {
    for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
    done = [];
  });

  async function start(): Promise<number> {
    const [port = 0] = await claimPorts(1);
    const orders = new AgentPort({
      sid: 2,
      key: KEY,
      listenHost: '127.0.0.1',
      listenPort: port,
      timers: systemClock,
      log,
      execute: async (order, report) => {
        done.push(order);
        report('In progress.');
        return outcome('done', 'It is done.');
      },
    });
    await orders.start();
    cleanups.push(() => orders.stop());
    return port;
  }

  function hostAt(port: number): RemoteAgents {
    const places = new Map([[2, { host: '127.0.0.1', port }]]);
    return new RemoteAgents({ sid: 1, key: KEY, addresses: places, timers: systemClock });
  }

  /** A proxy that records the traffic in both directions. */
  async function recorder(
    to: number,
  ): Promise<{ port: number; sent: Buffer[]; received: Buffer[] }> {
    const [sent, received]: [Buffer[], Buffer[]] = [[], []];
    const proxy = net.createServer((socket) => {
      const onward = net.connect(to, '127.0.0.1');
      socket.on('data', (chunk) => {
        sent.push(chunk);
        onward.write(chunk);
      });
      onward.on('data', (chunk) => {
        received.push(chunk);
        socket.write(chunk);
      });
      for (const each of [socket, onward]) each.on('error', () => undefined);
      onward.on('close', () => socket.destroy());
    });
    await new Promise<void>((ready) => proxy.listen(0, '127.0.0.1', ready));
    cleanups.push(() => new Promise((closed) => proxy.close(closed)));
    const address = proxy.address();
    const port = typeof address === 'object' && address !== null ? address.port : 0;
    return { port, sent, received };
  }

  it('executes a command once, even if it is replayed', async () => {
    const port = await start();
    const { port: through, sent, received } = await recorder(port);
    const steps: string[] = [];
    const result = await hostAt(through).request(2, OFF, (text) => steps.push(text));
    assert.deepEqual([result.text, steps, done], ['It is done.', ['In progress.'], [OFF]]);

    const replayer = await RawSocket.connect(port);
    replayer.write(Buffer.concat(sent));
    await replayer.closed();
    assert.deepEqual(done, [OFF]);

    // A replayed response is rejected too.
    const false2 = await RawServer.listen();
    cleanups.push(() => false2.close());
    const asked = hostAt(false2.port).request(2, OFF);
    await eventually('the connection', () => false2.accepted.length === 1);
    false2.accepted[0]?.write(Buffer.concat(received));
    await assert.rejects(asked, AgentUnreachableError);
  });

  it('closes unauthenticated connections after two seconds, and keeps serving others', async () => {
    const port = await start();
    const idleClients = await Promise.all(
      Array.from({ length: 40 }, () => RawSocket.connect(port)),
    );
    const { text } = await hostAt(port).request(2, OFF);
    assert.equal(text, 'It is done.');
    const [first] = idleClients;
    const loud = await RawSocket.connect(port);
    loud.write(Buffer.alloc(5000, 0xff));
    await loud.closed();
    for (const idleClient of idleClients) await idleClient.closed();
    assert.ok((first?.received.length ?? 0) <= CHALLENGE_BYTES);
    assert.equal(done.length, 1);
  });
});
