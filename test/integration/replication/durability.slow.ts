/**
 * Acknowledged writes survive SIGKILL: of all servers at once with writes in flight, and of
 * successive leaders.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hasCode } from '../../../node/client/session/client-error.ts';
import { ErrorCode } from '../../../node/core/request/error-code.ts';
import { assertEqualTrees, connectClient } from '../../helpers/clients/client-tree.ts';
import { LOAD, Writer } from '../../helpers/clients/writer.ts';
import { logsOf } from '../../helpers/servers/ensemble.ts';
import { PicketEnsemble, STABLE_LEADER } from '../../helpers/servers/picket.ts';
import { until, withTimeout } from '../../helpers/system/processes.ts';

const WRITERS = 4;
const WAIT_MS = 60_000;

async function startWriters(ensemble: PicketEnsemble, round: number): Promise<Writer[]> {
  const writers = Array.from(
    { length: WRITERS },
    (_, i) => new Writer(`${round}-${i}`, ensemble.connectString),
  );
  await Promise.all(writers.map((writer) => writer.start()));
  return writers;
}

/**
 * Runs the writers until `count` writes are acknowledged, then calls `interrupt` with more in
 * flight.
 */
async function interruptWriters(
  writers: readonly Writer[],
  count: number,
  interrupt: () => Promise<void>,
) {
  let isInterrupted = false;
  const runs = writers.map((writer) =>
    writer
      .run(() => !isInterrupted)
      .catch((error: unknown) => {
        // The client abandons its in-flight requests when it is closed below.
        if (!hasCode(error, ErrorCode.sessionExpired)) throw error;
      }),
  );
  const sum = (): number => writers.reduce((all, writer) => all + writer.acknowledged, 0);
  await until(`${count} acknowledgments`, WAIT_MS, () => sum() >= count);
  isInterrupted = true;
  await interrupt();
  await Promise.all(writers.map((writer) => writer.client.close()));
  await withTimeout(WAIT_MS, 'the writers to finish', Promise.all(runs));
}

for (const [serverCount, rounds] of [
  [1, 2],
  [3, 2],
  [5, 1],
] as const) {
  test(`no acknowledged write is lost when all ${serverCount} servers are killed at once, ${rounds} times`, async (context) => {
    const ensemble = await PicketEnsemble.start(serverCount, { config: STABLE_LEADER });
    context.after(() => ensemble.stop());
    const sids = ensemble.servers.map((server) => server.sid);
    const first = await connectClient(ensemble, sids);
    await first.create(LOAD, '');
    await first.close();
    const all: Writer[] = [];
    for (let round = 0; round < rounds; round += 1) {
      const writers = await startWriters(ensemble, round);
      all.push(...writers);
      await interruptWriters(writers, 200, async () => {
        await Promise.all(sids.map((sid) => ensemble.kill(sid)));
      });
      for (const sid of sids) await ensemble.restart(sid, false);
      await ensemble.awaitServing();
      const tree = await assertEqualTrees(ensemble);
      for (const writer of all) writer.assertAcknowledgedApplied(tree);
    }
    for (const sid of sids) {
      assert.doesNotMatch(ensemble.log(sid, 10_000), /"level":"error"/, logsOf(ensemble));
    }
  });
}

test('a write survives when the leader is killed right after acknowledging it', async (context) => {
  const ensemble = await PicketEnsemble.start(3, { config: STABLE_LEADER });
  context.after(() => ensemble.stop());
  const first = await connectClient(ensemble, [1, 2, 3]);
  context.after(() => first.close());
  await first.create(LOAD, '');
  for (let round = 0; round < 4; round += 1) {
    const leader = await until('a leader', WAIT_MS, () => ensemble.leader());
    const client = await connectClient(ensemble, [leader]);
    await client.create(`${LOAD}/${round}`, 'acknowledged');
    await ensemble.kill(leader);
    await client.close();
    // The remaining servers must have the write.
    const survivors = [1, 2, 3].filter((sid) => sid !== leader);
    await until('another leader', WAIT_MS, () => ensemble.leader());
    const reader = await connectClient(ensemble, survivors);
    await reader.sync('/');
    assert.equal(String((await reader.getData(`${LOAD}/${round}`)).data), 'acknowledged');
    await reader.close();
    await ensemble.restart(leader);
  }
  const tree = await assertEqualTrees(ensemble);
  assert.equal([...tree.keys()].filter((path) => path.startsWith(`${LOAD}/`)).length, 4);
});

