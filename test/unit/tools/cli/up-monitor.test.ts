/** How `picket up` reports on a manually started server, based on its `srvr` responses. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import net from 'node:net';
import { test } from 'node:test';
import { EnsembleMonitor } from '../../../../node/tools/cli/up/monitor.ts';
import type { UpPlan } from '../../../../node/tools/cli/up/plan.ts';
import type { ServerChild } from '../../../../node/tools/cli/up/server-child.ts';

test('distinguishes a server without a quorum from an unresponsive one', async (t) => {
  let response = 'This ZooKeeper instance is not currently serving requests\n';
  const server = net.createServer((socket) => socket.resume().end(response)).listen(0, '127.0.0.1');
  t.after(() => server.close());
  await once(server, 'listening');
  const peer = { sid: 1, clientPort: (server.address() as net.AddressInfo).port };
  const child = {
    server: peer,
    isRunning: false,
    ended: new Promise(() => undefined),
  } as ServerChild;
  const lines: string[] = [];
  const abortController = new AbortController();
  await new EnsembleMonitor({ peers: [peer] } as unknown as UpPlan, [child], 1, (line) => {
    response = '';
    if (lines.push(line) === 2) abortController.abort();
  }).run(abortController.signal);
  assert.deepEqual(lines, [
    'no leader; 1 of 1 servers respond',
    'server 1 (started manually) no longer responds',
  ]);
});

test('the last answer of a killed server is not taken for its return', async (t) => {
  let end: (status: object) => void = () => undefined;
  const ended = new Promise((resolve) => {
    end = resolve;
  });
  let response = 'Zookeeper version: 3.9\nMode: leader\n';
  const server = net.createServer((socket) => {
    socket.resume().end(response);
    response = '';
    end({ code: null, signal: 'SIGKILL' });
  });
  t.after(() => server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port: clientPort } = server.address() as net.AddressInfo;
  const peer = { sid: 1, clientPort, configFile: 'zoo.cfg' };
  const child = { server: peer, isRunning: true, ended } as unknown as ServerChild;
  const lines: string[] = [];
  const abortController = new AbortController();
  await new EnsembleMonitor({ peers: [peer] } as unknown as UpPlan, [child], 1, (line) => {
    if (lines.push(line) === 2) abortController.abort();
  }).run(abortController.signal);
  assert.equal(lines[1], 'no leader; 0 of 1 servers respond');
});
