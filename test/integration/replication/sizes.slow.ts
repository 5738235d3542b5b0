/** Ensembles of all common sizes, with and without observers, as real processes on loopback. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hasCode } from '../../../node/client/session/client-error.ts';
import { ErrorCode } from '../../../node/core/request/error-code.ts';
import { assertEqualTrees, connectClient } from '../../helpers/clients/client-tree.ts';
import { PicketEnsemble, STABLE_LEADER } from '../../helpers/servers/picket.ts';
import { until } from '../../helpers/system/processes.ts';

const WAIT_MS = 30_000;

function listSids(ensemble: PicketEnsemble): number[] {
  return ensemble.servers.map((server) => server.sid);
}

for (const [voters, observers] of [
  [1, 0],
  [3, 0],
  [5, 0],
  [7, 0],
  [3, 2],
] as const) {
  const name =
    observers === 0 ? `${voters} servers` : `${voters} servers and ${observers} observers`;
  test(`${name}: a write through any server can be read through all others`, async (context) => {
    const ensemble = await PicketEnsemble.start(voters + observers, {
      observers,
      config: STABLE_LEADER,
    });
    context.after(() => ensemble.stop());
    const sids = listSids(ensemble);
    const modes = await Promise.all(sids.map((sid) => ensemble.mode(sid)));
    const count = (mode: string): number => modes.filter((it) => it === mode).length;
    if (voters === 1) assert.deepEqual(modes, ['standalone']);
    else {
      assert.equal(count('leader'), 1);
      assert.equal(count('follower'), voters - 1);
      assert.equal(count('observer'), observers);
    }
    const clients = await Promise.all(sids.map((sid) => connectClient(ensemble, [sid])));
    await Promise.all(clients.map((client, i) => client.create(`/from-${sids[i]}`, `by ${i}`)));
    for (const client of clients) {
      await client.sync('/');
      for (const [i, sid] of sids.entries()) {
        assert.equal(String((await client.getData(`/from-${sid}`)).data), `by ${i}`);
      }
    }
    await Promise.all(clients.map((client) => client.close()));
    await assertEqualTrees(ensemble);
  });
}

test('observers do not count toward a quorum: one voter and two observers do not serve', async (context) => {
  const ensemble = await PicketEnsemble.start(5, {
    observers: 2,
    syncLimit: 4,
    config: STABLE_LEADER,
  });
  context.after(() => ensemble.stop());
  const leader = await ensemble.leader();
  const observers = [4, 5];
  const client = await connectClient(ensemble, observers);
  context.after(() => client.close());
  await client.create('/before', '');

  const followers = [1, 2, 3].filter((sid) => sid !== leader);
  await Promise.all(followers.map((sid) => ensemble.kill(sid)));
  // This reaches a leader that has lost its quorum, so it must not be acknowledged.
  const pendingWrite = client.create('/unanswered', '').then(
    () => 'acknowledged',
    (error: unknown) => (hasCode(error, ErrorCode.connectionLoss) ? 'lost' : String(error)),
  );
  await until('all servers to stop serving', WAIT_MS, async () => {
    const modes = await Promise.all(listSids(ensemble).map((sid) => ensemble.mode(sid)));
    return modes.every((mode) => mode === undefined);
  });
  assert.equal(await pendingWrite, 'lost');

  const [restartedSid = 0, stoppedSid = 0] = followers;
  await ensemble.restart(restartedSid);
  await ensemble.awaitServing([...observers, leader ?? 0]);
  // The session has survived the outage.
  await client.create('/after', '');
  await Promise.all(observers.map((sid) => ensemble.kill(sid)));
  const voter = await connectClient(ensemble, [restartedSid]);
  await voter.create('/without-observers', '');
  await voter.close();
  await Promise.all([...observers, stoppedSid].map((sid) => ensemble.restart(sid)));
  const tree = await assertEqualTrees(ensemble);
  assert.deepEqual(
    ['/before', '/after', '/without-observers'].filter((path) => !tree.has(path)),
    [],
  );
});
