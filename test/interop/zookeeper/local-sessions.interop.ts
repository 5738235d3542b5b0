/**
 * Local sessions in a mixed ensemble. For any leader and any connected server, a client must
 * observe the same as on a pure ZooKeeper ensemble, which is tested first.
 */
import assert from 'node:assert/strict';
import { ErrorCode } from '../../../node/core/request/error-code.ts';
import { ApacheEnsemble } from '../../helpers/apache/apache.ts';
import { MixedEnsemble } from '../../helpers/apache/mixed.ts';
import { SessionScenario } from '../../helpers/clients/session-scenario.ts';
import {
  linesWithoutUpgrading,
  linesWithUpgrading,
} from '../../helpers/clients/session-scenario-lines.ts';
import { interopTest, withEnsemble } from '../../helpers/interop/harness.ts';
import { awaitEqualZxids, awaitLeader, type Ensemble } from '../../helpers/servers/ensemble.ts';
import { until } from '../../helpers/system/processes.ts';

const ENABLED = ['localSessionsEnabled=true'];
const UPGRADING = [...ENABLED, 'localSessionsUpgradingEnabled=true'];

/** Runs the scenario on the leader and on a follower of each kind, with and without upgrading. */
function defineScenarios(
  name: string,
  start: (config: readonly string[]) => Promise<Ensemble>,
  kindOfLeader: 'apache' | 'picket',
): void {
  for (const config of [UPGRADING, ENABLED]) {
    const variant = config === UPGRADING ? 'with upgrading' : 'without upgrading';
    interopTest(`local sessions ${variant}: ${name}`, ['zookeeper'], () =>
      withEnsemble(start(config), async (ensemble) => {
        await ensemble.awaitServing();
        const leader = await awaitLeader(ensemble);
        assert.equal(kindOf(ensemble, leader), kindOfLeader, 'the leader is of the expected kind');
        const sids = ensemble.servers.map(({ sid }) => sid);
        const followers = sids.filter((sid) => sid !== leader);
        const kinds = new Map(followers.map((sid) => [kindOf(ensemble, sid), sid]));
        const newcomer = kindOfLeader === 'apache' ? kinds.get('picket') : undefined;
        if (newcomer !== undefined) await awaitVote(ensemble, newcomer);
        for (const firstSid of [leader, ...kinds.values()]) {
          const secondSid = sids.find((sid) => sid !== firstSid && sid !== leader) ?? leader;
          const lines = await new SessionScenario(
            ensemble,
            firstSid,
            secondSid,
            `/from-${firstSid}`,
          ).run();
          const isApacheFollower = firstSid !== leader && kindOf(ensemble, firstSid) === 'apache';
          const expectedWithoutUpgrading = linesWithoutUpgrading(
            isApacheFollower ? ErrorCode.sessionExpired : undefined,
          );
          const expected = config === UPGRADING ? linesWithUpgrading() : expectedWithoutUpgrading;
          assert.deepEqual(lines, expected, `from ${firstSid} to ${secondSid}, ${leader} leads`);
        }
        await awaitEqualZxids(ensemble);
      }),
    );
  }
}

/** A new server earns its vote with a write, which the scenario would take for a session's. */
async function awaitVote(ensemble: Ensemble, sid: number): Promise<void> {
  await until(`the vote of server ${sid}`, 30_000, () =>
    ensemble.log(sid).includes('regained its vote'),
  );
  await awaitEqualZxids(ensemble);
}

function kindOf(ensemble: Ensemble, sid: number): 'apache' | 'picket' {
  return ensemble instanceof MixedEnsemble ? ensemble.kindOf(sid) : 'apache';
}

defineScenarios(
  'only ZooKeeper servers',
  (config) => ApacheEnsemble.start(3, { config }),
  'apache',
);

defineScenarios(
  'a Picket follower of a ZooKeeper leader',
  (config) =>
    MixedEnsemble.start({
      apache: 2,
      picket: 1,
      apacheConfig: config,
      picketConfig: config,
      first: 'apache',
    }),
  'apache',
);

defineScenarios(
  'a ZooKeeper follower of a Picket leader',
  (config) =>
    MixedEnsemble.start({
      apache: 1,
      picket: 2,
      apacheConfig: config,
      picketConfig: config,
      first: 'picket',
    }),
  'picket',
);
