/**
 * In a mixed ensemble, clients of Picket servers stay connected through a failover, whichever kind
 * leads before and after. Clients of ZooKeeper servers still have to reconnect.
 */
import assert from 'node:assert/strict';
import { MixedEnsemble, type MixedPlan } from '../helpers/apache/mixed.ts';
import { killLeaderUnder } from '../helpers/clients/pinned-client.ts';
import { awaitLeader } from '../helpers/servers/ensemble.ts';
import { interopTest, onApache, withEnsemble } from './harness.ts';

interface Scene extends MixedPlan {
  readonly name: string;
  readonly rounds: number;
}

const SCENES: readonly Scene[] = [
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

for (const scene of onApache ? [] : SCENES) {
  interopTest(scene.name, ['zookeeper'], async () => {
    const starting = MixedEnsemble.start(scene);
    const { apache } = scene;
    await withEnsemble(starting, async (ensemble) => {
      for (let round = 1; round <= scene.rounds; round += 1) {
        const leader = await awaitLeader(ensemble);
        if (round === 1) assert.equal(leader <= apache ? 'apache' : 'picket', scene.first);
        const own = ensemble.servers.map(({ sid }) => sid).filter((sid) => sid > apache);
        await killLeaderUnder(
          ensemble,
          own.filter((sid) => sid !== leader),
          round,
        );
      }
    });
  });
}
