/**
 * In-process clients have the same permissions as their requester would have over the network,
 * write nothing when they only read, and close with the server.
 */
import assert from 'node:assert/strict';
import { afterEach, describe, test } from 'node:test';
import { hasCode } from '../../node/client/client-error.ts';
import { ZooKeeperClient } from '../../node/client/zookeeper-client.ts';
import { ErrorCode } from '../../node/core/request/error-code.ts';
import { OpCode } from '../../node/core/request/op-code.ts';
import { CreateMode } from '../../node/core/request/requests.ts';
import { SessionId } from '../../node/core/session-id.ts';
import { Perms } from '../../node/core/tree/acl/acl.ts';
import { encodeRequest } from '../../node/jute/requests.ts';
import { JuteWriter } from '../../node/jute/writer.ts';
import { digestOf } from '../../node/sessions/authentication.ts';
import { fourLetter } from '../helpers/admin/four-letter.ts';
import { eventually, turns } from '../helpers/net/ports.ts';
import {
  type LocalPeer,
  LocalPeers,
  type LocalPeersOptions,
} from '../helpers/servers/local-peers.ts';
import { REPO_DIR } from '../helpers/servers/picket.ts';
import { Program } from '../helpers/system/processes.ts';

const BROWSER = { address: '10.0.0.7', auth: [] } as const;
const ANNA = { address: '10.0.0.7', auth: [{ scheme: 'digest', auth: 'anna:secret' }] } as const;

async function withPeers(
  count: number,
  options: LocalPeersOptions,
  body: (peers: LocalPeers) => Promise<void>,
): Promise<void> {
  const peers = await LocalPeers.start(count, options);
  try {
    await body(peers);
  } finally {
    await peers.stop();
  }
}

function check(name: string, count: number, body: (peers: LocalPeers) => Promise<void>): void {
  test(name, { timeout: 120_000 }, () => withPeers(count, {}, body));
}

const outside: ZooKeeperClient[] = [];
afterEach(async () => {
  await Promise.all(outside.splice(0).map((client) => client.close()));
});

async function onNetwork({ clientPort }: LocalPeer): Promise<ZooKeeperClient> {
  const client = new ZooKeeperClient({ connectString: `127.0.0.1:${clientPort}` });
  outside.push(client);
  await client.connect();
  return client;
}

/**
 * The journal statistics of all servers. In an ensemble, a reply needs only a quorum and other
 * servers may flush later, so only transactions are counted.
 */
function written({ peers }: LocalPeers): object {
  return peers.map(({ runtime }) => {
    const { txns, txnBytes, ...flushed } = runtime.metrics.journal;
    return peers.length === 1 ? { txns, txnBytes, ...flushed } : { txns, txnBytes };
  });
}

/** The number of transactions that each tree has applied in this epoch. */
function txns({ peers }: LocalPeers): number[] {
  return peers.map(({ runtime }) => runtime.replica.tree.lastZxid % 2 ** 32);
}

async function awaitInSync(peers: LocalPeers): Promise<void> {
  await eventually('all servers to be in sync', () => new Set(txns(peers)).size === 1);
}

check('an in-process client has the rights of its address and credentials', 1, async (peers) => {
  const { inner } = peers.leader;
  const admin = await onNetwork(peers.leader);
  const aclOf = (scheme: string, id: string) => [{ perms: Perms.all, id: { scheme, id } }];
  await admin.create('/here', 'x', { acl: aclOf('ip', '127.0.0.1') });
  await admin.create('/browser', 'x', { acl: aclOf('ip', '10.0.0.7') });
  await admin.create('/anna', 'x', { acl: aclOf('digest', digestOf('anna:secret', 'sha1')) });
  const mayRead = async (client: Pick<ZooKeeperClient, 'getData'>): Promise<string[]> => {
    const may: string[] = [];
    for (const path of ['/here', '/browser', '/anna']) {
      await client.getData(path).then(
        () => may.push(path),
        (error) => assert.ok(hasCode(error, ErrorCode.noAuth), String(error)),
      );
    }
    return may;
  };
  assert.deepEqual(await mayRead(admin), ['/here']);
  assert.deepEqual(await mayRead(inner.clientFor(BROWSER)), ['/browser']);
  assert.deepEqual(await mayRead(inner.clientFor(ANNA)), ['/browser', '/anna']);
  assert.deepEqual(await mayRead(inner.clientFor({ ...BROWSER, address: '10.0.0.8' })), []);
  assert.deepEqual(await inner.clientFor(BROWSER).whoAmI(), [{ scheme: 'ip', id: '10.0.0.7' }]);
});

