/** Interrupted writes during a rolling upgrade from the last release that cannot replay them. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connect } from '../../../node/client/library/index.ts';
import { OpCode } from '../../../node/core/request/op-code.ts';
import { buildReleased, RELEASES, releaseSkipReason } from '../../helpers/apache/released.ts';
import { ClientLink } from '../../helpers/clients/client-link.ts';
import { awaitLeader } from '../../helpers/servers/ensemble.ts';
import { PicketEnsemble, STABLE_LEADER } from '../../helpers/servers/picket.ts';
import { eventually, fails } from './cases/library-bench.ts';

const release = RELEASES.find(({ version }) => version === '0.5.0') ?? assert.fail();

test('results are replayed only while no older server runs', {
  skip: releaseSkipReason(release) ?? false,
}, async (t) => {
  const { main } = buildReleased(release);
  const config = [...STABLE_LEADER, 'maxSessionTimeout=60000'];
  const ensemble = await PicketEnsemble.start(3, { config, main: new Map([[1, main]]) });
  t.after(() => ensemble.stop());
  await ensemble.kill(1);
  const follower = (await awaitLeader(ensemble)) === 2 ? 3 : 2;
  const link = await ClientLink.open([ensemble.server(follower).clientPort]);
  const zk = await connect(link.connectString, { sessionTimeoutMs: 60_000, timeoutMs: 60_000 });
  t.after(() => zk.close().then(() => link.close()));
  await eventually('the announcement', () => link.canReplay);

  await ensemble.restart(1);
  await eventually('the withdrawal', () => !link.canReplay);
  await zk.sync();
  void link.once(OpCode.setData, 'lose-reply');
  await fails(zk.set('/', ''), 'ConnectionLoss', { outcome: 'unknown' });

  await zk.sync();
  await ensemble.kill(1);
  await eventually('the announcement', () => link.canReplay);
  await zk.sync();
  void link.once(OpCode.setData, 'lose-reply');
  assert.equal((await zk.set('/', '')).version, 2);
});
