/**
 * `picket status` during a migration or an upgrade. ZooKeeper servers do not report board health,
 * but must still be counted.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fourLetter } from '../../helpers/admin/four-letter.ts';
import { MixedEnsemble } from '../../helpers/apache/mixed.ts';
import { buildReleased, LAST_RELEASE, releaseSkipReason } from '../../helpers/apache/released.ts';
import { picketOutput } from '../../helpers/commands/run-picket.ts';
import { picketStatus, statusJson } from '../../helpers/commands/status-command.ts';
import { interopTest, onApache, withEnsemble } from '../../helpers/interop/harness.ts';
import { awaitLeader } from '../../helpers/servers/ensemble.ts';
import { PicketEnsemble, STABLE_LEADER } from '../../helpers/servers/picket.ts';
import { until } from '../../helpers/system/processes.ts';

const WAIT_MS = 20_000;

if (!onApache) {
  interopTest(
    'picket status with ZooKeeper servers, one of which is the leader',
    ['zookeeper'],
    async () => {
      const mixed = MixedEnsemble.start({
        apache: 2,
        picket: 1,
        first: 'apache',
        clientAddresses: true,
        picketConfig: ['picket.trial=true'],
      });
      await withEnsemble(mixed, async (ensemble) => {
        const { clientPort } = ensemble.server(3);
        const leader = (await ensemble.leader()) ?? 0;
        const other = 3 - leader;
        const healthy = await until('the ensemble to be healthy', WAIT_MS, async () => {
          const status = await statusJson(clientPort);
          return status.code === 0 && status;
        });
        assert.deepEqual([healthy.leaderSid, healthy.mayFail], [leader, 1]);
        assert.deepEqual(
          healthy.boards.map(({ health }) => health),
          [null, null, 'sound'],
        );
        await ensemble.kill(other);
        await until('the other server to be offline', WAIT_MS, async () => {
          const { code, boards, mayFail } = await statusJson(clientPort);
          return code === 30 && boards[other - 1]?.role === 'offline' && mayFail === 0;
        });
        const { code, output } = await picketStatus(ensemble.server(leader).clientPort);
        assert.equal(code, 32);
        assert.match(output, /runs Apache ZooKeeper 3\.\d+\.\d+\.$.*^Mode: leader$/ms);
      });
    },
  );

  interopTest(
    'the first step of a migration, with the default whitelist and unknown client ports',
    ['zookeeper'],
    async () => {
      const config = ['4lw.commands.whitelist=srvr'];
      const plan = { apache: 2, picket: 1, apacheConfig: config, picketConfig: config };
      await withEnsemble(MixedEnsemble.start({ ...plan, first: 'apache' }), async (ensemble) => {
        const { clientPort } = ensemble.server(3);
        const leader = await ensemble.leader();
        // The ZooKeeper servers have just sent the newcomer their votes of the last election.
        const { boards } = JSON.parse(await fourLetter(clientPort, 'brds'));
        assert.deepEqual(rolesOf(boards), [null, null, 'following']);
        assert.deepEqual(rolesOf((await statusJson(clientPort)).boards), [
          ...[1, 2].map((sid) => (sid === leader ? 'leading' : null)),
          'following',
        ]);
        for (const { sid, clientPort } of ensemble.servers) {
          const output = await picketOutput(['4lw', 'srvr', '--server', `127.0.0.1:${clientPort}`]);
          assert.match(output, sid === leader ? /^Mode: leader$/m : /^Mode: follower$/m);
        }
      });
    },
  );
}

function rolesOf(boards: readonly { role: string | null }[]): (string | null)[] {
  return boards.map(({ role }) => role);
}

test(`picket status with a ${LAST_RELEASE.version} server in the ensemble`, {
  skip: releaseSkipReason(LAST_RELEASE) ?? false,
}, async () => {
  const released = buildReleased(LAST_RELEASE);
  const ensemble = await PicketEnsemble.start(3, {
    main: new Map([[3, released.main]]),
    clientAddresses: true,
    config: [...STABLE_LEADER, 'picket.trial=true'],
  });
  try {
    for (const isOldLeading of [true, false]) {
      await until('the intended server to lead', WAIT_MS, async () => {
        const leader = await awaitLeader(ensemble);
        if ((leader === 3) === isOldLeading) return true;
        await ensemble.kill(leader, 'SIGUSR2');
        return false;
      });
      await until('the ensemble to be healthy', WAIT_MS, async () => {
        const { code, mayFail, boards } = await statusJson(ensemble.server(1).clientPort);
        const [first, , old] = boards;
        return code === 0 && mayFail === 1 && first?.health === 'sound' && old?.health === 'sound';
      });
    }
    const { code, output } = await picketStatus(ensemble.server(3).clientPort);
    assert.equal(code, 0, output);
  } finally {
    await ensemble.stop();
  }
});
