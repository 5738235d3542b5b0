/**
 * The picket_ensemble module against real ensembles whose servers fail and return. It must report
 * the state correctly, and wait until a server has everything that was committed before the call.
 */
import assert from 'node:assert/strict';
import { serverReport } from '../helpers/admin/four-letter.ts';
import { ApacheEnsemble } from '../helpers/apache/apache.ts';
import { LIGHT_MS, LOAD, Writer } from '../helpers/clients/writer.ts';
import { runModule } from '../helpers/commands/ansible.ts';
import { interopTest, withEnsemble } from '../helpers/interop/harness.ts';
import { awaitLeader, type Ensemble, hostPort } from '../helpers/servers/ensemble.ts';
import { PicketEnsemble, STABLE_LEADER } from '../helpers/servers/picket.ts';
import { tempDir } from '../helpers/system/temp-dir.ts';

interface Result {
  readonly changed: boolean;
  readonly failed: boolean;
  readonly msg?: string;
  readonly leader: number | null;
  readonly serving: boolean;
  readonly in_sync: boolean;
  readonly missing: readonly number[];
  readonly reached?: boolean;
  readonly why: string;
  readonly servers: readonly {
    readonly id: number;
    readonly mode: string | null;
    readonly is_picket: boolean;
  }[];
}

type Query = (args?: Readonly<Record<string, unknown>>, ...options: string[]) => Promise<Result>;

interopTest('picket_ensemble: three Picket servers and an observer', ['ansible'], () =>
  withEnsemble(PicketEnsemble.start(4, { observers: 1, config: STABLE_LEADER }), (ensemble) => {
    return withQuery(ensemble, [4], async (query) => {
      const leader = await awaitLeader(ensemble);
      const [stoppedSid = 0, other = 0] = [1, 2, 3].filter((sid) => sid !== leader);
      const healthy = await query();
      assert.equal(healthy.why, `Server ${leader} is the leader, and all 4 servers are in sync.`);
      assert.ok(healthy.servers.every(({ is_picket }) => is_picket));
      await ensemble.kill(stoppedSid);
      assert.equal((await query({ until: 'spare', board: stoppedSid })).reached, true);
      const unsafeResult = await query({ until: 'spare', board: other, timeout: 1 });
      assert.equal(unsafeResult.failed, true);
      assert.match(
        unsafeResult.msg ?? '',
        /^Timed out after 1 s waiting for .*: 1 of 3 voters would remain in sync/,
      );
      const checkResult = await query({ until: 'in_sync', board: stoppedSid }, '--check');
      assert.deepEqual([checkResult.failed, checkResult.reached], [false, false]);
      await assertCatchesUp(ensemble, stoppedSid, query);
    });
  }),
);

interopTest('picket_ensemble: three ZooKeeper servers', ['ansible', 'zookeeper'], () =>
  withEnsemble(ApacheEnsemble.start(3), (ensemble) =>
    withQuery(ensemble, [], async (query) => {
      const leader = await awaitLeader(ensemble);
      const healthy = await query({ until: 'in_sync', timeout: 30 });
      assert.equal(healthy.why, `Server ${leader} is the leader, and all 3 servers are in sync.`);
      assert.ok(healthy.servers.every(({ is_picket }) => !is_picket));
      const [first = 0, second = 0] = [1, 2, 3].filter((sid) => sid !== leader);
      await Promise.all([ensemble.kill(first), ensemble.kill(second)]);
      const noQuorumResult = await query({ until: 'serving', timeout: 1 });
      assert.deepEqual(
        [noQuorumResult.failed, noQuorumResult.serving, noQuorumResult.leader],
        [true, false, null],
      );
      assert.match(
        noQuorumResult.why,
        /^There is no leader, .* 1 of 3 voters responded, and a quorum needs 2/,
      );
    }),
  ),
);

function withQuery(
  ensemble: Ensemble,
  observers: readonly number[],
  body: (query: Query) => Promise<void>,
): Promise<void> {
  const servers = Object.fromEntries(ensemble.servers.map((it) => [it.sid, hostPort(it)]));
  const dir = tempDir();
  return body((args = {}, ...options) => {
    const all = { servers, observers, ...args };
    return runModule<Result>('picket.cluster.picket_ensemble', all, dir, ...options);
  });
}

/** Under write load, a restarted server must catch up with the state at the time of the call. */
async function assertCatchesUp(
  ensemble: Ensemble,
  stoppedSid: number,
  query: Query,
): Promise<void> {
  const others = ensemble.servers.filter(({ sid }) => sid !== stoppedSid).map(hostPort);
  const writer = new Writer('load', others.join(','), 20_000);
  await writer.client.connect();
  await writer.client.create(LOAD, '');
  await writer.start();
  let isDone = false;
  const load = writer.run(() => !isDone, LIGHT_MS);
  await ensemble.restart(stoppedSid, false);
  const leader = await awaitLeader(ensemble);
  const committed = await serverReport(ensemble.server(leader).clientPort);
  const syncResult = await query({ until: 'in_sync', board: stoppedSid, timeout: 60 });
  const restartedReport = await serverReport(ensemble.server(stoppedSid).clientPort);
  isDone = true;
  await load;
  await writer.client.close();
  assert.equal(syncResult.reached, true, syncResult.why);
  assert.ok(
    committed !== undefined &&
      restartedReport !== undefined &&
      restartedReport.zxid >= committed.zxid,
  );
}
