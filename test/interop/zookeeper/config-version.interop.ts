/**
 * With reconfigEnabled, a ZooKeeper server raises the configuration version when it first leads.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fourLetter } from '../../helpers/admin/four-letter.ts';
import { apacheUnavailableReason } from '../../helpers/apache/apache.ts';
import { MixedEnsemble } from '../../helpers/apache/mixed.ts';
import { assertEqualTrees, connectClient } from '../../helpers/clients/client-tree.ts';
import { awaitEqualZxids, awaitLeader } from '../../helpers/servers/ensemble.ts';

const skip = apacheUnavailableReason() ?? false;

test('Picket leads ZooKeeper servers with a higher config version', { skip }, async (context) => {
  const ensemble = await MixedEnsemble.start({
    apache: 2,
    picket: 1,
    first: 'apache',
    apacheConfig: ['reconfigEnabled=true'],
  });
  context.after(() => ensemble.stop());
  const first = await awaitLeader(ensemble);
  assert.match(await fourLetter(ensemble.server(first).clientPort, 'conf'), /version=[1-9]0{8}/);
  const client = await connectClient(ensemble, [3]);
  context.after(() => client.close());
  await client.create('/before', '');
  await awaitEqualZxids(ensemble);

  await ensemble.kill(first);
  assert.equal(await awaitLeader(ensemble, first), 3);
  await client.create('/after', '');
  await ensemble.restart(first);
  await ensemble.kill(3);
  await ensemble.restart(3);
  await ensemble.awaitServing();
  await assertEqualTrees(ensemble);
});
