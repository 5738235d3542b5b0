/** Real ports on loopback, with name resolution controlled by the test. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import net from 'node:net';
import os from 'node:os';
import { type TestContext, test } from 'node:test';
import { setSystemLookup } from '../../../../node/common/names/system-lookup.ts';
import { findListenAddress } from '../../../../node/server/net/listen-address.ts';
import { Listener, type ListenerOptions } from '../../../../node/server/net/listener.ts';
import {
  dial,
  type NameResolver,
  RESOLVE_INTERVAL_MS,
  systemResolver,
} from '../../../../node/server/net/names.ts';
import { bindUdp, systemNetwork } from '../../../../node/server/net/system-network.ts';
import { claimPorts } from '../../../helpers/net/ports.ts';
import { RawServer, RawSocket } from '../../../helpers/net/raw-sockets.ts';
import { ManualTimers } from '../../../helpers/sim/manual-clock.ts';
import { eventually } from '../../../helpers/system/processes.ts';
import { RecordingLog } from '../../../helpers/system/recording-log.ts';

const HOST = 'pi.localhost';
const ipv6SkipReason = (await systemResolver.isOwn('::1')) ? false : 'needs ::1';

/** Returns a fake resolver. Addresses that end in 9 belong to another machine. */
function createResolver(table: Record<string, string[]>): NameResolver {
  return {
    lookUp: async (host) =>
      net.isIP(host) ? [host] : (table[host] ?? Promise.reject(new Error())),
    isOwn: async (address) => !address.endsWith('9'),
  };
}

function setUp(t: TestContext, overrides: Partial<ListenerOptions> = {}) {
  const table: Record<string, string[]> = {};
  const [timers, log, failures] = [new ManualTimers(), new RecordingLog(), [] as Error[]];
  const server = net.createServer((socket) => socket.pipe(socket));
  const listener = new Listener(server, {
    ...{
      host: HOST,
      port: 0,
      purpose: 'test',
      setting: 'key',
      log,
      timers,
      names: createResolver(table),
    },
    onFailed: (error) => failures.push(error),
    ...overrides,
  });
  t.after(() => void listener.close());
  const nextAttempt = async (): Promise<void> => {
    timers.advance(RESOLVE_INTERVAL_MS);
    await eventually('the attempt to finish', () => timers.pendingCount + failures.length > 0);
  };
  const address = (): unknown => Object(server.address()).address;
  return { table, timers, log, failures, server, listener, nextAttempt, address };
}

test('waits for a name and then for its address, with one warning', async (t) => {
  const { table, log, listener, nextAttempt, address } = setUp(t);
  await listener.start();
  assert.match(listener.pendingReason ?? '', /is not known/);
  table[HOST] = ['127.0.0.9'];
  for (let count = 0; count < 5; count += 1) await nextAttempt();
  assert.match(listener.pendingReason ?? '', /\(127\.0\.0\.9\) is not an address of this machine/);
  table[HOST] = ['127.0.0.9', '127.0.0.1'];
  await nextAttempt();
  assert.deepEqual([address(), listener.pendingReason, log.count(/^warn/)], ['127.0.0.1', null, 1]);
});

test('a port rebinds when its name resolves elsewhere, keeps its connections, and survives DNS errors', async (t) => {
  const { table, listener, nextAttempt, address } = setUp(t);
  table[HOST] = ['127.0.0.1'];
  await listener.start();
  const client = await RawSocket.connect(listener.port);
  t.after(() => client.socket.destroy());
  client.write('a');
  await eventually('the first echo', () => client.received.length === 1);
  delete table[HOST];
  await nextAttempt();
  assert.deepEqual([address(), listener.pendingReason], ['127.0.0.1', null]);
  table[HOST] = ['127.0.0.2'];
  await nextAttempt();
  assert.equal(address(), '127.0.0.2');
  client.write('b');
  await eventually('the second echo', () => client.received.length === 2);
});

test('an unresponsive name server does not block startup, and a closed port stays closed', async (t) => {
  let resolveLookup = (_: string[]): void => undefined;
  const slowLookup = new Promise<string[]>((resolve) => {
    resolveLookup = resolve;
  });
  const { timers, listener, server } = setUp(t, {
    names: { ...createResolver({}), lookUp: () => slowLookup },
  });
  const startup = listener.start();
  timers.advance(2000);
  await startup;
  assert.match(listener.pendingReason ?? '', /name server has not responded/);
  await listener.close();
  resolveLookup(['127.0.0.1']);
  await new Promise(setImmediate);
  assert.deepEqual([server.listening, timers.pendingCount], [false, 0]);
});

test('a port in use is retried only as often as configured', async (t) => {
  const portOwner = await RawServer.listen();
  t.after(() => portOwner.close());
  const at = { host: '127.0.0.1', port: portOwner.port };
  await assert.rejects(setUp(t, at).listener.start(), /is in use: .* change key/);
  const [limited, unlimited] = [
    setUp(t, { ...at, attemptsMax: 2 }),
    setUp(t, { ...at, attemptsMax: 0 }),
  ];
  for (const { listener, nextAttempt } of [limited, unlimited])
    await listener.start().then(nextAttempt);
  assert.match(String(limited.failures), /giving up after attempt 2: port \d+ is in use/);
  assert.equal(unlimited.server.listenerCount('listening'), 0);
  await portOwner.close();
  unlimited.timers.advance(1000);
  await eventually('the port to open', () => unlimited.listener.isOpen);
});

