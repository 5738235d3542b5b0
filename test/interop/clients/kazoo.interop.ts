/**
 * Every kazoo (Python) call and recipe, with two or three clients each: on one Picket server,
 * spread over three, and on ZooKeeper as the control. Also checks sessions and data after the
 * client's server is killed.
 */
import assert from 'node:assert/strict';
import {
  interopTest,
  interopTestOnEach,
  startKazoo,
  startThree,
  withEnsemble,
} from '../../helpers/interop/harness.ts';
import { awaitLeader, type Ensemble } from '../../helpers/servers/ensemble.ts';

const PROGRAMS: readonly [program: string, path: string][] = [
  ['kazoo_nodes.py', '/nodes'],
  ['kazoo_client.py', '/client'],
  ['kazoo_transaction.py', '/transaction'],
  ['kazoo_acl.py', '/acl'],
  ['kazoo_watch.py', '/watch'],
  ['kazoo_counter.py', '/counter'],
  ['kazoo_election.py', '/election'],
  ['kazoo_barrier.py', '/barrier'],
  ['kazoo_cache.py', '/cache'],
  ['kazoo_lease.py', '/lease'],
  ['kazoo_party.py', '/party'],
  ['kazoo_partitioner.py', '/partitioner'],
  ['kazoo_queue.py', '/queue'],
  ['kazoo_lock.py', '/lock'],
];

interopTestOnEach('kazoo: every call and recipe', ['kazoo'], async (ensemble) => {
  const hosts = ensemble.connectString;
  await Promise.all(PROGRAMS.map(([name, path]) => startKazoo(name, hosts, path).awaitSuccess()));
  // Counts connections and watches, so it must run after the others have exited.
  await startKazoo('kazoo_server.py', hosts).awaitSuccess();
  await testKilledLockHolder(ensemble);
});

interopTest('kazoo: its server is killed', ['kazoo'], () =>
  withEnsemble(startThree(), async (ensemble) => {
    await testKilledServer(ensemble);
    await testKillDuringWrites(ensemble, await awaitLeader(ensemble));
    const leader = await awaitLeader(ensemble);
    const follower = ensemble.servers.find((server) => server.sid !== leader);
    await testKillDuringWrites(ensemble, follower?.sid ?? 0);
  }),
);

/** The next process acquires the lock only after the killed holder's session expires. */
async function testKilledLockHolder(ensemble: Ensemble): Promise<void> {
  const hosts = ensemble.connectString;
  const holder = startKazoo('kazoo_lock.py', hosts, '/killed-lock', 'holder');
  await holder.waitFor(/^ACQUIRED$/m);
  const successor = startKazoo('kazoo_lock.py', hosts, '/killed-lock', 'next');
  await successor.waitFor(/^WAITING$/m);
  await holder.stop('SIGKILL');
  assert.doesNotMatch(successor.output, /ACQUIRED/, 'the lock has only one holder');
  await successor.waitFor(/^ACQUIRED$/m);
  successor.write('release\n');
  await successor.awaitSuccess();
}

async function testKilledServer(ensemble: Ensemble): Promise<void> {
  const program = startKazoo('kazoo_reconnect.py', ensemble.connectString, '/reconnect');
  const [, port] = await program.waitFor(/^CONNECTED (\d+)$/m);
  const server = ensemble.servers.find(({ clientPort }) => clientPort === Number(port));
  assert.ok(server !== undefined, `a server with client port ${port}`);
  await ensemble.kill(server.sid, 'SIGKILL');
  program.write('killed\n');
  await program.waitFor(/^RECONNECTED (\d+)$/m, 90_000);
  await ensemble.restart(server.sid);
  program.write('restarted\n');
  await program.awaitSuccess();
}

async function testKillDuringWrites(ensemble: Ensemble, sid: number): Promise<void> {
  const program = startKazoo('kazoo_survival.py', ensemble.connectString, `/survival-${sid}`);
  await program.waitFor(/^WRITING$/m);
  await ensemble.kill(sid, 'SIGKILL');
  await program.waitFor(/^WRITTEN$/m, 90_000);
  await ensemble.restart(sid);
  program.write('restarted\n');
  await program.awaitSuccess();
}
