/**
 * A rolling upgrade from the last release and a rolling rollback to it, while clients write. An
 * earlier release is upgraded with all servers stopped.
 */
import assert from 'node:assert/strict';
import path from 'node:path';
import { describe, type TestContext, test } from 'node:test';
import { CreateMode } from '../../../node/core/request/requests.ts';
import { ExitCode } from '../../../node/server/runtime/exit-codes.ts';
import type { RunRecord } from '../../../node/tools/lab/record.ts';
import { packageVersion } from '../../../node/tools/management/package-files.ts';
import { fourLetter, serverReport } from '../../helpers/admin/four-letter.ts';
import {
  buildReleased,
  findRelease,
  LAST_RELEASE,
  releaseSkipReason,
} from '../../helpers/apache/released.ts';
import { assertEqualTrees, connectClient } from '../../helpers/clients/client-tree.ts';
import { LIGHT_MS, LOAD, Writer } from '../../helpers/clients/writer.ts';
import { assertExit, writeTo } from '../../helpers/commands/recover-command.ts';
import { MAIN, runPicket, startPicket } from '../../helpers/commands/run-picket.ts';
import { awaitEqualZxids, awaitLeader, connectStringOf } from '../../helpers/servers/ensemble.ts';
import { PicketEnsemble, type PicketOptions, STABLE_LEADER } from '../../helpers/servers/picket.ts';
import {
  connectSuperUser,
  linesOf,
  RECONFIG_LINES,
  reconfigureWhenReady,
} from '../../helpers/servers/reconfigurable.ts';
import { stageLines } from '../../helpers/servers/secured-ensemble.ts';
import { until } from '../../helpers/system/processes.ts';
import { Scratch } from '../lab/killed/scratch.ts';

const SIDS = [1, 2, 3];
const WAIT_MS = 60_000;

function awaitEnsembleId(ensemble: PicketEnsemble, sid: number): Promise<string> {
  return until(`the ensemble id of server ${sid}`, WAIT_MS, async () => {
    const response = await fourLetter(ensemble.server(sid).clientPort, 'brds');
    return /"ensembleId":"(\w+)"/.exec(response)?.[1];
  });
}

/** Upgrades, rolls back and upgrades again under load. `prepare` runs on the release. */
async function upgradeAndRollBack(
  t: TestContext,
  options: PicketOptions = {},
  prepare?: (ensemble: PicketEnsemble) => Promise<void>,
): Promise<void> {
  const old = buildReleased(LAST_RELEASE).main;
  const main = new Map(SIDS.map((sid) => [sid, old]));
  const ensemble = await PicketEnsemble.start(3, { config: STABLE_LEADER, ...options, main });
  // Each session begins on another server.
  const writers = SIDS.map((sid) => {
    const order = [sid, ...SIDS.filter((it) => it !== sid)];
    return new Writer(`from-${sid}`, connectStringOf(ensemble, order), WAIT_MS, {
      shuffle: (it) => it,
    });
  });
  let isDone = false;
  t.after(async () => {
    isDone = true;
    await Promise.all(writers.map(({ client }) => client.close()));
    await ensemble.stop();
  });
  await writeTo(ensemble, SIDS, LOAD);
  const owners = new Map<string, bigint>();
  for (const writer of writers) {
    await writer.start();
    const flags = CreateMode.ephemeral;
    owners.set(
      await writer.client.create(`${writer.root}-alive`, '', { flags }),
      writer.client.sessionId,
    );
  }
  const writes = Promise.all(writers.map((it) => it.run(() => !isDone, LIGHT_MS)));

  async function switchAll(program: string, version: string): Promise<void> {
    const leader = await awaitLeader(ensemble);
    const order = [...SIDS.filter((sid) => sid !== leader), leader];
    for (const sid of order) {
      // Each version must also recover the other's data after a crash.
      await ensemble.kill(sid, sid === order[0] ? 'SIGKILL' : 'SIGTERM');
      main.set(sid, program);
      await ensemble.restart(sid);
      for (const writer of writers) {
        const before = writer.acknowledged;
        await until('further writes', WAIT_MS, () => writer.acknowledged > before + 5);
      }
      const { clientPort } = ensemble.server(sid);
      const report = await until('srvr', WAIT_MS, () => serverReport(clientPort));
      assert.ok(report.version.includes(`picket-${version}`), report.version);
      assert.match(report.mode, /follower|leader/);
    }
  }
  await prepare?.(ensemble);
  const id = await awaitEnsembleId(ensemble, 1);
  await switchAll(MAIN, packageVersion());
  await switchAll(old, LAST_RELEASE.version);
  await switchAll(MAIN, packageVersion());
  for (const sid of SIDS) assert.equal(await awaitEnsembleId(ensemble, sid), id);
  isDone = true;
  await writes;
  const tree = await assertEqualTrees(ensemble);
  for (const writer of writers) writer.assertAllApplied(tree);
  assert.deepEqual(
    writers.map(({ client }) => client.sessionId),
    [...owners.values()],
  );
  for (const [znode, id] of owners) assert.equal(tree.get(znode)?.ephemeralOwner.toBigInt(), id);
}

