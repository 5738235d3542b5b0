/** `reconfig` compared with ZooKeeper. `npm run suite -- differential --reconfig` runs other seeds. */
import assert from 'node:assert/strict';
import { compareReconfigs } from '../../differential/reconfig.ts';
import { interopTest } from '../../helpers/interop/harness.ts';

interopTest('Picket and ZooKeeper reconfigure alike', ['zookeeper'], async (context) => {
  const outcomes = await compareReconfigs(1, 400);
  context.diagnostic(JSON.stringify(Object.fromEntries(outcomes)));
  const errors = ['BadArguments', 'BadVersion', 'MarshallingError', 'NewConfigNoQuorum', 'NoAuth'];
  assert.deepEqual([...outcomes.keys()].sort(), [...errors, 'ok']);
});