test("the listen address depends on the host name and on the other servers' hosts", async () => {
  const names = createResolver({
    debian: ['127.0.1.1'],
    localhost: ['127.0.0.1'],
    far: ['10.0.0.9'],
    half: ['10.0.0.9', 'fd00::1'],
    many: ['10.0.0.1', '10.0.0.2', 'fd00::1'],
  });
  for (const [host, others, current, expected] of [
    ['debian', ['localhost', 'far'], null, ''],
    ['debian', ['unknown'], null, ''],
    ['debian', ['debian', 'localhost'], null, '127.0.1.1'],
    ['debian', [], null, '127.0.1.1'],
    ['localhost', ['far'], null, '127.0.0.1'],
    ['127.0.1.1', ['far'], null, '127.0.1.1'],
    ['half', [], null, 'fd00::1'],
    ['many', [], 'fd00::1', '10.0.0.1'],
    ['many', [], '10.0.0.2', '10.0.0.2'],
  ] as const) {
    const result = await findListenAddress(host, others, names, current);
    assert.equal(
      result.isAvailable && result.address,
      expected,
      `${host} with the peers ${others}`,
    );
  }
});

test("datagrams are sent to a name's new address, even in the other address family", {
  skip: ipv6SkipReason,
}, async (t) => {
  const [port = 0] = await claimPorts(1);
  const [table, timers, to] = [
    { pi: ['::1', '127.0.0.1'] },
    new ManualTimers(),
    { host: 'pi', port },
  ];
  const received = new Set<string>();
  const sender = await bindUdp(
    { host: '127.0.0.1', port: 0 },
    [to],
    () => {},
    createResolver(table),
    timers,
  );
  t.after(() => sender.close());
  for (const host of ['127.0.0.1', '::1', '127.0.0.2']) {
    const receiver = await bindUdp({ host, port }, [], () => received.add(host));
    t.after(() => receiver.close());
    if (!table.pi.includes(host)) table.pi = [host];
    await eventually(`a datagram at ${host}`, () => {
      timers.advance(RESOLVE_INTERVAL_MS);
      sender.send(Buffer.from('x'), to);
      return received.has(host);
    });
  }
});

for (const user of ['listener', 'UDP port']) {
  test(`a ${user} resolves rarely, until a link, an address or a lookup fails`, async (t) => {
    const eth0 = [{ address: '192.0.2.1' }];
    t.mock.method(os, 'networkInterfaces', () => ({ eth0 }));
    const table: Record<string, string[]> = { [HOST]: ['127.0.0.1'] };
    const names = createResolver(table);
    const { mock } = t.mock.method(names, 'lookUp');
    const { listener, timers } = setUp(t, { names });
    const any = { host: '127.0.0.1', port: 0 };
    if (user === 'listener') await listener.start();
    else {
      const port = await bindUdp(any, [{ host: HOST, port: 1 }], () => {}, names, timers);
      t.after(() => port.close());
    }
    const lookupsWithin = async (seconds: number): Promise<number> => {
      mock.resetCalls();
      for (let i = 0; i < seconds; i += 1) {
        await new Promise(setImmediate);
        timers.advance(1000);
      }
      return mock.callCount();
    };
    assert.equal(await lookupsWithin(100), 6);
    assert.equal(await lookupsWithin(600), 2);

    const peerPort = setUp(t, { ...any, isPeerPort: true, peerHosts: () => [] });
    await peerPort.listener.start();
    const other = await RawServer.listen();
    t.after(() => other.close());
    const outgoing = systemNetwork.connect({ ...any, port: other.port });
    assert.deepEqual([await lookupsWithin(1), await lookupsWithin(100)], [1, 6]);
    outgoing.destroy();
    const incoming = net.connect(peerPort.listener.port, any.host);
    await once(peerPort.server, 'connection');
    incoming.end();
    assert.deepEqual([await lookupsWithin(1), await lookupsWithin(100)], [1, 6]);

    eth0[0] = { address: '192.0.2.2' };
    assert.equal(await lookupsWithin(10), 1);
    delete table[HOST];
    assert.equal(await lookupsWithin(200), 20);
  });
}

test('a dial tries IPv4 first, and uses cached addresses while DNS fails', async (t) => {
  const answers = [
    async () => ['::1', '127.0.0.1'],
    () => Promise.reject(new Error()),
    () => new Promise<string[]>(() => {}),
  ];
  setSystemLookup(() => answers.shift()?.() ?? assert.fail('one lookup too many'));
  const server = await RawServer.listen();
  t.after(() => server.close());
  const [closed = 0] = await claimPorts(1);
  const [error] = await once(dial({ host: HOST, port: closed }), 'error');
  assert.match(error.message, /ECONNREFUSED 127\.0\.0\.1:\d+, .* ::1/);
  while (answers.length > 0) {
    const socket = dial({ host: HOST, port: server.port });
    await once(socket, 'connect');
    socket.destroy();
  }
});
