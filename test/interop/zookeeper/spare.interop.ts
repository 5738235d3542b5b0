/**
 * `picket spare` during a migration or an upgrade. ZooKeeper cannot report whether a board is safe
 * to take down, so each server is queried individually.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MixedEnsemble } from '../../helpers/apache/mixed.ts';
import { buildReleased, LAST_RELEASE, releaseSkipReason } from '../../helpers/apache/released.ts';
import { picketSpare, spareJson } from '../../helpers/commands/status-command.ts';
import { interopTest, onApache, withEnsemble } from '../../helpers/interop/harness.ts';
import { awaitLeader, type Ensemble } from '../../helpers/servers/ensemble.ts';
import { PicketEnsemble, STABLE_LEADER } from '../../helpers/servers/picket.ts';
import { until } from '../../helpers/system/processes.ts';

const WAIT_MS = 20_000;

/**
 * Queries server 3 and kills one of the others, after which no further server is safe to take down.
 */
async function testLosingOne(ensemble: Ensemble, killedSid: number): Promise<void> {
  const { clientPort } = ensemble.server(3);
  const survivorSid = 3 - killedSid;
  await until('each server to be safe to take down', WAIT_MS, async () => {
    const codes = await Promise.all([1, 2, 3].map((sid) => spareJson(sid, clientPort)));
    return codes.every(({ code }) => code === 0);
  });
  await ensemble.kill(killedSid);
  await until('the remaining servers to be required for the quorum', WAIT_MS, async () => {
    const { code, leaderSid } = await spareJson(survivorSid, clientPort);
    return code === 35 && leaderSid !== null;
  });
  assert.equal((await spareJson(killedSid, clientPort)).code, 0);
  assert.equal((await spareJson(3, clientPort)).code, 35);
}

if (!onApache) {
  interopTest(
    'picket spare with ZooKeeper servers, one of which is the leader',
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
        const leader = (await ensemble.leader()) ?? 0;
        await testLosingOne(ensemble, 3 - leader);
        const { code, output } = await picketSpare(3, ensemble.server(leader).clientPort);
        assert.equal(code, 32);
        assert.match(output, /cannot list the other servers/);
      });
    },
  );
}

test(`picket spare with servers of ${LAST_RELEASE.version}, one of which is the leader`, {
  skip: releaseSkipReason(LAST_RELEASE) ?? false,
}, async () => {
  const released = buildReleased(LAST_RELEASE);
  const ensemble = await PicketEnsemble.start(3, {
    main: new Map([1, 2].map((sid) => [sid, released.main])),
    clientAddresses: true,
    config: [...STABLE_LEADER, 'picket.trial=true'],
  });
  try {
    await until('a released server to be the leader', WAIT_MS, async () => {
      const leader = await awaitLeader(ensemble);
      if (leader !== 3) return true;
      await ensemble.kill(leader, 'SIGUSR2');
      return false;
    });
    await testLosingOne(ensemble, 3 - (await awaitLeader(ensemble)));
  } finally {
    await ensemble.stop();
  }
});
