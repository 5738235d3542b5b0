/**
 * Servers that rejoin: slightly behind, far behind, with an empty disk, with an uncommitted tail,
 * and under load. Also covers taking snapshots and recovering from them.
 */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { test } from 'node:test';
import { serverReport } from '../../helpers/admin/four-letter.ts';
import { assertEqualTrees, connectClient } from '../../helpers/clients/client-tree.ts';
import { LOAD, STEADY_MS, Writer } from '../../helpers/clients/writer.ts';
import { awaitEqualZxids, awaitLeader } from '../../helpers/servers/ensemble.ts';
import { PicketEnsemble, type PicketOptions, STABLE_LEADER } from '../../helpers/servers/picket.ts';
import { until, withTimeout } from '../../helpers/system/processes.ts';

const WAIT_MS = 60_000;
const BIG_BYTES = 100_000;
const PATIENT = { tickTimeMs: 2000, config: STABLE_LEADER };

async function startEnsemble(
  onCleanup: (cleanup: () => Promise<void>) => void,
  options: PicketOptions = {},
): Promise<PicketEnsemble> {
  const ensemble = await PicketEnsemble.start(3, options);
  onCleanup(() => ensemble.stop());
  return ensemble;
}

/** Creates `count` znodes of `bytes` each under `home`, through the servers `sids`. */
async function fill(
  ensemble: PicketEnsemble,
  sids: readonly number[],
  home: string,
  count: number,
  bytes = 10,
): Promise<void> {
  const client = await connectClient(ensemble, sids);
  await client.create(home, '');
  const data = Buffer.alloc(bytes, home);
  for (let at = 0; at < count; at += 20) {
    const batch = Array.from({ length: Math.min(20, count - at) }, (_, i) => at + i);
    await Promise.all(batch.map((i) => client.create(`${home}/${i}`, data)));
  }
  await client.close();
}

/** How the leader last synchronized `sid`. */
function lastSyncMode(ensemble: PicketEnsemble, leader: number, sid: number): string | undefined {
  const pattern = new RegExp(`synchronizing server ${sid} with (DIFF|TRUNC|SNAP)`, 'g');
  return [...ensemble.log(leader, 100_000).matchAll(pattern)].at(-1)?.[1];
}

function otherThan(sid: number): number[] {
  return [1, 2, 3].filter((it) => it !== sid);
}

async function findLeaderAndFollower(
  ensemble: PicketEnsemble,
): Promise<[leader: number, follower: number]> {
  const leader = await awaitLeader(ensemble);
  return [leader, otherThan(leader)[0] ?? 0];
}

/** Kills all servers once the leader has proposed these creates, which no follower has read. */
async function killWithUncommittedTail(
  ensemble: PicketEnsemble,
  leader: number,
  znodes: readonly string[],
): Promise<void> {
  const client = await connectClient(ensemble, [leader]);
  // A leader whose followers are dead may stop proposing before the writes arrive.
  for (const sid of otherThan(leader)) await ensemble.kill(sid, 'SIGSTOP');
  const writes = Promise.allSettled(znodes.map((znode) => client.create(znode, '')));
  await until('the proposals', WAIT_MS, async () => {
    const report = await serverReport(ensemble.server(leader).clientPort);
    return (report?.outstanding ?? 0) >= znodes.length;
  });
  await Promise.all(otherThan(leader).map((sid) => ensemble.kill(sid)));
  for (const { status } of await writes) assert.equal(status, 'rejected', 'no acknowledgment');
  await client.close();
  await ensemble.kill(leader);
}

test('a follower catches up by DIFF if slightly behind, and by SNAP if far behind', async (context) => {
  const ensemble = await startEnsemble((cleanup) => context.after(cleanup), PATIENT);
  const [leader, follower] = await findLeaderAndFollower(ensemble);
  await fill(ensemble, [leader], '/before', 20);
  await ensemble.kill(follower);
  await fill(ensemble, [leader], '/missed', 100);
  await ensemble.restart(follower);
  await assertEqualTrees(ensemble);
  assert.equal(lastSyncMode(ensemble, leader, follower), 'DIFF');

  await ensemble.kill(follower);
  // More than the 4 MiB of transactions that a leader keeps while no member is absent.
  await fill(ensemble, [leader], '/missed-much', 145, 31_000);
  await ensemble.restart(follower);
  await assertEqualTrees(ensemble);
  assert.equal(lastSyncMode(ensemble, leader, follower), 'DIFF');

  await ensemble.kill(follower);
  // More than four times the size of the tree.
  const client = await connectClient(ensemble, [leader]);
  for (let i = 0; i < 45; i += 1) await client.setData('/before', Buffer.alloc(500_000));
  await client.close();
  await ensemble.restart(follower);
  await assertEqualTrees(ensemble);
  assert.equal(lastSyncMode(ensemble, leader, follower), 'SNAP');

  // The received snapshot is on disk: the whole ensemble recovers from a restart.
  await Promise.all([1, 2, 3].map((sid) => ensemble.kill(sid)));
  for (const sid of [1, 2, 3]) await ensemble.restart(sid, false);
  await ensemble.awaitServing();
  const tree = await assertEqualTrees(ensemble);
  assert.equal([...tree.keys()].filter((it) => it.startsWith('/missed')).length, 247);
});

