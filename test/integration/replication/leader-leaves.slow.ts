/**
 * Ways to lose a leader other than SIGKILL: shutdown, leadership transfer, a hang and a dying gasp.
 * Writers on the other servers lose nothing, and no server waits for syncLimit, which is at least
 * a minute here.
 */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { after, before, test } from 'node:test';
import { connectClient, readTree } from '../../helpers/clients/client-tree.ts';
import { LOAD, Writer } from '../../helpers/clients/writer.ts';
import {
  awaitEqualZxids,
  awaitLeader,
  connectStringOf,
  logsOf,
} from '../../helpers/servers/ensemble.ts';
import { PicketEnsemble } from '../../helpers/servers/picket.ts';
import { unlessShipped } from '../../helpers/servers/timeouts.ts';
import { until, withTimeout } from '../../helpers/system/processes.ts';
import { tempDir } from '../../helpers/system/temp-dir.ts';

const WAIT_MS = 60_000;
const SIDS = [1, 2, 3];

let dir = '';
let ensemble: PicketEnsemble;
let rounds = 0;

before(async () => {
  dir = tempDir();
  const keyFile = path.join(dir, 'key');
  fs.writeFileSync(keyFile, 'a key that all peers of this test share\n');
  ensemble = await PicketEnsemble.start(3, {
    syncLimit: 120,
    // Only the hung leader may time out, not one that a busy machine delays.
    config: [
      ...unlessShipped('picket.heartbeat.limitMs=4000', 'picket.leader.stallLimitMs=0'),
      `picket.cluster.keyFile=${keyFile}`,
    ],
  });
  const first = new Writer('first', ensemble.connectString);
  await first.client.connect();
  await first.client.create(LOAD, '');
  await first.client.close();
});

after(() => ensemble.stop());

/**
 * Writes through the followers while `removeLeader` removes the leader; returns the old and new
 * leader.
 */
async function failOverUnderLoad(
  removeLeader: (leader: number) => Promise<void>,
): Promise<[number, number]> {
  await ensemble.awaitServing(SIDS);
  const leader = await awaitLeader(ensemble);
  rounds += 1;
  const survivors = SIDS.filter((sid) => sid !== leader);
  const writers = survivors.map(
    (sid) => new Writer(`${rounds}-${sid}`, connectStringOf(ensemble, [sid])),
  );
  await Promise.all(writers.map((writer) => writer.start()));
  let isDone = false;
  const runs = Promise.all(writers.map((writer) => writer.run(() => !isDone)));
  const awaitWrites = async (what: string): Promise<void> => {
    const counts = writers.map((writer) => writer.acknowledged + 20);
    await until(what, WAIT_MS, () => writers.every((w, i) => w.acknowledged >= (counts[i] ?? 0)));
  };
  try {
    await awaitWrites('writes before the failover');
    await removeLeader(leader);
    const next = await awaitLeader(ensemble, leader);
    await awaitWrites('writes after the failover');
    isDone = true;
    await withTimeout(WAIT_MS, 'the writers to finish', runs);
    const reader = await connectClient(ensemble, survivors);
    const tree = await readTree(reader);
    await reader.close();
    for (const writer of writers) writer.assertAllApplied(tree);
    return [leader, next];
  } catch (error) {
    throw new Error(`${error}\n${logsOf(ensemble)}`, { cause: error });
  } finally {
    isDone = true;
    await Promise.all(writers.map((writer) => writer.client.close()));
  }
}

test('a leader transfers leadership before it shuts down', async () => {
  const [leader, next] = await failOverUnderLoad((sid) => ensemble.kill(sid, 'SIGTERM'));
  const log = ensemble.log(leader, 400);
  const transferIndex = log.indexOf('leadership transfer: this server is stopping');
  assert.ok(transferIndex !== -1, log);
  // Its wait is limited, so it may stop before it has synchronized.
  assert.match(log.slice(transferIndex), new RegExp(`("leader":|following server )${next}`));
  assert.match(log, /"exitCode":0/);
  await ensemble.restart(leader);
});

test('a leader becomes a follower after a requested leadership transfer', async () => {
  const [leader, next] = await failOverUnderLoad((sid) => ensemble.kill(sid, 'SIGUSR2'));
  assert.notEqual(leader, next);
  await until(
    'the former leader to follow',
    WAIT_MS,
    async () => (await ensemble.mode(leader)) === 'follower',
  );
  assert.equal(await ensemble.leader(), next);
  await awaitEqualZxids(ensemble);
});

test('a follower ignores a request for a leadership transfer', async () => {
  const leader = await awaitLeader(ensemble);
  const follower = SIDS.find((sid) => sid !== leader) ?? 0;
  await ensemble.kill(follower, 'SIGUSR2');
  const writer = new Writer(`${leader}-unmoved`, connectStringOf(ensemble, [follower]));
  await writer.start();
  await writer.client.close();
  assert.equal(await ensemble.leader(), leader);
});

test('a hung leader is detected long before syncLimit', async () => {
  const [leader, next] = await failOverUnderLoad((sid) => ensemble.kill(sid, 'SIGSTOP'));
  assert.match(ensemble.log(next, 400), new RegExp(`leader ${leader} did not respond for \\d+ ms`));
  await ensemble.kill(leader, 'SIGCONT');
  await until(
    'the former leader to follow',
    WAIT_MS,
    async () => (await ensemble.mode(leader)) === 'follower',
  );
  await awaitEqualZxids(ensemble);
});

test('a leader that is losing power sends a dying gasp and exits with code 26', async () => {
  const [leader, next] = await failOverUnderLoad((sid) => ensemble.kill(sid, 'SIGPWR'));
  // The datagram and the TCP close travel separately, so either may arrive first.
  const expectedLine = `${leader} is stopping: SIGPWR: the power is failing`;
  await until('the dying gasp', WAIT_MS, () => ensemble.log(next, 400).includes(expectedLine));
  assert.equal(ensemble.exitCode(leader), 26);
  await ensemble.restart(leader);
  await awaitEqualZxids(ensemble);
});
