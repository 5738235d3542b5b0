/** A client on a read-only server, and its switch to a read-write one. */
import assert from 'node:assert/strict';
import { afterEach, beforeEach, test as nodeTest } from 'node:test';
import { ZooKeeperError } from '../../../../node/client/session/client-error.ts';
import {
  type HostPort,
  parseConnectString,
} from '../../../../node/client/session/connect-string.ts';
import { isReadWrite, ReadWriteSearch } from '../../../../node/client/session/read-write-search.ts';
import { ZooKeeperClient } from '../../../../node/client/session/zookeeper-client.ts';
import type { ClientState } from '../../../../node/client/session/zookeeper-session.ts';
import { ErrorCode } from '../../../../node/core/request/error-code.ts';
import { OpCode } from '../../../../node/core/request/op-code.ts';
import { NO_SESSION, SessionId } from '../../../../node/core/session-id.ts';
import { FakeZooKeeper } from '../../../helpers/clients/fake-zookeeper.ts';
import { claimPorts } from '../../../helpers/net/ports.ts';
import { ManualTimers } from '../../../helpers/sim/manual-clock.ts';
import { until } from '../../../helpers/system/processes.ts';

/** Adds a timeout, so that a promise that never settles cannot hang the run. */
function test(name: string, body: () => Promise<void>): void {
  nodeTest(name, { timeout: 30_000 }, body);
}

const READ_ONLY_SESSION = new SessionId(0x01000000, 1);
const REAL_SESSION = new SessionId(0x02000000, 2);

let firstServer: FakeZooKeeper;
let secondServer: FakeZooKeeper;
let client: ZooKeeperClient;

beforeEach(async () => {
  firstServer = await FakeZooKeeper.start();
  secondServer = await FakeZooKeeper.start();
  client = new ZooKeeperClient({
    connectString: `${firstServer.address},${secondServer.address}`,
    sessionTimeoutMs: 10_000,
    canBeReadOnly: true,
    shuffle: (hosts) => hosts,
  });
});
afterEach(async () => {
  const closed = client.close();
  await Promise.all([firstServer.stop(), secondServer.stop()]);
  await closed;
});

function waitForState(state: ClientState): Promise<unknown> {
  return until(`the client to be ${state}`, 60_000, () => client.state === state);
}

test('a read-only session id is replaced by a real one on a read-write server', async () => {
  firstServer.isro = 'ro';
  secondServer.isro = 'ro';
  const connecting = client.connect();
  const first = await firstServer.connection();
  assert.equal((await first.awaitConnectRequest()).readOnly, true);
  first.accept(10_000, READ_ONLY_SESSION, true);
  await connecting;
  assert.equal(client.state, 'CONNECTEDREADONLY');
  const pendingWrite = client.setData('/a', 'x');
  first.reply((await first.next()).xid, ErrorCode.notReadOnly);
  await assert.rejects(pendingWrite, (error) => {
    return error instanceof ZooKeeperError && error.name === 'NotReadOnly';
  });
  const pendingExists = client.exists('/a', true);
  first.reply((await first.next()).xid, ErrorCode.noNode, 5);
  await pendingExists;

  secondServer.isro = 'rw';
  const second = await secondServer.connection();
  await first.awaitClosed();
  const handshake = await second.awaitConnectRequest();
  assert.ok(handshake.session.equals(NO_SESSION), 'the read-only id is not reused');
  assert.deepEqual(handshake.password, Buffer.alloc(16));
  assert.equal(handshake.lastZxidSeen, 5);
  second.accept(10_000, REAL_SESSION);
  assert.equal((await second.next()).request.type, OpCode.setWatches);
  await waitForState('CONNECTED');
  assert.equal(client.sessionId, REAL_SESSION.toBigInt());
});

