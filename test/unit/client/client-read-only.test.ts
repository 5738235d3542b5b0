/** A client on a read-only server, and its switch to a read-write one. */
import assert from 'node:assert/strict';
import { afterEach, beforeEach, test as nodeTest } from 'node:test';
import { ZooKeeperError } from '../../../node/client/client-error.ts';
import { type HostPort, parseConnectString } from '../../../node/client/connect-string.ts';
import { isReadWrite, ReadWriteSearch } from '../../../node/client/read-write-search.ts';
import { ZooKeeperClient } from '../../../node/client/zookeeper-client.ts';
import type { ClientState } from '../../../node/client/zookeeper-session.ts';
import { ErrorCode } from '../../../node/core/request/error-code.ts';
import { OpCode } from '../../../node/core/request/op-code.ts';
import { NO_SESSION, SessionId } from '../../../node/core/session-id.ts';
import { freePorts } from '../../helpers/apache/apache.ts';
import { FakeZooKeeper } from '../../helpers/clients/fake-zookeeper.ts';
import { ManualTimers } from '../../helpers/net/ports.ts';
import { until } from '../../helpers/system/processes.ts';

/** Adds a timeout, so that a promise that never settles cannot hang the run. */
function test(name: string, body: () => Promise<void>): void {
  nodeTest(name, { timeout: 30_000 }, body);
}

const FAKE = new SessionId(0x01000000, 1);
const REAL = new SessionId(0x02000000, 2);

let near: FakeZooKeeper;
let far: FakeZooKeeper;
let client: ZooKeeperClient;

beforeEach(async () => {
  near = await FakeZooKeeper.start();
  far = await FakeZooKeeper.start();
  client = new ZooKeeperClient({
    connectString: `${near.address},${far.address}`,
    sessionTimeoutMs: 10_000,
    canBeReadOnly: true,
    shuffle: (hosts) => hosts,
  });
});
afterEach(async () => {
  const closed = client.close();
  await Promise.all([near.stop(), far.stop()]);
  await closed;
});

function reaches(state: ClientState): Promise<unknown> {
  return until(`the client to be ${state}`, 10_000, () => client.state === state);
}

test('a read-only session id is replaced by a real one on a read-write server', async () => {
  near.isro = 'ro';
  far.isro = 'ro';
  const connecting = client.connect();
  const first = await near.connection();
  assert.equal((await first.greeting()).readOnly, true);
  first.accept(10_000, FAKE, true);
  await connecting;
  assert.equal(client.state, 'CONNECTEDREADONLY');
  const refused = client.setData('/a', 'x');
  first.reply((await first.next()).xid, ErrorCode.notReadOnly);
  await assert.rejects(refused, (error) => {
    return error instanceof ZooKeeperError && error.name === 'NotReadOnly';
  });
  const watching = client.exists('/a', true);
  first.reply((await first.next()).xid, ErrorCode.noNode, 5);
  await watching;

  far.isro = 'rw';
  const second = await far.connection();
  await first.closed();
  const hello = await second.greeting();
  assert.ok(hello.session.equals(NO_SESSION), 'the read-only id is not reused');
  assert.deepEqual(hello.password, Buffer.alloc(16));
  assert.equal(hello.lastZxidSeen, 5);
  second.accept(10_000, REAL);
  assert.equal((await second.next()).request.type, OpCode.setWatches);
  await reaches('CONNECTED');
  assert.equal(client.sessionId, REAL.toBigInt());
});

test('a real session keeps its id across a read-only server', async () => {
  const connecting = client.connect();
  const first = await near.connection();
  await first.greeting();
  first.accept(10_000, REAL);
  await connecting;
  far.isro = 'ro';
  near.isro = 'rw';
  first.drop();
  const second = await far.connection();
  assert.ok((await second.greeting()).session.equals(REAL));
  second.accept(10_000, REAL, true);
  const third = await near.connection();
  assert.ok((await third.greeting()).session.equals(REAL));
  third.accept(10_000, REAL);
  await reaches('CONNECTED');
});

test('closing a read-only session stops the search', async () => {
  near.isro = 'ro';
  far.isro = 'ro';
  const connecting = client.connect();
  const first = await near.connection();
  await first.greeting();
  first.accept(10_000, FAKE, true);
  await connecting;
  const closed = client.close();
  first.reply((await first.next()).xid);
  await closed;
  assert.equal(client.state, 'CLOSED');
});

const HOSTS = parseConnectString('a:1,b:2').hosts;

function searching(answers: readonly boolean[]) {
  const timers = new ManualTimers();
  const probed: string[] = [];
  const found: HostPort[] = [];
  const left = [...answers];
  const search = new ReadWriteSearch({
    hosts: HOSTS,
    onFound: (host) => found.push(host),
    after: (delayMs, action) => timers.after(delayMs, action),
    probe: async ({ host }) => {
      probed.push(host);
      return left.shift() ?? false;
    },
  });
  /** Advances the clock and lets the response be handled. */
  const pass = async (ms: number): Promise<void> => {
    timers.advance(ms);
    await new Promise((next) => setImmediate(next));
  };
  return { search, timers, probed, found, pass };
}

test('the search probes the servers in turn, with exponential backoff', async () => {
  const { search, timers, probed, found, pass } = searching([]);
  search.start();
  let pauseMs = 100;
  for (let i = 1; i <= 12; i += 1) {
    await pass(pauseMs - 1);
    assert.equal(probed.length, i - 1, `no probe before ${pauseMs} ms`);
    await pass(1);
    assert.equal(probed.length, i);
    pauseMs = Math.min(pauseMs * 2, 60_000);
  }
  assert.deepEqual(probed.slice(0, 4), ['a', 'b', 'a', 'b']);
  assert.deepEqual(found, []);
  search.stop();
  assert.equal(timers.pendingCount, 0);
});

test('the search stops at the first read-write server and can be restarted', async () => {
  const { search, timers, probed, found, pass } = searching([false, true, true]);
  search.start();
  await pass(100);
  await pass(200);
  assert.deepEqual(found, [HOSTS[1]]);
  assert.equal(timers.pendingCount, 0);
  search.start();
  await pass(100);
  assert.deepEqual(probed, ['a', 'b', 'a']);
  assert.deepEqual(found, [HOSTS[1], HOSTS[0]]);
});

test('a response that arrives after the search was stopped is ignored', async () => {
  const { search, timers, found } = searching([true]);
  search.start();
  timers.advance(100);
  search.stop();
  await new Promise((next) => setImmediate(next));
  assert.deepEqual(found, []);
});

test('only the response rw indicates a read-write server', async () => {
  const [host] = parseConnectString(near.address).hosts;
  assert.ok(host !== undefined);
  for (const [answer, expected] of [
    ['rw', true],
    ['rw\n', true],
    ['ro', false],
    ['null', false],
    ['isro is not executed because it is not in the whitelist.\n', false],
    ['rw'.repeat(1000), false],
  ] as const) {
    near.isro = answer;
    assert.equal(await isReadWrite(host), expected, answer.slice(0, 40));
  }
  const [port] = await freePorts(1);
  assert.equal(await isReadWrite({ host: '127.0.0.1', port: port ?? 1 }), false);
});
