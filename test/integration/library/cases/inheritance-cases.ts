/** A new znode gets its parent's ACL, whether the leader or the client resolves it. */
import assert from 'node:assert/strict';
import type { Acl, Client } from '../../../../node/client/library/index.ts';
import { OpCode } from '../../../../node/core/request/op-code.ts';
import { type Bench, type Cases, fails, whileCutOff } from './library-bench.ts';

const MINE: Acl = [{ scheme: 'auth', id: '', perms: 'cdrwa' }];
const LOCAL: Acl = [{ scheme: 'ip', id: '127.0.0.1', perms: 'cdrwa' }];
const ann = { user: 'ann', password: 'hunter2' };
const bob = { user: 'bob', password: 'secret' };

/** Runs a case as it is, and with a server that announces none of Picket's extensions. */
function bothWays(
  name: string,
  body: (zk: Client, bench: Bench, isResolvedByLeader: boolean) => Promise<void>,
): Cases {
  return {
    async [name](bench) {
      await body(await bench.open({ login: ann }), bench, !bench.isApache);
    },
    async [`${name}, without the leader's help`](bench) {
      const [zk, link] = await bench.openLinked({ login: ann });
      await whileCutOff(zk, link, () => Object.assign(link, { hidesReplay: true }));
      await body(zk, bench, false);
    },
  };
}

async function assertSameAcl(zk: Client, parent: string, ...paths: string[]): Promise<void> {
  const { acl } = await zk.getAcl(parent);
  for (const path of paths) assert.deepEqual((await zk.getAcl(path)).acl, acl, path);
}

export const INHERITANCE_CASES: Cases = {
  ...bothWays('inherits from parents that earlier calls change, in order', async (zk) => {
    await zk.create('/old');
    const results = await Promise.all([
      zk.create('/p', '', { acl: MINE }),
      zk.create('/p/a', 'first'),
      zk.set('/p/a', 'second'),
      zk.create('/p/a/b'),
      zk.setAcl('/old', LOCAL),
      zk.create('/old/c'),
      zk.get('/p/a'),
    ]);
    assert.equal(results[6]?.text(), 'second');
    await assertSameAcl(zk, '/p', '/p/a', '/p/a/b');
    await assertSameAcl(zk, '/old', '/old/c');
  }),

  ...bothWays('inherits within a transaction', async (zk) => {
    await zk.create('/p', '', { acl: MINE });
    const transaction = zk.transaction().check('/p').create('/p/a').create('/p/a/b');
    await transaction.delete('/p/a/b').create('/p/l', '', { acl: LOCAL }).create('/p/l/m').commit();
    await assertSameAcl(zk, '/p', '/p/a');
    await assertSameAcl(zk, '/p/l', '/p/l/m');
    const orphan = zk.transaction().set('/p', '').delete('/p/a').create('/p/a/b');
    await fails(orphan.commit(), 'NoNode', { index: 2, path: '/p/a/b' });
    await fails(zk.create('/none/a'), 'NoNode', { path: '/none/a', outcome: 'not-done' });
  }),

  ...bothWays('never leaves a znode in a drop box open', async (zk, bench, isResolvedByLeader) => {
    const owner = await bench.open({ login: bob });
    await owner.create('/box', '', {
      acl: [...MINE, { scheme: 'world', id: 'anyone', perms: 'c' }],
    });
    await fails(zk.lock('/box'), 'NoAuth');
    if (!isResolvedByLeader) return await fails(zk.create('/box/a'), 'NoAuth');
    await zk.create('/box/a', 'essay');
    for (const reader of [zk, owner]) assert.equal((await reader.get('/box/a'))?.text(), 'essay');
    await fails(bench.zk.get('/box/a'), 'NoAuth');
  }),

  async 'inherits across a chroot'({ open }) {
    const zk = await open({ login: ann });
    await zk.create('/p', '', { acl: MINE });
    await (await open({ login: ann }, '/p/app')).create('/');
    await assertSameAcl(zk, '/p', '/p/app');
  },

  async 'reads no ACL from Picket, and few from ZooKeeper'({ openLinked, isApache }) {
    const [zk, link] = await openLinked();
    await Promise.all(Array.from({ length: 50 }, (_, index) => zk.create(`/${index}`)));
    assert.ok(link.count(OpCode.getAcl) <= 2);
    if (isApache) return;
    await zk.transaction().create('/t').commit();
    await zk.node('/n/m').set('');
    await zk.lock('/l/k', () => undefined);
    await zk.oncePer('/once', { periodMs: 60_000 }, () => undefined);
    await zk.register('s', { address: 'h', port: 1 });
    assert.equal(link.count(OpCode.getAcl), 0);
  },
};
