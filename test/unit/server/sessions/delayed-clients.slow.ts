/** Clients whose requests wait: for memory for their replies, or for the disks. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RENEWAL } from '../../../../node/client/session/zookeeper-session.ts';
import { Xid } from '../../../../node/common/jute/xids.ts';
import { OpCode } from '../../../../node/core/request/op-code.ts';
import { NO_SESSION } from '../../../../node/core/session-id.ts';
import {
  ClientServiceHarness,
  OPEN,
  type TestClient,
  TIMEOUT_MS,
} from '../../../helpers/clients/client-bench.ts';

const GET = { type: OpCode.getData, path: '/a', watch: false } as const;
const SET = { type: OpCode.setData, path: '/a', data: null, version: -1 } as const;
const PING = { type: OpCode.ping } as const;

const xidsOf = (client: TestClient) => client.replies().map((it) => Number.parseInt(it, 10));

/** Clients on slow links, and a value of which the port's backlog can hold four. */
function herdOf(count: number) {
  const bench = new ClientServiceHarness();
  bench.apply(NO_SESSION, 0, { ...SET, data: Buffer.alloc(1_000_000), version: 1 });
  const herd = Array.from({ length: count }, () => bench.client(true));
  for (const { socket } of herd) socket.isSlow = true;
  /** Each reader accepts one write a second. Returns the readers' indexes, in order of replies. */
  const read = (readers: readonly TestClient[], seconds: number): number[] => {
    const served: number[] = [];
    const contactMs = readers.map(() => bench.clock.nowMs());
    for (let second = 0; second < seconds; second += 1) {
      bench.clock.time.runFor(1000);
      const nowMs = bench.clock.nowMs();
      for (const [i, client] of readers.entries()) {
        assert.ok(client.isOpen && !bench.backlog.isFull);
        if (second % 4 === 3) client.send(Xid.ping, PING);
        client.connection.flush();
        if (client.socket.writableLength > 0) contactMs[i] = nowMs;
        client.socket.acceptWrite();
        for (const xid of xidsOf(client)) if (xid > 0) served.push(i);
        const touchedAtMs = bench.touchedAtMs.get(`${client.session}`) ?? 0;
        assert.ok(nowMs - Math.min(touchedAtMs, contactMs[i] ?? 0) < (TIMEOUT_MS * 2) / 3);
      }
    }
    return served;
  };
  return { bench, herd, read };
}

test('large replies take turns within the memory limit, and no session times out', () => {
  const { bench, herd, read } = herdOf(10);
  for (const client of herd) for (const xid of [1, 2]) client.send(xid, GET);
  const other = bench.client();
  other.send(1, { ...GET, path: '/' });
  assert.deepEqual(xidsOf(other), [1], 'a small read does not wait');
  const served = read(herd, 150);
  assert.deepEqual(served.slice(0, 10), [...herd.keys()]);
  assert.equal(served.length, 20);
});

test('time-sliced listings take turns too', () => {
  const { bench, herd, read } = herdOf(10);
  const child = { type: OpCode.create, data: null, acl: OPEN, ephemeral: false } as const;
  for (let i = 1; i <= 17_000; i += 1)
    bench.apply(NO_SESSION, 0, { ...child, path: `/a/${'n'.repeat(40)}${i}`, parentCversion: i });
  for (const client of herd) client.send(1, { ...GET, type: OpCode.getChildren });
  assert.equal(read(herd, 100).length, 10);
});

test('clients that do not drain are closed once another one waits, and are not kept alive', () => {
  const { bench, herd, read } = herdOf(3);
  const stuck = herd.splice(0, 2);
  for (const client of stuck) client.send(1, GET);
  bench.touchedAtMs.clear();
  bench.clock.time.runFor(60_000);
  assert.ok(stuck.every(({ isOpen }) => isOpen) && bench.touchedAtMs.size === 0);
  herd[0]?.send(1, GET);
  assert.deepEqual(read(herd, 30), [0]);
  assert.ok(stuck.every(({ isOpen }) => !isOpen));
});

test('a write is not forwarded before an earlier read has had its turn', () => {
  const { bench, herd, read } = herdOf(10);
  for (const client of herd) client.send(1, GET);
  herd[9]?.send(2, SET);
  assert.deepEqual(bench.forwarded, []);
  assert.equal(read(herd, 80).length, 10);
  assert.deepEqual(bench.forwarded, [`2:${OpCode.setData}`]);
});

test('a read that waits is served before a write that an election has held back', () => {
  const { bench, herd } = herdOf(2);
  const client = bench.client();
  for (const stuck of herd) stuck.send(1, GET);
  bench.loseLeader();
  client.send(1, GET);
  client.send(2, SET);
  bench.connectLeader();
  bench.commitSetData(client, 2, 2);
  assert.deepEqual(xidsOf(client), [1, 2]);
});

test('a connection that ends stays open for as long as it drains', () => {
  const { bench, herd } = herdOf(1);
  const [client] = herd;
  assert.ok(client);
  client.send(1, GET);
  client.connection.end();
  while (client.connection.outboundBytes > 0) {
    bench.clock.time.runFor(4000);
    assert.ok(client.isOpen);
    client.socket.acceptWrite();
  }
  bench.clock.time.runFor(4000);
  assert.deepEqual([xidsOf(client), client.isOpen], [[1], false]);
});

