/**
 * Invalid input on every port: garbage, false lengths, other protocols, idle connections and false
 * identities. Three lightly loaded servers keep serving and close each such connection.
 */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { after, before, test } from 'node:test';
import { encodeInitialMessage } from '../../../node/common/jute/initial-message.ts';
import { encodeNotification } from '../../../node/common/jute/notification.ts';
import { encodeMessage } from '../../../node/common/jute/quorum-packet.ts';
import { JuteWriter } from '../../../node/common/jute/writer.ts';
import { Prng } from '../../../node/core/prng.ts';
import { PeerState } from '../../../node/core/zab/election/vote.ts';
import { assertEqualTrees, connectClient } from '../../helpers/clients/client-tree.ts';
import { LIGHT_MS, LOAD, Writer } from '../../helpers/clients/writer.ts';
import { framed, RawSocket } from '../../helpers/net/raw-sockets.ts';
import { awaitLeader, logsOf } from '../../helpers/servers/ensemble.ts';
import { PicketEnsemble, STABLE_LEADER } from '../../helpers/servers/picket.ts';
import { until, withTimeout } from '../../helpers/system/processes.ts';

const WAIT_MS = 30_000;
const GROWTH_KIB_MAX = 128 * 1024;
const SIDS = [1, 2, 3];

let ensemble: PicketEnsemble;
let writers: Writer[];
let runs: Promise<unknown>;
let isDone = false;
const idle: { readonly name: string; readonly raw: RawSocket }[] = [];
const rssBefore = new Map<number, number>();

before(async () => {
  const config = [...STABLE_LEADER, 'cnxTimeout=2000'];
  ensemble = await PicketEnsemble.start(3, {
    tickTimeMs: 500,
    initLimit: 20,
    syncLimit: 60,
    config,
  });
  const first = await connectClient(ensemble, SIDS);
  await first.create(LOAD, '');
  await first.close();
  writers = SIDS.map((sid) => new Writer(String(sid), ensemble.connectString));
  await Promise.all(writers.map((writer) => writer.start()));
  runs = Promise.all(writers.map((writer) => writer.run(() => !isDone, LIGHT_MS)));
  runs.catch(() => undefined);
  await until('the writers to warm up', WAIT_MS, () =>
    writers.every((writer) => writer.acknowledged > 100),
  );
  for (const sid of SIDS) rssBefore.set(sid, rssKib(sid));
});

after(async () => {
  isDone = true;
  await Promise.all(writers.map((writer) => writer.client.close()));
  await ensemble.stop();
});

function rssKib(sid: number): number {
  const status = fs.readFileSync(`/proc/${ensemble.pid(sid)}/status`, 'utf8');
  return Number(/^VmRSS:\s+(\d+) kB$/m.exec(status)?.[1]);
}

/** Every port of every server, with a name for messages. */
function ports({ servers } = ensemble): [name: string, port: number][] {
  return servers.flatMap(({ sid, clientPort, quorumPort, electionPort }): [string, number][] => [
    [`client port of ${sid}`, clientPort],
    [`quorum port of ${sid}`, quorumPort],
    [`election port of ${sid}`, electionPort],
  ]);
}

/** Asserts that each writer completes new writes and that memory use stays bounded. */
async function assertStillServing(): Promise<void> {
  const before = writers.map((writer) => writer.acknowledged);
  await until('the writers to make progress', WAIT_MS, () =>
    writers.every((writer, i) => writer.acknowledged > (before[i] ?? 0) + 1),
  );
  for (const sid of SIDS) {
    const growth = rssKib(sid) - (rssBefore.get(sid) ?? 0);
    assert.ok(growth < GROWTH_KIB_MAX, `server ${sid} has grown by ${growth} KiB`);
  }
}

const prng = new Prng(20_260_801);
const padded = (hex: string) => Buffer.concat([Buffer.from(hex, 'hex'), Buffer.alloc(60)]);
const TLS_HELLO = Buffer.from('16030100c8010000c40303', 'hex');
const BAD_INPUTS: readonly (readonly [what: string, bytes: Buffer])[] = [
  ['noise', Buffer.from(prng.bytes(64 * 1024))],
  ['more noise', Buffer.from(prng.bytes(3000))],
  ['ones', Buffer.alloc(1000, 0xff)],
  ['a length of 2 GiB', padded('7fffffff')],
  ['a negative length', padded('80000000')],
  ['a length above the limit', padded('00100001')],
  ['HTTP', Buffer.from('GET / HTTP/1.1\r\nHost: picket\r\n\r\n')],
  ['TLS', Buffer.concat([TLS_HELLO, Buffer.from(prng.bytes(200))])],
  ['SSH', Buffer.from('SSH-2.0-OpenSSH_9.2p1\r\n')],
  ['a long line', Buffer.alloc(2_000_000, 'a')],
];

function connectIdle(targets: readonly [string, number][], count: number): Promise<typeof idle> {
  const connections = targets.flatMap((target) => Array.from({ length: count }, () => target));
  const opened = connections.map(async ([name, port], i) => {
    const raw = await RawSocket.connect(port);
    if (i % 2 === 0) raw.write(Buffer.from([0]));
    return { name, raw };
  });
  return Promise.all(opened);
}

test('idle connections do not interrupt service', async () => {
  idle.push(...(await connectIdle(ports(), 150)));
  await assertStillServing();
});

