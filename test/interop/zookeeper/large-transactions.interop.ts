/**
 * Closes a session with more ephemerals than a closeSession transaction can list, in a mixed
 * ensemble led by Picket. The ZooKeeper follower must delete the same znodes, and recover from its
 * own log.
 */
import assert from 'node:assert/strict';
import { CreateMode } from '../../../node/core/request/requests.ts';
import { MixedEnsemble } from '../../helpers/apache/mixed.ts';
import { connectClient } from '../../helpers/clients/client-tree.ts';
import { interopTest, withEnsemble } from '../../helpers/interop/harness.ts';
import { awaitLeader } from '../../helpers/servers/ensemble.ts';
import { assertEqualTrees } from './tree-dump.ts';

const EPHEMERALS = 12_000;
const WINDOW = 500;

interopTest('a large closeSession reaches a ZooKeeper follower', ['zookeeper'], () =>
  withEnsemble(MixedEnsemble.start({ apache: 1, picket: 2, first: 'picket' }), async (ensemble) => {
    await ensemble.awaitServing();
    const leader = await awaitLeader(ensemble);
    assert.notEqual(leader, 1, 'a Picket server leads');
    const client = await connectClient(ensemble, [1]);
    await client.create('/many', '');
    for (let at = 0; at < EPHEMERALS; at += WINDOW) {
      const creates = Array.from({ length: WINDOW }, (_, i) =>
        client.create(`/many/${'n'.repeat(200)}${at + i}`, '', { flags: CreateMode.ephemeral }),
      );
      await Promise.all(creates);
    }
    await client.close();
    assert.equal(await awaitLeader(ensemble), leader);
    await assertEqualTrees(ensemble, 'after the end of the session');
    await ensemble.kill(1, 'SIGKILL');
    await ensemble.restart(1);
    await ensemble.awaitServing();
    const reader = await connectClient(ensemble, [1]);
    assert.deepEqual(await reader.getChildren('/many'), []);
    await reader.close();
    await assertEqualTrees(ensemble, 'after a restart of the ZooKeeper server');
  }),
);
