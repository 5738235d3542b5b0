/**
 * In a mixed ensemble, clients of Picket servers stay connected through a failover, whichever kind
 * leads before and after. Clients of ZooKeeper servers still have to reconnect.
 */
import assert from 'node:assert/strict';
import { MixedEnsemble, type MixedPlan } from '../../helpers/apache/mixed.ts';
import { killLeaderUnderLoad } from '../../helpers/clients/pinned-client.ts';
import { interopTest, onApache, withEnsemble } from '../../helpers/interop/harness.ts';
import { awaitLeader } from '../../helpers/servers/ensemble.ts';

interface Scenario extends MixedPlan {
  readonly name: string;
  readonly rounds: number;
}

/** Patience is capped at half the session timeout. */
const PATIENCE = ['picket.clients.electionPatienceMs=10000', 'maxSessionTimeout=20000'];

const SCENARIOS: readonly Scenario[] = [
  { name: 'ZooKeeper leads, Picket follows', apache: 2, picket: 1, first: 'apache', rounds: 1 },
  {
    name: 'ZooKeeper leads before and after; Picket observes',
    apache: 3,
    picket: 1,
    picketObservers: 1,
    first: 'apache',
    rounds: 2,
  },
  {
    name: 'Picket leads, Picket and ZooKeeper follow',
    apache: 1,
    picket: 2,
    first: 'picket',
    rounds: 2,
  },
];

for (const scenario of onApache ? [] : SCENARIOS) {
  interopTest(scenario.name, ['zookeeper'], async () => {
    const pendingEnsemble = MixedEnsemble.start({ ...scenario, picketConfig: PATIENCE });
    const { apache } = scenario;
    await withEnsemble(pendingEnsemble, async (ensemble) => {
      for (let round = 1; round <= scenario.rounds; round += 1) {
        const leader = await awaitLeader(ensemble);
        if (round === 1) assert.equal(leader <= apache ? 'apache' : 'picket', scenario.first);
        const picketSids = ensemble.servers.map(({ sid }) => sid).filter((sid) => sid > apache);
        await killLeaderUnderLoad(
          ensemble,
          picketSids.filter((sid) => sid !== leader),
          round,
        );
      }
    });
  });
}
