/** Disk replacement: real servers that restart with an empty dataDir. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { test } from 'node:test';
import { assertEqualTrees, connectClient } from '../../helpers/clients/client-tree.ts';
import { LOAD, STEADY_MS, Writer } from '../../helpers/clients/writer.ts';
import { awaitLeader, logsOf } from '../../helpers/servers/ensemble.ts';
import { PicketEnsemble, STABLE_LEADER } from '../../helpers/servers/picket.ts';
import { until } from '../../helpers/system/processes.ts';

const WAIT_MS = 60_000;
const REGAINED = /synchronized and has regained its vote/;

function dataDirOf(ensemble: PicketEnsemble, sid: number): string {
  return path.join(ensemble.server(sid).dir, 'data');
}

/** Only `myid` remains, as after a first boot with a new SD card. */
async function replaceDisk(ensemble: PicketEnsemble, sid: number): Promise<void> {
  await ensemble.kill(sid);
  const dataDir = dataDirOf(ensemble, sid);
  fs.rmSync(dataDir, { recursive: true });
  fs.mkdirSync(dataDir);
  fs.writeFileSync(path.join(dataDir, 'myid'), `${sid}\n`);
}

test('no write is lost when a disk is replaced under load and then another server dies', async (context) => {
  const ensemble = await PicketEnsemble.start(3, { config: STABLE_LEADER });
  context.after(() => ensemble.stop());
  const first = await connectClient(ensemble, [1, 2, 3]);
  await first.create(LOAD, '');
  await first.close();
  const writers = [1, 2, 3].map((name) => new Writer(String(name), ensemble.connectString));
  await Promise.all(writers.map((writer) => writer.start()));
  let isDone = false;
  const runs = Promise.all(writers.map((writer) => writer.run(() => !isDone, STEADY_MS)));
  runs.catch(() => undefined);

  const acknowledged = (): number => writers.reduce((sum, writer) => sum + writer.acknowledged, 0);
  const awaitMoreWrites = async (): Promise<void> => {
    const target = acknowledged() + 300;
    await Promise.race([until(`${target} writes`, WAIT_MS, () => acknowledged() >= target), runs]);
  };
  for (let round = 1; round <= 2; round += 1) {
    await awaitMoreWrites();
    const leader = await awaitLeader(ensemble);
    const sid = [1, 2, 3].find((other) => other !== leader) ?? 0;
    await replaceDisk(ensemble, sid);
    await awaitMoreWrites();
    fs.rmSync(path.join(ensemble.server(sid).dir, 'peer.log'));
    await ensemble.restart(sid, false);
    await until(`the vote of ${sid}`, WAIT_MS, () => REGAINED.test(ensemble.log(sid, 1000)));
    // Kill the leader, so that the repaired server must form a quorum with the other follower.
    await ensemble.kill(leader);
    await awaitMoreWrites();
    await ensemble.restart(leader);
  }
  isDone = true;
  await runs;
  await Promise.all(writers.map((writer) => writer.client.close()));
  const tree = await assertEqualTrees(ensemble);
  for (const writer of writers) writer.assertAllApplied(tree);
});

test('with two of three disks replaced, the ensemble waits for an initialize file', async (context) => {
  const ensemble = await PicketEnsemble.start(3, { config: STABLE_LEADER });
  context.after(() => ensemble.stop());
  const client = await connectClient(ensemble, [1, 2, 3]);
  await client.create('/kept', 'data');
  await client.close();
  await assertEqualTrees(ensemble);
  for (const sid of [2, 3]) await replaceDisk(ensemble, sid);
  for (const sid of [2, 3]) await ensemble.restart(sid, false);
  for (const sid of [2, 3]) {
    await until(`server ${sid} to log its missing vote`, WAIT_MS, () =>
      /this server has no vote/.test(ensemble.log(sid)),
    );
  }
  await until('server 1 to log the missing votes', WAIT_MS, () =>
    [2, 3].every((sid) => ensemble.log(1).includes(`server ${sid} has no vote`)),
  );
  assert.equal(await ensemble.leader(), undefined, logsOf(ensemble));

  await ensemble.kill(2);
  const marker = path.join(dataDirOf(ensemble, 2), 'initialize');
  fs.writeFileSync(marker, '');
  await ensemble.restart(2, false);
  await ensemble.awaitServing();
  assert.equal(await awaitLeader(ensemble), 1);
  assert.equal(fs.existsSync(marker), false);
  const tree = await assertEqualTrees(ensemble);
  assert.equal(String(tree.get('/kept')?.data), 'data');
});

test('a new ensemble starts when its last server is online', async (context) => {
  const ensemble = await PicketEnsemble.start(3, { wait: false });
  context.after(() => ensemble.stop());
  await ensemble.kill(1);
  await until('a candidate to wait for 1', WAIT_MS, () =>
    [2, 3].some((sid) =>
      /starts once all its servers are online.*; missing: 1"/.test(ensemble.log(sid)),
    ),
  );
  assert.equal(await ensemble.leader(), undefined, logsOf(ensemble));
  await ensemble.restart(1);
  await ensemble.awaitServing();
});
