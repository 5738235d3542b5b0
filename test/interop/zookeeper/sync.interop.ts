/**
 * The confirmation of syncs in an ensemble of a ZooKeeper server, a 0.2.0 server and a current one.
 * Each of the older two can confirm as a follower. As leaders they do not, and the probe shows it.
 */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { test } from 'node:test';
import { SYNC_CONFIRMED_PATH, SYNC_PROBE_PATH } from '../../../node/core/request/sync-probe.ts';
import { apacheUnavailableReason } from '../../helpers/apache/apache.ts';
import { MixedEnsemble } from '../../helpers/apache/mixed.ts';
import { buildReleased, RELEASES, releaseSkipReason } from '../../helpers/apache/released.ts';
import { awaitPendingSyncs, openSession, syncPath } from '../../helpers/clients/sync-probe.ts';
import { awaitEqualZxids, awaitLeader } from '../../helpers/servers/ensemble.ts';
import { until } from '../../helpers/system/processes.ts';

const [APACHE, RELEASED, CURRENT] = [1, 2, 3];
/** Suspended followers and idle sessions do not time out. */
const PATIENT = ['syncLimit=120', 'maxSessionTimeout=600000'];

const release = RELEASES.find(({ version }) => version === '0.2.0');
assert.ok(release !== undefined);
const skip = apacheUnavailableReason() ?? releaseSkipReason(release) ?? false;

test('ZooKeeper and 0.2.0 followers confirm syncs; such leaders do not', { skip }, async (t) => {
  const ensemble = await MixedEnsemble.start({
    apache: 1,
    picket: 2,
    first: 'picket',
    apacheConfig: PATIENT,
    picketConfig: PATIENT,
    picketMain: new Map([[RELEASED, buildReleased(release).main]]),
  });
  t.after(() => ensemble.stop());
  const connect = async (sid: number) => {
    const client = await openSession(ensemble.server(sid));
    t.after(() => client.drop());
    return client;
  };
  /** Among servers with equal histories, the highest sid wins the election. */
  const restartLeader = async (leader: number): Promise<number> => {
    await awaitEqualZxids(ensemble);
    await ensemble.kill(leader);
    const next = await awaitLeader(ensemble, leader);
    await ensemble.restart(leader);
    await ensemble.awaitServing();
    return next;
  };
  for (let leader = await awaitLeader(ensemble); leader !== CURRENT; ) {
    leader = await restartLeader(leader);
  }

  const local = await connect(CURRENT);
  for (const [voter, other] of [
    [APACHE, RELEASED],
    [RELEASED, APACHE],
  ] as const) {
    const remote = await connect(voter);
    await ensemble.kill(other, 'SIGSTOP');
    await awaitStopped(ensemble.pid(other));
    for (let i = 0; i < 50; i += 1) {
      // An older follower echoes the probe, although its leader has confirmed it.
      const paths = await Promise.all([syncPath(local), syncPath(remote)]);
      assert.deepEqual(paths, [SYNC_CONFIRMED_PATH, SYNC_PROBE_PATH]);
    }
    await ensemble.kill(voter, 'SIGSTOP');
    await awaitStopped(ensemble.pid(voter));
    const synced = syncPath(local);
    await awaitPendingSyncs(ensemble.server(CURRENT), 1);
    await ensemble.kill(voter, 'SIGCONT');
    assert.equal(await synced, SYNC_CONFIRMED_PATH);
    await ensemble.kill(other, 'SIGCONT');
  }

  assert.equal(await restartLeader(CURRENT), RELEASED);
  assert.equal(await syncPath(await connect(CURRENT)), SYNC_PROBE_PATH);

  // ZooKeeper wins the next election, because it has a session that the current server lacks.
  await ensemble.kill(CURRENT);
  await connect(APACHE);
  await ensemble.kill(RELEASED);
  await ensemble.restart(CURRENT);
  assert.equal(await awaitLeader(ensemble), APACHE);
  assert.equal(await syncPath(await connect(CURRENT)), SYNC_PROBE_PATH);
});

/** SIGSTOP takes effect some time after it is sent, one thread at a time. */
async function awaitStopped(pid: number | undefined): Promise<void> {
  const tasks = `/proc/${pid}/task`;
  const isStopped = (id: string): boolean => {
    try {
      return fs.readFileSync(`${tasks}/${id}/stat`, 'utf8').includes(') T ');
    } catch {
      // The thread has exited since it was listed.
      return false;
    }
  };
  await until('the server to be suspended', 20_000, () => fs.readdirSync(tasks).every(isStopped));
}
