/**
 * Clients outlive the leader: those of the peers that are left keep their connections, sessions,
 * watches and requests in flight while the leader is killed again and again.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { newSession } from '../helpers/clients/session-story.ts';
import { killLeaderUnder } from '../helpers/clients/steadfast-client.ts';
import { awaitEqualZxids, awaitLeader, logsOf } from '../helpers/servers/ensemble.ts';
import { PicketEnsemble } from '../helpers/servers/picket.ts';

const ROUNDS = 4;

test('the leader of three is killed under busy clients of the others', async (context) => {
  const ensemble = await PicketEnsemble.start(3, { tickTimeMs: 2000 });
  context.after(() => ensemble.stop());
  for (let round = 1; round <= ROUNDS; round += 1) {
    const leader = await awaitLeader(ensemble);
    const survivors = [1, 2, 3].filter((sid) => sid !== leader);
    try {
      await killLeaderUnder(ensemble, survivors, round);
    } catch (error) {
      throw new Error(`round ${round}, ${leader} was killed: ${error}\n${logsOf(ensemble)}`, {
        cause: error,
      });
    }
  }
  await awaitEqualZxids(ensemble);
});

test('with patience 0 connections end with the leader, as in ZooKeeper', async (context) => {
  const ensemble = await PicketEnsemble.start(3, {
    config: ['picket.clients.electionPatienceMs=0'],
  });
  context.after(() => ensemble.stop());
  const leader = await awaitLeader(ensemble);
  const survivor = leader === 1 ? 2 : 1;
  const { connection } = await newSession(ensemble, survivor);
  await ensemble.kill(leader);
  await connection.closed();
  assert.equal(connection.isOpen, false);
});

test('without a majority clients are kept for as long as patience lasts', async (context) => {
  const ensemble = await PicketEnsemble.start(3, {
    config: ['picket.clients.electionPatienceMs=500'],
  });
  context.after(() => ensemble.stop());
  const leader = await awaitLeader(ensemble);
  const [survivor = 0, other = 0] = [1, 2, 3].filter((sid) => sid !== leader);
  const { connection } = await newSession(ensemble, survivor);
  await Promise.all([ensemble.kill(leader), ensemble.kill(other)]);
  await connection.closed();
});
