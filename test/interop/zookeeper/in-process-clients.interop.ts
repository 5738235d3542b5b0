/**
 * In-process clients under a ZooKeeper leader. The leader rejects writes from local sessions, so
 * the first write must also create the session.
 */
import assert from 'node:assert/strict';
import { CreateMode } from '../../../node/core/request/requests.ts';
import { parseSrvr } from '../../helpers/admin/four-letter.ts';
import { ApacheEnsemble } from '../../helpers/apache/apache.ts';
import { interopTest } from '../../helpers/interop/harness.ts';
import { LocalEnsemble } from '../../helpers/servers/local-ensemble.ts';
import { claimMembers } from '../../helpers/servers/picket.ts';
import { until } from '../../helpers/system/processes.ts';

const GUEST = { address: '10.0.0.7', auth: [{ scheme: 'digest', auth: 'anna:secret' }] } as const;
const WAIT_MS = 30_000;

for (const observers of [0, 1]) {
  const role = observers === 0 ? 'following' : 'observing';
  interopTest(`in-process clients while ${role} a ZooKeeper leader`, ['zookeeper'], async () => {
    const members = await claimMembers(1, 3, observers);
    const apache = await ApacheEnsemble.start(2, { foreign: members });
    try {
      // A ZooKeeper leader restarts slowly.
      const config = ['picket.clients.electionPatienceMs=60000'];
      const servers = await LocalEnsemble.start(1, { members, foreign: apache.servers, config });
      try {
        await checkReadsAndWrites(apache, servers, role);
      } finally {
        await servers.stop();
      }
    } finally {
      await apache.stop();
    }
  });
}

async function checkReadsAndWrites(
  apache: ApacheEnsemble,
  { servers: [server] }: LocalEnsemble,
  role: string,
): Promise<void> {
  assert.ok(server !== undefined);
  const { inProcessClients, runtime } = server;
  assert.equal(runtime.role, role);
  const leader = await until('a leader', WAIT_MS, () => apache.leader());
  const zxid = async (): Promise<number> => {
    return parseSrvr(await apache.fourLetterWord(leader, 'srvr'))?.zxid ?? -1;
  };
  // Wait for the journal to settle: a new follower serves before it has persisted its right to
  // vote.
  await until(
    'the follower to become a voter',
    WAIT_MS,
    async () => role === 'observing' || runtime.peer.history.hasVote,
  );
  const client = inProcessClients.clientFor(GUEST);
  await client.sync('/');
  const before = await zxid();
  const journal = { ...runtime.metrics.journal };
  const events: string[] = [];
  await client.getChildren('/', ({ type, path }) => void events.push(`${type} ${path}`));
  await client.getData('/zookeeper');
  await client.sync('/');
  assert.equal(await zxid(), before, 'reads write nothing');
  assert.deepEqual({ ...runtime.metrics.journal }, journal);

  const { sessionId } = client;
  const written = Promise.all([
    client.create('/a', 'one', { flags: CreateMode.ephemeral }),
    client.getData('/a'),
    client.setData('/a', 'two'),
    client.getData('/a'),
  ]);
  const [, first, , second] = await written;
  assert.deepEqual([String(first.data), String(second.data)], ['one', 'two']);
  assert.deepEqual(
    [client.sessionId, first.stat.ephemeralOwner.toBigInt()],
    [sessionId, sessionId],
  );
  assert.deepEqual(events, ['NodeChildrenChanged /']);
  // The leader sends COMMIT before it applies a transaction itself.
  await until('the leader to apply the writes', WAIT_MS, async () => (await zxid()) >= before + 3);
  assert.equal(await zxid(), before + 3, 'the session and two writes are logged');
  assert.match(
    await apache.fourLetterWord(leader, 'dump'),
    new RegExp(`0x${sessionId.toString(16)}`),
  );

  await apache.kill(leader);
  await apache.restart(leader);
  assert.equal((await client.getData('/a')).stat.version, 1, 'the session survives the failover');
  await client.setData('/a', 'three');
  assert.equal(client.sessionId, sessionId);
}
