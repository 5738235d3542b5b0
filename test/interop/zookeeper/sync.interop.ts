/** The confirmation of syncs beside ZooKeeper, which confirms as a follower but not as a leader. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { test } from 'node:test';
import { SYNC_CONFIRMED_PATH, SYNC_PROBE_PATH } from '../../../node/core/request/sync-probe.ts';
import { apacheUnavailableReason } from '../../helpers/apache/apache.ts';
import { MixedEnsemble } from '../../helpers/apache/mixed.ts';
import { awaitPendingSyncs, openSession, syncPath } from '../../helpers/clients/sync-probe.ts';
import { awaitEqualZxids, awaitLeader } from '../../helpers/servers/ensemble.ts';
import { until } from '../../helpers/system/processes.ts';

const [APACHE, OTHER, PICKET] = [1, 2, 3];
/** Suspended followers and idle sessions do not time out. */
const PATIENT = ['syncLimit=120', 'maxSessionTimeout=600000'];

const skip = apacheUnavailableReason() ?? false;

test('a ZooKeeper follower confirms syncs; such a leader does not', { skip }, async (t) => {
  const ensemble = await MixedEnsemble.start({
    apache: 1,
    picket: 2,
    first: 'picket',
    apacheConfig: PATIENT,
    picketConfig: PATIENT,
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
  for (let leader = await awaitLeader(ensemble); leader !== PICKET; ) {
    leader = await restartLeader(leader);
  }

  const local = await connect(PICKET);
  for (const [voter, other, remotePath] of [
    // ZooKeeper echoes the probe, although its leader has confirmed it.
    [APACHE, OTHER, SYNC_PROBE_PATH],
    [OTHER, APACHE, SYNC_CONFIRMED_PATH],
  ] as const) {
    const remote = await connect(voter);
    await ensemble.kill(other, 'SIGSTOP');
    await awaitStopped(ensemble.pid(other));
    for (let i = 0; i < 50; i += 1) {
      const paths = await Promise.all([syncPath(local), syncPath(remote)]);
      assert.deepEqual(paths, [SYNC_CONFIRMED_PATH, remotePath]);
    }
    await ensemble.kill(voter, 'SIGSTOP');
    await awaitStopped(ensemble.pid(voter));
    const synced = syncPath(local);
    await awaitPendingSyncs(ensemble.server(PICKET), 1);
    await ensemble.kill(voter, 'SIGCONT');
    assert.equal(await synced, SYNC_CONFIRMED_PATH);
    await ensemble.kill(other, 'SIGCONT');
  }

  assert.equal(await restartLeader(PICKET), OTHER);
  // ZooKeeper wins the next election, because it has a session that the restarted server lacks.
  await ensemble.kill(PICKET);
  await connect(APACHE);
  await ensemble.kill(OTHER);
  await ensemble.restart(PICKET);
  assert.equal(await awaitLeader(ensemble), APACHE);
  assert.equal(await syncPath(await connect(PICKET)), SYNC_PROBE_PATH);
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