test('a ping behind a stalled write is answered early, and only once', () => {
  const bench = new ClientServiceHarness();
  const client = bench.client();
  client.send(7, GET);
  assert.deepEqual(client.replies(), ['7@2']);
  client.send(1, SET);
  bench.apply(NO_SESSION, 0, { ...SET, version: 1 });
  bench.clock.time.runFor(TIMEOUT_MS / 3);
  for (let i = 0; i < 20; i += 1) {
    client.send(Xid.ping, PING);
    bench.clock.time.runFor(TIMEOUT_MS / 5);
    assert.deepEqual(client.replies(), ['-2@2'], 'it repeats the last zxid');
  }
  bench.commitSetData(client, 1, 1);
  bench.clock.time.runFor(TIMEOUT_MS);
  assert.deepEqual(xidsOf(client), [1]);
});

test('a stock client gets no ping reply that it has not asked for, and keeps its session', () => {
  for (const limit of [1000, 2]) {
    const bench = new ClientServiceHarness([`globalOutstandingLimit=${limit}`]);
    const client = bench.client();
    for (let xid = 1; xid <= 8; xid += 1) {
      client.send(xid, SET);
      bench.touchedAtMs.clear();
      bench.clock.time.runFor(TIMEOUT_MS / 2);
      assert.deepEqual([xidsOf(client), bench.touchedAtMs.size], [[], 1]);
    }
  }
});

test('a ping is answered once while the request before it cannot start', () => {
  const bench = new ClientServiceHarness(['request_throttle_max_requests=1']);
  bench.client().send(1, SET);
  const client = bench.client();
  client.send(1, SET);
  bench.clock.time.runFor(TIMEOUT_MS / 4);
  for (let i = 0; i < 3; i += 1) {
    client.send(Xid.ping, PING);
    bench.clock.time.runFor(TIMEOUT_MS / 4);
    assert.deepEqual(xidsOf(client), [Xid.ping]);
  }
});

test('a ping that came with a request keeps its place, as its client may pair by order', () => {
  for (const lines of [[], ['request_throttle_max_requests=1']]) {
    const bench = new ClientServiceHarness(lines);
    const [other, client] = [bench.client(), bench.client()];
    for (const it of [other, client]) it.send(1, SET);
    client.send(Xid.ping, PING);
    for (const it of [other, client]) {
      bench.clock.time.runFor(TIMEOUT_MS / 3);
      bench.commitSetData(it, 1, 1);
    }
    bench.clock.time.runFor(0);
    assert.deepEqual(xidsOf(client), [1, Xid.ping]);
  }
});

test('a client that has sent a renewal gets ping replies without pinging', () => {
  const bench = new ClientServiceHarness();
  const client = bench.client();
  client.send(Xid.renewal, RENEWAL);
  client.send(1, SET);
  bench.clock.time.runFor(TIMEOUT_MS / 4);
  assert.deepEqual(xidsOf(client), [Xid.ping]);
});

test('an opted-in client that does not ping is kept alive until its write completes', () => {
  const bench = new ClientServiceHarness();
  const client = bench.client(true);
  client.send(1, SET);
  for (const expected of [
    [Xid.ping, 1],
    [Xid.ping, 1],
    [1, 0],
  ]) {
    if (expected[0] === 1) bench.commitSetData(client, 1, 1);
    bench.touchedAtMs.clear();
    bench.clock.time.runFor(TIMEOUT_MS / 4);
    assert.deepEqual([...xidsOf(client), bench.touchedAtMs.size], expected);
  }
});

test('so is one that writes instead of pinging, also once reading has paused', () => {
  const bench = new ClientServiceHarness(['globalOutstandingLimit=10']);
  const client = bench.client(true);
  for (let xid = 1; xid <= 20; xid += 1) {
    bench.touchedAtMs.clear();
    client.send(xid, SET);
    bench.clock.time.runFor(TIMEOUT_MS / 2);
    assert.deepEqual([xidsOf(client)[0], bench.touchedAtMs.size], [Xid.ping, 1]);
  }
  assert.equal(client.connection.isReading, false);
});

test('a renewal overtakes a stalled write, and is repeated with the next leader', () => {
  const bench = new ClientServiceHarness();
  const client = bench.client();
  client.send(1, SET);
  client.send(Xid.renewal, RENEWAL);
  bench.loseLeader();
  bench.connectLeader();
  assert.deepEqual([bench.forwarded, xidsOf(client)], [[`1:${OpCode.setData}`, 'renew 1'], []]);
  bench.clients.renewed(client.session, 1, true);
  assert.deepEqual(xidsOf(client), [Xid.renewal]);
});

test("the response to an earlier connection's renewal confirms nothing", () => {
  const bench = new ClientServiceHarness();
  const first = bench.client();
  first.send(Xid.renewal, RENEWAL);
  const second = bench.resume(first);
  second.send(Xid.renewal, RENEWAL);
  bench.clients.renewed(second.session, 1, true);
  assert.deepEqual(xidsOf(second), []);
});

test('a renewal becomes a sync if the leader refuses it or does not support it', () => {
  for (const isSupported of [true, false]) {
    const bench = new ClientServiceHarness();
    const client = bench.client();
    bench.leaderRenewsSessions = isSupported;
    client.send(Xid.renewal, RENEWAL);
    if (isSupported) bench.clients.renewed(client.session, 1, false);
    bench.clock.time.runFor(0);
    assert.deepEqual([bench.forwarded.at(-1), xidsOf(client)], [`sync ${Xid.renewal}`, []]);
  }
});