test('a leader whose followers are frozen acknowledges nothing', async (context) => {
  const ensemble = await PicketEnsemble.start(3, { syncLimit: 4, config: STABLE_LEADER });
  context.after(() => ensemble.stop());
  const leader = await until('a leader', WAIT_MS, () => ensemble.leader());
  const client = await connectClient(ensemble, [leader]);
  await client.create(LOAD, '');
  const [first = 0, second = 0] = [1, 2, 3].filter((sid) => sid !== leader);
  await ensemble.kill(first, 'SIGSTOP');
  await client.create(`${LOAD}/two-of-three`, '');
  await ensemble.kill(second, 'SIGSTOP');
  // The proposals reach only the kernel buffers of both followers.
  const outcomes = await Promise.all(
    Array.from({ length: 10 }, (_, i) =>
      client.create(`${LOAD}/alone-${i}`, '').then(
        () => 'acknowledged',
        (error: unknown) => (hasCode(error, ErrorCode.connectionLoss) ? 'lost' : String(error)),
      ),
    ),
  );
  assert.deepEqual(new Set(outcomes), new Set(['lost']));
  await Promise.all([first, second].map((sid) => ensemble.kill(sid, 'SIGCONT')));
  await ensemble.awaitServing();
  await client.create(`${LOAD}/after`, '');
  await client.close();
  const tree = await assertEqualTrees(ensemble);
  assert.ok(tree.has(`${LOAD}/two-of-three`) && tree.has(`${LOAD}/after`));
});

test('a frozen leader that was replaced becomes a follower when it resumes', async (context) => {
  const ensemble = await PicketEnsemble.start(3, { syncLimit: 4, config: STABLE_LEADER });
  context.after(() => ensemble.stop());
  const leader = await until('a leader', WAIT_MS, () => ensemble.leader());
  const others = [1, 2, 3].filter((sid) => sid !== leader);
  const stale = await connectClient(ensemble, [leader]);
  const client = await connectClient(ensemble, others);
  await client.create(LOAD, '');
  await ensemble.kill(leader, 'SIGSTOP');
  // These writes wait in the frozen leader's sockets, and it must not acknowledge them as the old
  // leader. Either the new leader commits them, or the client gets a connection loss.
  const pendingWrites = [0, 1, 2].map((i) =>
    stale.create(`${LOAD}/stale-${i}`, '').then(
      () => 'acknowledged',
      (error: unknown) => (hasCode(error, ErrorCode.connectionLoss) ? 'lost' : String(error)),
    ),
  );
  await until('the other servers to accept writes', WAIT_MS, () =>
    client.create(`${LOAD}/on`, '').then(
      () => true,
      (error: unknown) => hasCode(error, ErrorCode.nodeExists),
    ),
  );
  for (let i = 0; i < 50; i += 1) await client.create(`${LOAD}/on/${i}`, '');
  await ensemble.kill(leader, 'SIGCONT');
  const outcomes = await Promise.all(pendingWrites);
  assert.ok(
    outcomes.every((outcome) => outcome === 'lost' || outcome === 'acknowledged'),
    outcomes.join(),
  );
  await until(
    'the former leader to follow',
    WAIT_MS,
    async () => (await ensemble.mode(leader)) === 'follower',
  );
  await stale.create(`${LOAD}/after`, '');
  await Promise.all([stale.close(), client.close()]);
  const tree = await assertEqualTrees(ensemble);
  assert.ok(tree.has(`${LOAD}/on/49`) && tree.has(`${LOAD}/after`));
  for (const [i, outcome] of outcomes.entries()) {
    if (outcome === 'acknowledged') assert.ok(tree.has(`${LOAD}/stale-${i}`), `stale-${i}`);
  }
});