check('invalid credentials fail every time, and only for their client', 1, async (peers) => {
  const { inner } = peers.leader;
  const wrong = { ...BROWSER, auth: [{ scheme: 'none', auth: 'x' }] };
  const clients = [];
  for (let time = 0; time < 2; time += 1) {
    const client = inner.clientFor(wrong);
    await assert.rejects(client.getData('/'), { name: 'AuthFailed' });
    clients.push(client);
  }
  assert.notEqual(clients[0], clients[1], 'a failed client is not reused');
  await inner.clientFor(BROWSER).getData('/');
});

for (const [name, config] of [
  ['off', []],
  ['on', ['localSessionsEnabled=true']],
  ['upgrading', ['localSessionsEnabled=true', 'localSessionsUpgradingEnabled=true']],
] as const) {
  test(`reads cause no writes, with local sessions ${name}`, { timeout: 120_000 }, () =>
    withPeers(4, { config, observers: 1 }, async (peers) => {
      const roles = peers.peers.map(({ runtime }) => runtime.role).sort();
      assert.deepEqual(roles, ['following', 'following', 'leading', 'observing']);
      await readsAndWrites(peers);
    }),
  );
}

check('reads cause no writes on a standalone server', 1, readsAndWrites);

/** On every server, runs a session that only reads and then one that writes. */
async function readsAndWrites(peers: LocalPeers): Promise<void> {
  for (const { inner, sid } of peers.peers) {
    await awaitInSync(peers);
    const before = { written: written(peers), txns: txns(peers) };
    const reading = inner.clientFor(BROWSER);
    await Promise.all([
      reading.getChildren('/', () => undefined),
      reading.getData('/zookeeper', () => undefined),
      reading.exists('/none', () => undefined),
      reading.sync('/'),
      reading.multiRead([{ type: 4, path: '/zookeeper' }]),
    ]);
    assert.notEqual(reading.sessionId, 0n);
    // Close the session as the idle timeout would.
    await (reading as ZooKeeperClient).close();
    await turns();
    assert.deepEqual(
      { written: written(peers), txns: txns(peers) },
      before,
      `reads on server ${sid}`,
    );

    const writing = inner.clientFor(BROWSER);
    const [first = 0] = before.txns;
    assert.equal(await writing.getData('/zookeeper').then(({ stat }) => stat.version), 0);
    await Promise.all([
      writing.create(`/by-${sid}`, '', { flags: CreateMode.ephemeral }),
      writing.setData(`/by-${sid}`, 'one'),
      writing.getData(`/by-${sid}`).then(({ data }) => assert.equal(String(data), 'one')),
    ]);
    await awaitInSync(peers);
    assert.equal(txns(peers)[0], first + 3, 'createSession and two writes were applied');
    await (writing as ZooKeeperClient).close();
    await awaitInSync(peers);
    assert.equal(txns(peers)[0], first + 4, 'closeSession adds one transaction');
    assert.equal(await inner.clientFor(BROWSER).exists(`/by-${sid}`), null);
  }
}

