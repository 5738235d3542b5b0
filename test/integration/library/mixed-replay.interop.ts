/** The library beside a ZooKeeper server, which neither replays writes nor inherits ACLs. */
import assert from 'node:assert/strict';
import { connect } from '../../../node/client/library/index.ts';
import { OpCode } from '../../../node/core/request/op-code.ts';
import { MixedEnsemble } from '../../helpers/apache/mixed.ts';
import { ClientLink } from '../../helpers/clients/client-link.ts';
import { interopTest } from '../../helpers/interop/harness.ts';
import { awaitLeader } from '../../helpers/servers/ensemble.ts';
import { eventually, fails } from './cases/library-bench.ts';

interopTest('results are replayed only while no ZooKeeper runs', ['zookeeper'], async (t) => {
  const picketConfig = ['maxSessionTimeout=60000'];
  const plan = { apache: 1, picket: 2, first: 'picket', picketConfig } as const;
  const ensemble = await MixedEnsemble.start(plan);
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

interopTest('a create inherits under either kind of leader', ['zookeeper'], async (t) => {
  const picketConfig = ['maxSessionTimeout=60000'];
  const plan = { apache: 2, picket: 1, first: 'apache', picketConfig } as const;
  const ensemble = await MixedEnsemble.start(plan);
  t.after(() => ensemble.stop());
  const link = await ClientLink.open([ensemble.server(3).clientPort]);
  const zk = await connect(link.connectString, { sessionTimeoutMs: 60_000, timeoutMs: 60_000 });
  t.after(() => zk.close().then(() => link.close()));
  const acl = [{ scheme: 'ip', id: '127.0.0.1', perms: 'cdrwa' }];
  await zk.create('/p', '', { acl });
  await zk.create('/p/a');
  assert.equal(link.count(OpCode.getAcl), 1);

  await ensemble.kill(await awaitLeader(ensemble));
  assert.equal(await awaitLeader(ensemble), 3);
  await zk.sync();
  await zk.create('/p/b');
  assert.equal(link.count(OpCode.getAcl), 1);
  for (const path of ['/p/a', '/p/b']) assert.deepEqual((await zk.getAcl(path)).acl, acl);
});
