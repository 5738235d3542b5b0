/**
 * Clients survive a failover: those on the remaining servers keep their connections, sessions,
 * watches and in-flight requests while the leader is killed repeatedly.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { killLeaderUnderLoad } from '../../helpers/clients/pinned-client.ts';
import { newSession } from '../../helpers/clients/session-scenario.ts';
import { awaitEqualZxids, awaitLeader, logsOf } from '../../helpers/servers/ensemble.ts';
import { PicketEnsemble, STABLE_LEADER } from '../../helpers/servers/picket.ts';
import { unlessShipped } from '../../helpers/servers/timeouts.ts';

const ROUNDS = 4;

test('busy clients of the followers survive repeated leader kills', async (context) => {
  // On a busy machine, a stall of the new leader would be a second failover.
  const config = unlessShipped(
    'picket.heartbeat.limitMs=10000',
    'picket.clients.electionPatienceMs=15000',
  );
  const ensemble = await PicketEnsemble.start(3, { tickTimeMs: 2000, config });
  context.after(() => ensemble.stop());
  for (let round = 1; round <= ROUNDS; round += 1) {
    const leader = await awaitLeader(ensemble);
    const survivors = [1, 2, 3].filter((sid) => sid !== leader);
    try {
      await killLeaderUnderLoad(ensemble, survivors, round);
    } catch (error) {
      throw new Error(`round ${round}, ${leader} was killed: ${error}\n${logsOf(ensemble)}`, {
        cause: error,
      });
    }
  }
  await awaitEqualZxids(ensemble);
});

test('with electionPatienceMs=0, connections close when the leader is lost, as in ZooKeeper', async (context) => {
  const ensemble = await PicketEnsemble.start(3, {
    config: [...STABLE_LEADER, 'picket.clients.electionPatienceMs=0'],
  });
  context.after(() => ensemble.stop());
  const leader = await awaitLeader(ensemble);
  const survivor = leader === 1 ? 2 : 1;
  const { connection } = await newSession(ensemble, survivor);
  await ensemble.kill(leader);
  await connection.awaitClosed();
  assert.equal(connection.isOpen, false);
});

test('without a quorum, clients are disconnected after electionPatienceMs', async (context) => {
  const ensemble = await PicketEnsemble.start(3, {
    config: [...STABLE_LEADER, 'picket.clients.electionPatienceMs=500'],
  });
  context.after(() => ensemble.stop());
  const leader = await awaitLeader(ensemble);
  const [survivor = 0, other = 0] = [1, 2, 3].filter((sid) => sid !== leader);
  const { connection } = await newSession(ensemble, survivor);
  await Promise.all([ensemble.kill(leader), ensemble.kill(other)]);
  await connection.awaitClosed();
});