test('a session from a read-write server keeps its id on a read-only server', async () => {
  const connecting = client.connect();
  const first = await firstServer.connection();
  await first.awaitConnectRequest();
  first.accept(10_000, REAL_SESSION);
  await connecting;
  secondServer.isro = 'ro';
  firstServer.isro = 'rw';
  first.drop();
  const second = await secondServer.connection();
  assert.ok((await second.awaitConnectRequest()).session.equals(REAL_SESSION));
  second.accept(10_000, REAL_SESSION, true);
  const third = await firstServer.connection();
  assert.ok((await third.awaitConnectRequest()).session.equals(REAL_SESSION));
  third.accept(10_000, REAL_SESSION);
  await waitForState('CONNECTED');
});

test('closing a read-only session stops the search for a read-write server', async () => {
  firstServer.isro = 'ro';
  secondServer.isro = 'ro';
  const connecting = client.connect();
  const first = await firstServer.connection();
  await first.awaitConnectRequest();
  first.accept(10_000, READ_ONLY_SESSION, true);
  await connecting;
  const closed = client.close();
  first.reply((await first.next()).xid);
  await closed;
  assert.equal(client.state, 'CLOSED');
});

const HOSTS = parseConnectString('a:1,b:2').hosts;

function createSearch(responses: readonly boolean[]) {
  const timers = new ManualTimers();
  const probed: string[] = [];
  const found: HostPort[] = [];
  const remaining = [...responses];
  const search = new ReadWriteSearch({
    hosts: HOSTS,
    onFound: (host) => found.push(host),
    after: (delayMs, action) => timers.after(delayMs, action),
    probe: async ({ host }) => {
      probed.push(host);
      return remaining.shift() ?? false;
    },
  });
  /** Advances the clock and lets the response be handled. */
  const advance = async (ms: number): Promise<void> => {
    timers.advance(ms);
    await new Promise((next) => setImmediate(next));
  };
  return { search, timers, probed, found, pass: advance };
}

test('the search probes the servers in turn, with exponential backoff', async () => {
  const { search, timers, probed, found, pass: advance } = createSearch([]);
  search.start();
  let backoffMs = 100;
  for (let i = 1; i <= 12; i += 1) {
    await advance(backoffMs - 1);
    assert.equal(probed.length, i - 1, `no probe before ${backoffMs} ms`);
    await advance(1);
    assert.equal(probed.length, i);
    backoffMs = Math.min(backoffMs * 2, 60_000);
  }
  assert.deepEqual(probed.slice(0, 4), ['a', 'b', 'a', 'b']);
  assert.deepEqual(found, []);
  search.stop();
  assert.equal(timers.pendingCount, 0);
});

test('the search stops at the first read-write server and can be restarted', async () => {
  const { search, timers, probed, found, pass: advance } = createSearch([false, true, true]);
  search.start();
  await advance(100);
  await advance(200);
  assert.deepEqual(found, [HOSTS[1]]);
  assert.equal(timers.pendingCount, 0);
  search.start();
  await advance(100);
  assert.deepEqual(probed, ['a', 'b', 'a']);
  assert.deepEqual(found, [HOSTS[1], HOSTS[0]]);
});

test('a response that arrives after the search was stopped is ignored', async () => {
  const { search, timers, found } = createSearch([true]);
  search.start();
  timers.advance(100);
  search.stop();
  await new Promise((next) => setImmediate(next));
  assert.deepEqual(found, []);
});

test('only the isro response "rw" indicates a read-write server', async () => {
  const [host] = parseConnectString(firstServer.address).hosts;
  assert.ok(host !== undefined);
  for (const [response, expected] of [
    ['rw', true],
    ['rw\n', true],
    ['ro', false],
    ['null', false],
    ['isro is not executed because it is not in the whitelist.\n', false],
    ['rw'.repeat(1000), false],
  ] as const) {
    firstServer.isro = response;
    assert.equal(await isReadWrite(host), expected, response.slice(0, 40));
  }
  const [port] = await claimPorts(1);
  assert.equal(await isReadWrite({ host: '127.0.0.1', port: port ?? 1 }), false);
});
