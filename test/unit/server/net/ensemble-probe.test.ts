/** The exchange of ensemble reports on loopback, with keys that match or differ, and bad input. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import net from 'node:net';
import { type TestContext, test } from 'node:test';
import type { EnsembleReport } from '../../../../node/common/jute/ensemble-report.ts';
import type { ClusterKey } from '../../../../node/core/boards/key-forms.ts';
import { EnsembleProbe } from '../../../../node/server/net/peer/ensemble-probe.ts';
import { systemNetwork } from '../../../../node/server/net/system-network.ts';
import { clusterKey, NEW_KEY, OLD_KEY, ROTATION_PAIRS } from '../../../helpers/net/cluster-keys.ts';
import { ManualTimers } from '../../../helpers/sim/manual-clock.ts';

const ensemble = { id: 'a'.repeat(16), isSettled: true, epoch: 1, previousIds: ['b'.repeat(16)] };

function reportOf(from: number, to: number): EnsembleReport {
  return {
    from,
    to,
    boot: `boot${from}`,
    ensemble,
    isServing: true,
    hasServed: true,
    listsReceiver: false,
  };
}

function probeOf(sid: number, key?: ClusterKey, port = 0) {
  const callers: EnsembleReport[] = [];
  const probe = new EnsembleProbe({
    sid,
    boot: `boot${sid}`,
    peers: new Map([[2, { host: '127.0.0.1', port }]]),
    clusterKey: key,
    timeoutMs: 1000,
    network: systemNetwork,
    timers: new ManualTimers(),
    reportFor: (to) => reportOf(sid, to),
    onCaller: (report) => callers.push(report),
  });
  return { probe, callers };
}

/** Server 1 asks server 2, at whose address `answer` handles the connection. */
async function ask(t: TestContext, key: ClusterKey | undefined, answer: (it: net.Socket) => void) {
  const server = net.createServer((socket) => {
    socket.on('error', () => undefined).once('data', () => answer(socket));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close());
  const { probe } = probeOf(1, key, (server.address() as net.AddressInfo).port);
  return await new Promise((resolve) => probe.ask(2, resolve));
}

test('both sides get a report without a key, and at each step of a rotation', async (t) => {
  for (const { from, to } of [...ROTATION_PAIRS, { from: undefined, to: undefined }]) {
    const { probe, callers } = probeOf(2, to);
    assert.deepEqual(await ask(t, from, (it) => probe.answer(it)), reportOf(2, 1));
    assert.deepEqual(callers, [reportOf(1, 2)]);
  }
});

test('a report with another key or from another server does not count', async (t) => {
  const key = clusterKey(OLD_KEY);
  for (const { probe, callers } of [probeOf(2, clusterKey(NEW_KEY)), probeOf(3, key)]) {
    assert.equal(await ask(t, key, (it) => probe.answer(it)), null);
    assert.deepEqual(callers, []);
  }
});

test('ZooKeeper, an invalid report and an endless line give no report', async (t) => {
  assert.equal(await ask(t, undefined, (it) => it.end('boot2\n')), null);
  for (const text of ['boot2\n\n', 'boot2\noWRmcm9tAg== x\n', 'x'.repeat(5000)])
    assert.equal(await ask(t, undefined, (it) => it.write(text)), null);
});