check('statistics list an in-process connection under its address', 1, async (peers) => {
  const { clientPort, inner } = peers.leader;
  const baseline = await fourLetter(clientPort, 'dump');
  const client = inner.clientFor(BROWSER);
  await client.getData('/zookeeper');
  const session = `0x${client.sessionId.toString(16)}`;
  assert.match(
    await fourLetter(clientPort, 'cons'),
    new RegExp(
      `^ /10\\.0\\.0\\.7:0\\[1\\]\\(queued=0,recved=2,sent=2,sid=${session},lop=GETD,`,
      'm',
    ),
  );
  assert.match(await fourLetter(clientPort, 'stat'), /^ \/10\.0\.0\.7:0\[1\]\(/m);
  const local =
    /^SessionTracker dump:\nLocal Session Sets \(1\)\/\(1\):\n1 expire at .*:\n\t(\w+)\n/;
  assert.equal(local.exec(await fourLetter(clientPort, 'dump'))?.[1], session);
  assert.match(await fourLetter(clientPort, 'mntr'), /^zk_local_sessions\t1$/m);
  await (client as ZooKeeperClient).close();
  await turns();
  const shape = (text: string): string => text.replace(/\d+ expire at .*|^\t.*/gm, '');
  assert.equal(shape(await fourLetter(clientPort, 'dump')), shape(baseline));
});

test(
  'maxClientCnxns counts in-process connections with the others from an address',
  { timeout: 60_000 },
  () =>
    withPeers(1, { config: ['maxClientCnxns=2'] }, async ({ leader }) => {
      const { inner } = leader;
      const here = { address: '127.0.0.1', auth: [] };
      const other = await onNetwork(leader);
      await inner.clientFor(here).getData('/');
      const isFull = (error: unknown): boolean => hasCode(error, ErrorCode.throttledOp);
      assert.throws(() => inner.clientFor({ ...here, auth: ANNA.auth }), isFull);
      assert.equal(await fourLetter(leader.clientPort, 'ruok'), '', 'TCP clients are refused too');
      await inner.clientFor(BROWSER).getData('/');
      await other.close();
      await eventually(
        'a free slot',
        () => leader.runtime.clientPort.refusalReason('127.0.0.1') === null,
      );
      await inner.clientFor({ ...here, auth: ANNA.auth }).getData('/');
      const { clientPort } = leader.runtime;
      // A dual-stack socket reports an IPv4 address with this prefix.
      for (const prefix of ['', '::ffff:']) clientPort.connectFor(`${prefix}10.0.0.9`);
      await eventually(
        'both connections to be counted',
        () => clientPort.refusalReason('10.0.0.9') !== null,
      );
    }),
);

check('an oversized frame closes the connection, but not the session', 1, async (peers) => {
  const client = peers.leader.inner.clientFor(BROWSER);
  await client.create('/a', Buffer.alloc(1_000_000, 7));
  const { sessionId } = client;
  assert.equal((await client.getData('/a')).data?.equals(Buffer.alloc(1_000_000, 7)), true);
  await assert.rejects(client.setData('/a', Buffer.alloc(2_000_000)), { name: 'ConnectionLoss' });
  assert.equal((await client.getData('/a')).stat.version, 0);
  assert.equal(client.sessionId, sessionId);
  assert.equal(peers.leader.log.count(/closed the connection from \/10\.0\.0\.7:0: Len error/), 1);
});

check('an in-process client survives a failover, and writes exactly once', 3, async (peers) => {
  const { leader, followers } = peers;
  const [home] = followers;
  assert.ok(home !== undefined);
  const client = home.inner.clientFor(BROWSER);
  const reading = home.inner.clientFor(ANNA);
  await client.create('/counted', '');
  await reading.getData('/counted');
  const sessions = [client.sessionId, reading.sessionId];
  const versions: number[] = [];
  while (versions.length < 200) {
    versions.push((await client.setData('/counted', '')).version);
    if (versions.length === 50) leader.runtime.failStop('power loss');
  }
  assert.deepEqual(
    versions,
    versions.map((_, index) => index + 1),
  );
  assert.equal((await reading.getData('/counted')).stat.version, versions.length);
  assert.deepEqual([client.sessionId, reading.sessionId], sessions);
});

test('a server without a client port still has in-process clients', { timeout: 60_000 }, () =>
  withPeers(1, { hasClientPort: false }, async ({ leader: { runtime, inner } }) => {
    await inner.clientFor(BROWSER).create('/a', '');
    assert.equal(runtime.clientPort.port, 0);
    assert.equal(runtime.clientPort.connectionCount, 1);
  }),
);

test('in-process clients can read from a server in read-only mode', { timeout: 60_000 }, () =>
  withPeers(3, { config: ['readonlymode.enabled=true'] }, async ({ followers, leader }) => {
    const [last, other] = followers;
    assert.ok(last !== undefined && other !== undefined);
    const { inner, runtime } = last;
    await inner.clientFor(BROWSER).create('/a', 'x');
    await Promise.all([leader, other].map((peer) => peer.stop()));
    await eventually('read-only mode', () => runtime.clients.isReadOnly);
    assert.equal(String((await inner.clientFor(ANNA).getData('/a')).data), 'x');
    await assert.rejects(inner.clientFor(ANNA).setData('/a', ''), { name: 'NotReadOnly' });
    assert.equal(inner.clientFor(ANNA).state, 'CONNECTEDREADONLY');
    assert.equal(
      String((await inner.clientFor(BROWSER).getData('/a')).data),
      'x',
      'a client that has written can still read',
    );
    inner.separateClient(BROWSER);
    await eventually('a refusal', () => last.log.count(/refused .*does not allow read-only/) > 0);
    assert.equal(last.log.count(/^info: refused/), 0);
  }),
);

check("a leader with in-process clients rejects a closed session's write", 3, async (peers) => {
  const { leader, followers } = peers;
  for (const { inner } of followers) await inner.clientFor(BROWSER).getData('/');
  leader.runtime.failStop('power loss');
  await eventually('another leader', () => {
    return followers.some(({ runtime }) => runtime.role === 'leading');
  });
  const next = followers.find(({ runtime }) => runtime.role === 'leading');
  const writer = new JuteWriter();
  const acl = [{ perms: Perms.all, id: { scheme: 'world', id: 'anyone' } }];
  const request = { path: '/late', data: null, acl, flags: CreateMode.persistent, ttlMs: 0 };
  encodeRequest(writer, { type: OpCode.create, ...request });
  next?.runtime.leaderInfo?.fromLearner(0, leader.sid, {
    type: 'request',
    session: new SessionId(leader.sid << 24, 1),
    cxid: 1,
    opCode: OpCode.create,
    body: writer.take(),
    ids: [],
  });
  const client = next?.inner.clientFor(BROWSER);
  await client?.sync('/');
  assert.equal(await client?.exists('/late'), null);
});

describe('a stopping server', () => {
  check('closes its in-process clients and deletes their ephemerals', 3, async (peers) => {
    const [follower, witness] = peers.followers;
    assert.ok(follower !== undefined && witness !== undefined);
    for (const peer of [follower, peers.leader]) {
      const client = peer.inner.clientFor(BROWSER);
      await client.create('/mine', '', { flags: CreateMode.ephemeral });
      const other = witness.inner.clientFor(ANNA);
      await other.sync('/');
      let event = '';
      await other.exists('/mine', ({ type }) => {
        event = type;
      });
      await peer.stop();
      await eventually('the ephemeral to be deleted', () => event !== '');
      assert.equal(event, 'NodeDeleted');
      assert.equal(client.state, 'CLOSED');
      await assert.rejects(client.exists('/mine'), { name: 'SessionExpired' });
      assert.throws(() => peer.inner.clientFor(BROWSER), { name: 'ConnectionLoss' });
    }
  });

  test('does not wait for a missing leader, and lets its process exit', async () => {
    const program = new Program(process.execPath, [
      `${REPO_DIR}/dist/test/helpers/clients/inner-program.js`,
    ]);
    await program.waitFor(/stopped without a quorum/);
    await program.succeeded(20_000);
  });
});
