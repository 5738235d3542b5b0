/** Commands between host agents cannot be forged, redirected or replayed. */
import assert from 'node:assert/strict';
import { afterEach, describe, it } from 'node:test';
import { AgentPort } from '../../../../firmware-host/host/power/agent-port.ts';
import {
  CHALLENGE_BYTES,
  createChallenge,
  signCommand,
  signResponse,
  verifyCommand,
  verifyResponse,
} from '../../../../firmware-host/host/power/authentication.ts';
import { outcome, type PowerCommand } from '../../../../firmware-host/host/power/protocol.ts';
import {
  AgentUnreachableError,
  RemoteAgents,
} from '../../../../firmware-host/host/power/remote-agents.ts';
import { systemClock } from '../../../../node/common/system/system-clock.ts';
import type { ClusterKey } from '../../../../node/core/boards/key-forms.ts';
import { clusterKey, NEW_KEY, OLD_KEY, ROTATION_PAIRS } from '../../../helpers/net/cluster-keys.ts';
import { claimPorts } from '../../../helpers/net/ports.ts';
import { RawServer, RawSocket } from '../../../helpers/net/raw-sockets.ts';
import { TcpProxy } from '../../../helpers/net/tcp-proxy.ts';
import { eventually } from '../../../helpers/system/processes.ts';
import { RecordingLog } from '../../../helpers/system/recording-log.ts';

const KEY = clusterKey('a key that only these hosts have');
const OFF: PowerCommand = { deed: 'off', sid: 3, forMs: 60_000, isNow: true, anyway: null };
const PREFIX = 4;

describe('an authenticated command', () => {
  const challenge = createChallenge();
  const { frame, mac } = signCommand(OFF, [1, 2], challenge, KEY.first);
  const content = frame.subarray(PREFIX);

  it('is accepted by its intended receiver', () => {
    const verified = verifyCommand(content, 2, challenge, KEY);
    const expected: typeof verified = { command: OFF, fromSid: 1, mac, key: KEY.first };
    assert.deepEqual(verified, expected);
  });

  it('is rejected with another receiver, key or challenge, or if modified', () => {
    assert.equal(verifyCommand(content, 3, challenge, KEY), null);
    assert.equal(verifyCommand(content, 2, challenge, clusterKey('another key')), null);
    assert.equal(verifyCommand(content, 2, createChallenge(), KEY), null);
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
    const response = signResponse(message, 4, mac, KEY.first).subarray(PREFIX);
    assert.deepEqual(verifyResponse(response, 4, mac, KEY.first), message);
    assert.equal(verifyResponse(response, 5, mac, KEY.first), null);
    const resigned = signCommand(OFF, [1, 2], challenge, KEY.first);
    assert.equal(verifyResponse(response, 4, resigned.mac, KEY.first), null);
    assert.equal(verifyCommand(response, 2, challenge, KEY), null);
  });
});

describe('the TCP port for other host agents', () => {
  const cleanups: (() => Promise<unknown>)[] = [];
  const log = new RecordingLog();
  let executed: PowerCommand[] = [];

  afterEach(async () => {
    for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
    executed = [];
  });

  async function start(key: ClusterKey = KEY): Promise<number> {
    const [port = 0] = await claimPorts(1);
    const agentPort = new AgentPort({
      sid: 2,
      key,
      listenHost: '127.0.0.1',
      listenPort: port,
      timers: systemClock,
      log,
      execute: async (command, report) => {
        executed.push(command);
        report('In progress.');
        return outcome('done', 'It is done.');
      },
    });
    await agentPort.start();
    cleanups.push(() => agentPort.stop());
    return port;
  }

  function createClient(port: number, key: ClusterKey = KEY): RemoteAgents {
    const addresses = new Map([[2, { host: '127.0.0.1', port }]]);
    return new RemoteAgents({ sid: 1, key, addresses, timers: systemClock });
  }

  /** A proxy that records the traffic in both directions. */
  async function startRecordingProxy(
    targetPort: number,
  ): Promise<{ port: number; sent: Buffer[]; received: Buffer[] }> {
    const [sent, received]: [Buffer[], Buffer[]] = [[], []];
    const proxy = new TcpProxy();
    await proxy.listen((socket) => {
      const { client, server } = proxy.connect(socket, targetPort).forward();
      client.on('data', (chunk) => sent.push(chunk));
      server.on('data', (chunk) => received.push(chunk));
    });
    cleanups.push(async () => proxy.close());
    return { port: proxy.port, sent, received };
  }

  it('executes a command once, even if it is replayed', async () => {
    const port = await start();
    const { port: proxyPort, sent, received } = await startRecordingProxy(port);
    const steps: string[] = [];
    const result = await createClient(proxyPort).request(2, OFF, (text) => steps.push(text));
    assert.deepEqual([result.text, steps, executed], ['It is done.', ['In progress.'], [OFF]]);

    const replayer = await RawSocket.connect(port);
    replayer.write(Buffer.concat(sent));
    await replayer.awaitClosed();
    assert.deepEqual(executed, [OFF]);

    // A replayed response is rejected too.
    const fakeAgent = await RawServer.listen();
    cleanups.push(() => fakeAgent.close());
    const pendingRequest = createClient(fakeAgent.port).request(2, OFF);
    await eventually('the connection', () => fakeAgent.accepted.length === 1);
    fakeAgent.accepted[0]?.write(Buffer.concat(received));
    await assert.rejects(pendingRequest, AgentUnreachableError);
  });

  it('executes a command once in every step of a key rotation', async () => {
    for (const { from, to, name } of ROTATION_PAIRS) {
      const { text } = await createClient(await start(to), from).request(2, OFF);
      assert.deepEqual([text, executed.splice(0)], ['It is done.', [OFF]], name);
    }
    const stranger = createClient(await start(), clusterKey(NEW_KEY, OLD_KEY));
    await assert.rejects(stranger.request(2, OFF), { isRefused: true });
    assert.deepEqual(executed, []);
  });

  it('closes unauthenticated connections after two seconds, and keeps serving others', async () => {
    const port = await start();
    const idleClients = await Promise.all(
      Array.from({ length: 40 }, () => RawSocket.connect(port)),
    );
    const { text } = await createClient(port).request(2, OFF);
    assert.equal(text, 'It is done.');
    const [first] = idleClients;
    const oversizedClient = await RawSocket.connect(port);
    oversizedClient.write(Buffer.alloc(5000, 0xff));
    await oversizedClient.awaitClosed();
    for (const idleClient of idleClients) await idleClient.awaitClosed();
    assert.ok((first?.received.length ?? 0) <= CHALLENGE_BYTES);
    assert.equal(executed.length, 1);
  });
});