test('idle connections do not lock a peer out', async (t) => {
  // initLimit outlasts the test, so only an eviction can free a slot of the quorum port.
  const config = [...STABLE_LEADER, 'cnxTimeout=2000'];
  const full = await PicketEnsemble.start(3, { initLimit: 2000, syncLimit: 20, config });
  t.after(() => full.stop());
  const connections = await connectIdle(ports(full), 150);
  const leader = await awaitLeader(full);
  const follower = SIDS.find((sid) => sid !== leader) ?? 0;
  await full.kill(follower);
  // Take the killed follower's connection slot too, so that the leader's quorum port is full when
  // the follower restarts.
  const quorumPort = `quorum port of ${leader}`;
  connections.push(...(await connectIdle([[quorumPort, full.server(leader).quorumPort]], 10)));
  await full.restart(follower);
  assert.equal(await full.mode(follower), 'follower');
  const open = connections.filter(({ name, raw }) => name === quorumPort && !raw.isClosed);
  assert.ok(open.length > 100, `${open.length} idle connections are still open`);
  assert.doesNotMatch(logsOf(full, 100_000), /"level":"error"/);
});

for (const [what, bytes] of BAD_INPUTS) {
  test(`every port disconnects a client that sends ${what}`, async () => {
    const sockets = await Promise.all(
      ports().map(async ([name, port]) => {
        const raw = await RawSocket.connect(port);
        raw.write(bytes);
        return { name, raw };
      }),
    );
    await Promise.all(
      sockets.map(({ name, raw }) =>
        withTimeout(WAIT_MS, `the ${name} to disconnect`, raw.awaitClosed()),
      ),
    );
    await assertStillServing();
  });
}

test('truncated messages close the connection', async () => {
  const learnerHandshake = encodeMessage(new JuteWriter(), learnerInfo(2)).take();
  const initial = encodeInitialMessage(2, '127.0.0.1:3888');
  const connect = framed(Buffer.alloc(44));
  for (const message of [learnerHandshake, initial, connect]) {
    for (const length of [1, 4, Math.floor(message.length / 2), message.length - 1]) {
      await Promise.all(
        ports().map(async ([name, port]) => {
          const raw = await RawSocket.connect(port);
          raw.socket.end(message.subarray(0, length));
          await withTimeout(WAIT_MS, `the ${name} to disconnect`, raw.awaitClosed());
        }),
      );
    }
  }
  await assertStillServing();
});

function learnerInfo(sid: number, acceptedEpoch = 0) {
  return {
    type: 'learnerInfo',
    isObserver: false,
    acceptedEpoch,
    sid,
    protocolVersion: 0x10000,
    configVersion: 0,
  } as const;
}

test("the leader refuses a learner with an unknown sid or with the leader's sid", async () => {
  const leader = await awaitLeader(ensemble);
  for (const sid of [9, 0, -1, leader]) {
    const raw = await RawSocket.connect(ensemble.server(leader).quorumPort);
    raw.write(encodeMessage(new JuteWriter(), learnerInfo(sid, 1000)).take());
    await withTimeout(WAIT_MS, 'the leader to disconnect', raw.awaitClosed());
    assert.equal(raw.received.length, 0, 'the leader sends no response');
  }
  assert.equal(await ensemble.leader(), leader);
  await assertStillServing();
  assert.match(ensemble.log(leader, 200), /server 9 has no server line/);
  assert.match(
    ensemble.log(leader, 200),
    new RegExp(`claims to be server ${leader}, which is this server's id`),
  );
});

test("a server refuses a voter with an unknown sid or with the server's own sid", async () => {
  const vote = { leader: 9, zxid: 2 ** 50, peerEpoch: 2 ** 20, electionEpoch: 2 ** 30 };
  const notification = { ...vote, state: PeerState.looking, version: 2, config: '' };
  const leader = await awaitLeader(ensemble);
  for (const { sid: own, electionPort } of ensemble.servers) {
    for (const sid of [9, own]) {
      const raw = await RawSocket.connect(electionPort);
      raw.write(encodeInitialMessage(sid, '127.0.0.1:3888'));
      raw.write(framed(encodeNotification(notification)));
      await withTimeout(WAIT_MS, 'the server to disconnect', raw.awaitClosed());
    }
    assert.match(ensemble.log(own, 200), /zoo\.cfg has no server\.9;/);
    assert.match(ensemble.log(own, 200), new RegExp(`claims this server's own id ${own}`));
  }
  assert.equal(await ensemble.leader(), leader);
  await assertStillServing();
});

test('the idle connections are eventually closed', async () => {
  for (const { name, raw } of idle) {
    await withTimeout(WAIT_MS, `the ${name} to disconnect`, raw.awaitClosed());
  }
  await assertStillServing();
});

test('afterwards the trees are equal and no server has logged an error', async () => {
  isDone = true;
  await runs.catch(() => undefined);
  await Promise.all(writers.map((writer) => writer.client.close()));
  const tree = await assertEqualTrees(ensemble);
  for (const writer of writers) writer.assertAcknowledgedApplied(tree);
  const written = [...tree.values()].filter(({ path }) => path.startsWith(LOAD));
  const epochs = new Set(written.map(({ mzxid }) => Math.floor(mzxid / 2 ** 32)));
  assert.equal(epochs.size, 1, `an election interrupted the writers\n${logsOf(ensemble)}`);
  for (const sid of SIDS) {
    assert.doesNotMatch(ensemble.log(sid, 100_000), /"level":"error"/, logsOf(ensemble));
  }
});
