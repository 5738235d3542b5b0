/** Real processes: the server that would win every election cannot be dialed. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { claimPorts } from '../../helpers/net/ports.ts';
import { awaitLeader } from '../../helpers/servers/ensemble.ts';
import { PicketEnsemble } from '../../helpers/servers/picket.ts';
import { secretFile, stageLines } from '../../helpers/servers/secured-ensemble.ts';

test('all serve although the others have a wrong quorum port for the highest id', async (t) => {
  const [closedPort = 0] = await claimPorts(1);
  const ensemble = await PicketEnsemble.start(3, {
    quorumPortOf: ({ sid, quorumPort }) => (sid === 3 ? closedPort : quorumPort),
    wait: false,
  });
  t.after(() => ensemble.stop());
  await assertSurvivesLeader(ensemble);
  assert.match(ensemble.log(3, 1000), /stops being a candidate: too few servers connected/);
});

test('all serve although the highest id has only the old key in a rotation', async (t) => {
  const swapped = [
    ...stageLines('require', 'new'),
    `picket.cluster.secondKeyFile=${secretFile('old')}`,
  ];
  const ensemble = await PicketEnsemble.start(3, {
    configOf: (sid) => (sid === 3 ? stageLines('require', 'old') : swapped),
    wait: false,
  });
  t.after(() => ensemble.stop());
  await assertSurvivesLeader(ensemble);
});

/** Server 3 may start too late for the first election, but the second one needs it. */
async function assertSurvivesLeader(ensemble: PicketEnsemble): Promise<void> {
  await ensemble.awaitServing();
  const leader = await awaitLeader(ensemble);
  await ensemble.kill(leader);
  assert.notEqual(await awaitLeader(ensemble, leader), 3);
  await ensemble.awaitServing([3]);
}