test('a server whose disk was replaced copies everything', async (context) => {
  const ensemble = await startEnsemble((cleanup) => context.after(cleanup));
  const [leader, follower] = await findLeaderAndFollower(ensemble);
  await fill(ensemble, [leader], '/a', 50);
  await fill(ensemble, [leader], '/big', 45, BIG_BYTES);
  for (const sid of [follower, leader]) {
    await ensemble.kill(sid);
    const data = path.join(ensemble.server(sid).dir, 'data');
    fs.rmSync(path.join(data, 'journal'), { recursive: true });
    fs.rmSync(path.join(data, 'snapshots'), { recursive: true });
    await awaitLeader(ensemble);
    await ensemble.restart(sid);
    await assertEqualTrees(ensemble);
  }
});

test('the uncommitted tail of a deposed leader is truncated when it rejoins', async (context) => {
  const ensemble = await startEnsemble((cleanup) => context.after(cleanup), PATIENT);
  const [leader, follower] = await findLeaderAndFollower(ensemble);
  await fill(ensemble, [leader], '/kept', 5);
  await awaitEqualZxids(ensemble);
  const lost = Array.from({ length: 10 }, (_, i) => `/lost-${i}`);
  await killWithUncommittedTail(ensemble, leader, lost);
  const others = otherThan(leader);
  for (const sid of others) await ensemble.restart(sid, false);
  await ensemble.awaitServing(others);
  await fill(ensemble, [follower], '/later', 5);
  await ensemble.restart(leader);
  const tree = await assertEqualTrees(ensemble);
  const newLeader = await awaitLeader(ensemble);
  assert.equal(lastSyncMode(ensemble, newLeader, leader), 'TRUNC');
  assert.deepEqual(
    [...tree.keys()].filter((it) => it.startsWith('/lost')),
    [],
  );
  assert.ok(tree.has('/later/4'));
});

test('an uncommitted tail is committed if the server that has it joins the election', async (context) => {
  const ensemble = await startEnsemble((cleanup) => context.after(cleanup), PATIENT);
  const [leader] = await findLeaderAndFollower(ensemble);
  await killWithUncommittedTail(ensemble, leader, ['/tail']);
  // One follower starts later: together they could elect a leader without the former one.
  const [first = 0, second = 0] = otherThan(leader);
  await Promise.all([leader, first].map((sid) => ensemble.restart(sid)));
  await ensemble.restart(second);
  const tree = await assertEqualTrees(ensemble);
  assert.ok(tree.has('/tail'), 'the server with the longest history leads');
});

test('a rolling restart under load loses no write', async (context) => {
  const ensemble = await startEnsemble((cleanup) => context.after(cleanup));
  const first = await connectClient(ensemble, [1, 2, 3]);
  await first.create(LOAD, '');
  await first.close();
  const writers = [0, 1, 2, 3].map((i) => new Writer(String(i), ensemble.connectString));
  await Promise.all(writers.map((writer) => writer.start()));
  let isDone = false;
  const runs = Promise.all(writers.map((writer) => writer.run(() => !isDone, STEADY_MS)));
  runs.catch(() => undefined);
  for (const [sid, signal] of [
    [1, 'SIGTERM'],
    [2, 'SIGKILL'],
    [3, 'SIGTERM'],
    [1, 'SIGKILL'],
  ] as const) {
    await ensemble.kill(sid, signal);
    const before = writers.map((writer) => writer.acknowledged);
    await until('each writer to make progress', WAIT_MS, () =>
      writers.every((writer, i) => writer.acknowledged > (before[i] ?? 0)),
    );
    await ensemble.restart(sid);
  }
  isDone = true;
  await withTimeout(WAIT_MS, 'the writers to finish', runs);
  await Promise.all(writers.map((writer) => writer.client.close()));
  const tree = await assertEqualTrees(ensemble);
  for (const writer of writers) writer.assertAllApplied(tree);
});

test('journal growth triggers snapshots, which are used for recovery and purge old segments', async (context) => {
  const config = ['picket.journal.segmentBytes=1048576'];
  const ensemble = await PicketEnsemble.start(1, { config });
  context.after(() => ensemble.stop());
  const data = path.join(ensemble.server(1).dir, 'data');
  const isSnapshot = (name: string): boolean => name.endsWith('.snap');
  const listFiles = (folder: string) => fs.readdirSync(path.join(data, folder));
  const client = await connectClient(ensemble, [1]);
  await client.create('/s', '');
  const block = Buffer.alloc(500_000, 7);
  const [oldest = ''] = listFiles('journal');
  const snapshotCount = (): number => ensemble.log(1, 10_000).split('wrote a snapshot').length - 1;
  // Overwrite one znode, so that the tree stays small while the journal grows.
  const endMs = Date.now() + WAIT_MS;
  while (snapshotCount() < 3) {
    assert.ok(Date.now() < endMs, 'three snapshots are taken while the journal grows');
    await client.setData('/s', block);
  }
  await until('the old segments to be purged', WAIT_MS, () => {
    return (
      listFiles('snapshots').filter(isSnapshot).length === 2 &&
      !listFiles('journal').includes(oldest)
    );
  });
  await client.setData('/s', 'the last');
  await client.close();
  await ensemble.kill(1);
  await ensemble.restart(1);
  const recovered = /"snapshot":"0x([0-9a-f]+)"[^\n]*"recovered"/;
  const zxids = ensemble
    .log(1, 10_000)
    .split('\n')
    .map((line) => recovered.exec(line)?.[1])
    .filter((zxid) => zxid !== undefined);
  assert.equal(zxids.length, 2);
  assert.notEqual(zxids[1], '0', 'the server started from a snapshot');
  const reader = await connectClient(ensemble, [1]);
  assert.equal(String((await reader.getData('/s')).data), 'the last');
  await reader.close();
});