async function promoteObserver(ensemble: PicketEnsemble): Promise<void> {
  const client = await connectSuperUser(ensemble, await awaitLeader(ensemble));
  const joiningServers = linesOf([{ ...ensemble.server(3), observer: false }]);
  await reconfigureWhenReady(client, { joiningServers }).finally(() => client.close());
  await until('server 3 to vote', WAIT_MS, async () =>
    /follower|leader/.test((await ensemble.mode(3)) ?? ''),
  );
}

const skip = releaseSkipReason(LAST_RELEASE) ?? false;
describe(`upgrade from ${LAST_RELEASE.version} and rollback`, { skip, concurrency: true }, () => {
  test('every acknowledged write and every session survive, even with a kill', async (t) => {
    await upgradeAndRollBack(t);
  });

  test('they also survive in a reconfigured ensemble that requires cluster TLS', async (t) => {
    const config = [...RECONFIG_LINES, ...stageLines('require'), ...STABLE_LEADER];
    const options = { config, observers: 1, clientAddresses: true };
    await upgradeAndRollBack(t, options, promoteObserver);
  });

  for (const older of ['followers', 'observer']) {
    test(`an observer leaves a silent leader before syncLimit, with older ${older}`, async (t) => {
      const main = new Map<number, string>();
      const ensemble = await PicketEnsemble.start(4, { main, observers: 1, syncLimit: 1000 });
      t.after(() => ensemble.stop());
      const first = await awaitLeader(ensemble);
      for (const sid of older === 'observer' ? [4] : SIDS.filter((it) => it !== first)) {
        await ensemble.kill(sid);
        main.set(sid, buildReleased(LAST_RELEASE).main);
        await ensemble.restart(sid);
      }
      const observedLeader = async (): Promise<number | undefined> =>
        JSON.parse(await fourLetter(ensemble.server(4).clientPort, 'brds')).leaderSid ?? undefined;
      const leader = await until('the observer to serve', WAIT_MS, observedLeader);
      await ensemble.kill(leader, 'SIGSTOP');
      await until('the observer to join the next leader', WAIT_MS, async () => {
        return ((await observedLeader()) ?? leader) !== leader;
      });
      await ensemble.kill(leader);
    });
  }

  test('a member that was off while the others were upgraded rejoins with their id', async (t) => {
    const main = new Map(SIDS.map((sid) => [sid, buildReleased(LAST_RELEASE).main]));
    const ensemble = await PicketEnsemble.start(3, { main });
    t.after(() => ensemble.stop());
    await ensemble.kill(3);
    for (const sid of [1, 2]) {
      await ensemble.kill(sid);
      main.set(sid, MAIN);
      await ensemble.restart(sid);
    }
    const id = await awaitEnsembleId(ensemble, 1);
    await ensemble.restart(3);
    await ensemble.kill(3);
    main.set(3, MAIN);
    await ensemble.restart(3);
    assert.equal(await awaitEnsembleId(ensemble, 3), id);
  });

  test('the lab scenario "upgrade" passes', async (t) => {
    const scratch = new Scratch();
    t.after(() => scratch.remove());
    const other = buildReleased(LAST_RELEASE).directory;
    const flags = ['--other', other, '--boards', 'processes', '--reports', scratch.dir, '--json'];
    const lab = startPicket(['lab', 'run', 'upgrade', ...flags]);
    t.after(() => lab.stop());
    assert.equal((await lab.exited).code, 0, lab.output);
    const record: RunRecord = JSON.parse(/^\{.*$/m.exec(lab.output)?.[0] ?? '');
    const labels = record.events.flatMap((event) => (event.type === 'fault' ? [event.label] : []));
    assert.deepEqual(labels, [...SIDS.map(() => 'upgrade'), ...SIDS.map(() => 'rollback')]);
  });
});

const earlier = findRelease('0.3.0');

test(`servers of ${earlier.version} are all stopped, and start again with their data`, {
  skip: releaseSkipReason(earlier) ?? false,
}, async (t) => {
  const main = new Map(SIDS.map((sid) => [sid, buildReleased(earlier).main]));
  const ensemble = await PicketEnsemble.start(3, { config: STABLE_LEADER, main });
  t.after(() => ensemble.stop());
  const client = await connectClient(ensemble, SIDS);
  for (let i = 0; i < 100; i += 1) await client.create(`/znode-${i}`, `${i}`);
  await client.setData('/znode-0', 'changed');
  await client.delete('/znode-1');
  await client.close();
  await awaitEqualZxids(ensemble);
  const tree = await assertEqualTrees(ensemble);
  const id = await awaitEnsembleId(ensemble, 1);

  const configFile = path.join(ensemble.server(1).dir, 'zoo.cfg');
  const restart = await runPicket(['restart', '--config', configFile, '--wait', '5s']);
  assertExit(restart, ExitCode.invalidInvocation, /it runs Picket 0\.3\.0.* stop all servers/);

  await Promise.all(SIDS.map((sid) => ensemble.kill(sid, 'SIGTERM')));
  main.clear();
  for (const sid of SIDS) await ensemble.restart(sid, false);
  await ensemble.awaitServing();
  assert.deepEqual(await assertEqualTrees(ensemble), tree);
  for (const sid of SIDS) assert.equal(await awaitEnsembleId(ensemble, sid), id);
  await writeTo(ensemble, SIDS, '/later');
});
