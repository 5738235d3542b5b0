/**
 * A server whose tree differs from the quorum's halts without affecting the others. It rejoins only
 * with a leader's tree, and its old data is kept for diagnosis.
 */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { test } from 'node:test';
import { ExitCode } from '../../../node/server/runtime/exit-codes.ts';
import { corruptSnapshot } from '../../../node/tools/lab/course/corrupt-snapshot.ts';
import { assertEqualTrees, connectClient } from '../../helpers/clients/client-tree.ts';
import { awaitEqualZxids, awaitLeader } from '../../helpers/servers/ensemble.ts';
import { PicketEnsemble, STABLE_LEADER } from '../../helpers/servers/picket.ts';
import { until } from '../../helpers/system/processes.ts';

const WAIT_MS = 60_000;
const ZNODE = '/what-counts';
const ORIGINAL = 'right';
const CORRUPTED = 'wrong';

async function startEnsemble(
  voters: number,
  observers: number,
  onCleanup: (cleanup: () => Promise<void>) => void,
): Promise<PicketEnsemble> {
  const ensemble = await PicketEnsemble.start(voters + observers, {
    observers,
    config: STABLE_LEADER,
  });
  onCleanup(() => ensemble.stop());
  const client = await connectClient(ensemble, [await awaitLeader(ensemble)]);
  await client.create(ZNODE, ORIGINAL);
  await client.close();
  await awaitEqualZxids(ensemble);
  return ensemble;
}

function dataDirOf(ensemble: PicketEnsemble, sid: number): string {
  return path.join(ensemble.server(sid).dir, 'data');
}

async function awaitDivergence(ensemble: PicketEnsemble, sid: number): Promise<void> {
  await until(`server ${sid} to exit`, WAIT_MS, () => ensemble.pid(sid) === undefined);
  assert.equal(ensemble.exitCode(sid), ExitCode.diverged, ensemble.log(sid));
  assert.match(ensemble.log(sid), /halting: the tree differs from that of a quorum at 0x/);
  const markers = fs.readdirSync(path.join(dataDirOf(ensemble, sid), 'diverged'));
  assert.deepEqual(markers, ['found']);
}

/** Asserts that the server rejoins by snapshot and keeps its old data in `diverged`. */
async function assertRejoins(ensemble: PicketEnsemble, sid: number): Promise<void> {
  const dataDir = dataDirOf(ensemble, sid);
  const diverged = path.join(dataDir, 'diverged');
  const before = readDataFiles(dataDir);
  await ensemble.restart(sid);
  await assertEqualTrees(ensemble);
  const leader = await awaitLeader(ensemble);
  const syncModes = [
    ...ensemble.log(leader, 10_000).matchAll(new RegExp(`server ${sid} with ([A-Z]+)`, 'g')),
  ];
  assert.equal(syncModes.at(-1)?.[1], 'SNAP');
  assert.ok(fs.existsSync(path.join(diverged, 'resynchronised')));
  assert.deepEqual(readDataFiles(diverged), before);
}

/** Journal and snapshots, byte for byte. */
function readDataFiles(directory: string): Map<string, Buffer> {
  const files = new Map<string, Buffer>();
  for (const folder of ['journal', 'snapshots']) {
    for (const name of fs.readdirSync(path.join(directory, folder))) {
      files.set(`${folder}/${name}`, fs.readFileSync(path.join(directory, folder, name)));
    }
  }
  assert.ok(files.size >= 2, 'a journal and a snapshot');
  return files;
}

async function readZnodeData(ensemble: PicketEnsemble, sid: number): Promise<string> {
  const client = await connectClient(ensemble, [sid]);
  const { data } = await client.getData(ZNODE);
  await client.close();
  return String(data);
}

for (const [role, observers] of [
  ['follower', 0],
  ['observer', 1],
] as const) {
  test(`a diverged ${role} halts, and no other server is affected`, async (context) => {
    const ensemble = await startEnsemble(3, observers, (cleanup) => context.after(cleanup));
    const leader = await awaitLeader(ensemble);
    const others = [1, 2, 3, 4].slice(0, 3 + observers).filter((sid) => sid !== leader);
    const sid = others.at(observers === 0 ? 0 : -1) ?? 0;
    const healthy = ensemble.servers.map((server) => server.sid).filter((other) => other !== sid);
    const pids = healthy.map((other) => ensemble.pid(other));
    const client = await connectClient(ensemble, [leader]);
    context.after(() => client.close());
    await ensemble.kill(sid);
    await corruptSnapshot(dataDirOf(ensemble, sid), sid, ZNODE, CORRUPTED);
    await ensemble.restart(sid, false);
    await awaitDivergence(ensemble, sid);
    // The leader, the processes and the session are unchanged.
    await client.create('/meanwhile', '');
    assert.equal(await ensemble.leader(), leader);
    assert.deepEqual(
      healthy.map((other) => ensemble.pid(other)),
      pids,
    );
    await assertRejoins(ensemble, sid);
    assert.equal(await readZnodeData(ensemble, sid), ORIGINAL);
  });
}

test('a diverged leader halts, and another server leads', async (context) => {
  const ensemble = await startEnsemble(3, 0, (cleanup) => context.after(cleanup));
  // Server 2 sits out the election, so that server 3 wins it however late it starts.
  await ensemble.kill(2, 'SIGSTOP');
  for (const sid of [1, 3]) await ensemble.kill(sid);
  // With equal histories, the largest sid wins.
  await corruptSnapshot(dataDirOf(ensemble, 3), 3, ZNODE, CORRUPTED);
  await Promise.all([1, 3].map((sid) => ensemble.restart(sid)));
  assert.equal(await ensemble.mode(3), 'leader');
  await ensemble.kill(2, 'SIGCONT');
  await awaitDivergence(ensemble, 3);
  await awaitLeader(ensemble);
  for (const sid of [1, 2]) assert.equal(await readZnodeData(ensemble, sid), ORIGINAL);
  await assertRejoins(ensemble, 3);
  assert.equal(await readZnodeData(ensemble, 3), ORIGINAL);
});
