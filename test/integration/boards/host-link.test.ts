/** Connections between host agents that stall without closing, as after a router reboot. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import net from 'node:net';
import { it, type TestContext } from 'node:test';
import { AgentPort } from '../../../firmware-host/host/power/agent-port.ts';
import { signCommand } from '../../../firmware-host/host/power/authentication.ts';
import {
  createCommand,
  HEARTBEAT_TIMEOUT_MS,
  outcome,
  type PowerCommand,
  type PowerOutcome,
} from '../../../firmware-host/host/power/protocol.ts';
import { RemoteAgents } from '../../../firmware-host/host/power/remote-agents.ts';
import { claimPorts } from '../../helpers/net/ports.ts';
import { TcpProxy } from '../../helpers/net/tcp-proxy.ts';
import { ManualTimers } from '../../helpers/sim/manual-clock.ts';
import { eventually } from '../../helpers/system/processes.ts';
import { RecordingLog } from '../../helpers/system/recording-log.ts';

const key = { first: Buffer.from('the key of these two boards') };
const OFF: PowerCommand = { ...createCommand('off', 3), forMs: 60_000 };
const host = '127.0.0.1';

/** Starts the host agent of board 2. An `off` command runs until `finish` is called. */
async function startAgent(test: TestContext) {
  const [port = 0] = await claimPorts(1);
  const actions: string[] = [];
  let finish = (_: PowerOutcome): void => undefined;
  const finished = new Promise<PowerOutcome>((resolve) => {
    finish = resolve;
  });
  const agentPort = new AgentPort({
    sid: 2,
    key,
    listenHost: host,
    listenPort: port,
    timers: new ManualTimers(),
    log: new RecordingLog(),
    execute: async ({ deed }, report) => {
      actions.push(deed);
      if (deed !== 'off') return outcome('done', '');
      report('Started.');
      return await finished;
    },
  });
  await agentPort.start();
  test.after(() => agentPort.stop());
  return { port, actions, finish };
}

function createSender(port: number, timers = new ManualTimers()): RemoteAgents {
  return new RemoteAgents({ sid: 1, key, addresses: new Map([[2, { host, port }]]), timers });
}

/** Sends an `off`, and makes the router drop its connection while the command runs. */
async function startInterruptedCommand(test: TestContext, port: number, nextPort = port) {
  const proxy = new TcpProxy();
  let agentPort = port;
  await proxy.listen((client) => proxy.connect(client, agentPort).forward());
  test.after(() => proxy.close());
  const timers = new ManualTimers();
  const lines: string[] = [];
  const result = createSender(proxy.port, timers).execute(2, OFF, (text) => lines.push(text));
  await eventually('the first step', () => lines.length === 1);
  for (const link of proxy.links) link.silence();
  agentPort = nextPort;
  timers.advance(HEARTBEAT_TIMEOUT_MS);
  await eventually('the timeout', () => /Reconnecting/.test(lines.join()));
  timers.advance(1000);
  return { result };
}

it('reconnects after a timeout and resumes the command without repeating it', async (test) => {
  const { port, actions, finish } = await startAgent(test);
  const { result } = await startInterruptedCommand(test, port);
  finish(outcome('done', 'Board 3 is off.'));
  assert.equal((await result).text, 'Board 3 is off.');
  assert.deepEqual(actions, ['off']);
});

it('reports the timeout if the agent cannot resume the command', async (test) => {
  const [first, second] = [await startAgent(test), await startAgent(test)];
  const { result } = await startInterruptedCommand(test, first.port, second.port);
  await assert.rejects(result, { mayHaveStarted: true, message: /has stopped responding/ });
  assert.deepEqual(second.actions, ['busy']);
});

it('frees the slots of senders that never close their connections', async (test) => {
  const { port } = await startAgent(test);
  for (let count = 0; count < 9; count += 1) {
    const socket = net.connect({ host, port, allowHalfOpen: true });
    test.after(() => socket.destroy());
    const [challenge] = await once(socket, 'data');
    socket.write(signCommand(createCommand('status'), [1, 2], challenge, key.first).frame);
    await once(socket.resume(), 'end');
  }
  const { end, text } = await createSender(port).request(2, createCommand('status'));
  assert.equal(end, 'done', text);
});
